"""PostgreSQL from conda-forge, in the places where Debian would put it.

The programs keep conda-forge's libraries, in their own folder. Time zones, CA certificates and the descriptions of terminals are the
system's, and so is the C library with its collations."""
import json
import pathlib
import shutil
import sys
from collections.abc import Sequence

import bill
import libraries
from commands import run

_PLATFORMS = {"amd64": "linux-64", "arm64": "linux-aarch64"}
_SERVER = ("postgresql", "libpq", "pgvector")  # Of the other packages only the libraries that these link are taken.
_UNWANTED = ("include/", "lib/pgxs/", "lib/pkgconfig/", "share/doc/", "share/man/", "share/locale/")


def create(packages: Sequence[str], major: int, architecture: str, environment: pathlib.Path) -> None:
    """Installs packages into the folder `environment`, to be run from /usr/lib/postgresql/MAJOR."""
    if not shutil.which("micromamba"):
        sys.exit(f"PostgreSQL {major} comes from conda-forge, and there is no micromamba on the PATH. It is a single program: take "
                 "bin/micromamba from conda-forge's package micromamba")
    run(["micromamba", "create", "--quiet", "--yes", "--always-copy", "--override-channels", "--channel", "conda-forge",
         "--platform", _PLATFORMS[architecture], "--prefix", environment, "--relocate-prefix", f"/usr/lib/postgresql/{major}", *packages],
        CONDA_OVERRIDE_GLIBC="2.41")  # the image's, whatever this machine has


def install(environment: pathlib.Path, major: int, root: pathlib.Path) -> list[bill.Component]:
    """Copies what the server and its clients need."""
    records = [json.loads(path.read_text()) for path in sorted(environment.glob("conda-meta/*.json"))]
    files = {name for record in records if record["name"] in _SERVER for name in record["files"]
             if not name.startswith(_UNWANTED) and not name.endswith(".a")}
    files = _with_libraries(environment, files)
    prefix, share = root / f"usr/lib/postgresql/{major}", root / f"usr/share/postgresql/{major}"
    for name in files:
        target = share / name.removeprefix("share/") if name.startswith("share/") else prefix / name
        target.parent.mkdir(parents=True, exist_ok=True)
        shutil.copy2(environment / name, target, follow_symlinks=False)
    (prefix / "share").symlink_to(f"../../../share/postgresql/{major}")
    (prefix / "ssl").symlink_to("../../ssl")
    for name in ("zoneinfo", "terminfo"):
        (share / name).symlink_to(f"../../{name}")
    taken = [record for record in records if files.intersection(record["files"])]
    for record in taken:
        if (licences := pathlib.Path(record["link"]["source"], "info/licenses")).is_dir():
            shutil.copytree(licences, root / f"usr/share/doc/postgresql-{major}" / record["name"])
    return [bill.conda(record["name"], record["version"], record["build"], record["subdir"]) for record in taken]


def _with_libraries(environment: pathlib.Path, files: set[str]) -> set[str]:
    found: set[str] = set()
    while files:
        found |= files
        linked = [environment / "lib" / name for name in libraries.needed_by(environment / name for name in files)]
        files = {f"lib/{name}" for path in linked if path.exists() for name in _chain(path)} - found
    return found


def _chain(path: pathlib.Path) -> list[str]:
    """A library's name, and the names that its links lead to."""
    return [path.name, *(_chain(path.parent / path.readlink()) if path.is_symlink() else [])]
