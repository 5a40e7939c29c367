"""Packages from Debian's archive, unpacked into folders by an apt of its own. The machine's apt learns nothing of it.

No script of a package runs, so this also works for another kind of processor."""
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import typing
from collections.abc import Sequence

import bill
from commands import run

SYSTEM = "trixie"  # Debian 13, of which the image is made
FORMER = "bookworm"  # Debian 12
TESTING = "forky"  # what will be Debian 14
_MIRROR = "http://deb.debian.org"
_KEYS = "/usr/share/keyrings/debian-archive-keyring.gpg"
# What only readers need. A package's copyright stays.
_UNWANTED = ("usr/share/man", "usr/share/info", "usr/share/locale", "usr/share/lintian", "usr/share/bug")


def sources(release: str, options: str = "") -> list[str]:
    """The lines of sources.list for a release with its updates."""
    places = [f"debian {release}"]
    if release != TESTING:
        places += [f"debian {release}-updates", f"debian-security {release}-security"]
    return [f"deb {options}{_MIRROR}/{place} main" for place in places]


class Source(typing.NamedTuple):
    """A further repository with packages for Debian 13, such as PostgreSQL's own."""
    place: str  # URL SUITE COMPONENT...
    key: pathlib.Path

    def line(self) -> str:
        return f"deb [signed-by={self.key}] {self.place}"


class Archive:
    """One release. Its lists of packages are fetched when they are first needed."""

    def __init__(self, release: str, architecture: str, work: pathlib.Path, further: Source | None = None) -> None:
        self.release, self.architecture, self._work, self._further = release, architecture, work, further

    def further_has(self, package: str) -> bool:
        if not self._further:
            return False
        return self._further.place.split()[0].rstrip("/") in run(["apt-cache", "madison", package], APT_CONFIG=self._settings(False))

    def has(self, package: str) -> bool:
        return f"{package} |" in run(["apt-cache", "madison", package], APT_CONFIG=self._settings(False))

    def install(self, packages: Sequence[str], root: pathlib.Path, status: pathlib.Path) -> list[bill.Component]:
        """Unpacks packages, and what they need besides those that dpkg's file `status` has."""
        with tempfile.TemporaryDirectory(dir=self._work) as downloads:
            self._apt("install", "--download-only", "--no-remove", "--no-install-recommends", "-o", f"Dir::State::Status={status}",
                      "-o", f"Dir::Cache::Archives={downloads}", *packages)
            return self._unpack_all(pathlib.Path(downloads), root)

    def unpack(self, packages: Sequence[str], root: pathlib.Path) -> list[bill.Component]:
        """Unpacks these packages alone."""
        with tempfile.TemporaryDirectory(dir=self._work) as downloads:
            self._apt("download", *packages, cwd=downloads)
            return self._unpack_all(pathlib.Path(downloads), root)

    def source(self, package: str, folder: pathlib.Path) -> bill.Component:
        """Unpacks the authors' own files of a source package, without Debian's patches."""
        with tempfile.TemporaryDirectory(dir=self._work) as downloads:
            self._apt("source", "--download-only", "--tar-only", "--only-source", package, cwd=downloads)
            found = [(path, named) for path in pathlib.Path(downloads).iterdir()
                     if (named := re.fullmatch(r".*_(.*)\.orig\.tar\.(gz|xz|bz2)", path.name))]
            if not found:
                sys.exit(f"Debian's source package {package} has no archive of its authors")
            tar, named = found[0]
            folder.mkdir(parents=True)
            run(["tar", "--extract", "--no-same-owner", "--strip-components=1", "--file", tar, "--directory", folder])
            return bill.debian(package, named.group(1), "source", "Debian", self.release)

    def _apt(self, *words: str, cwd: str | None = None) -> None:
        run(["apt-get", "-qq", *words], cwd=cwd, APT_CONFIG=self._settings(words[0] == "source"))

    def _settings(self, of_sources: bool) -> str:
        # Lists take seconds to unpack, and most images need only one kind of them.
        folder = self._work / f"apt-{self.release}{'-sources' if of_sources else ''}"
        settings = str(folder / "apt.conf")
        if not folder.exists():
            further = [self._further.line()] if self._further else []
            self._prepare(folder, [f"deb-src [signed-by={_KEYS} target=Sources] {_MIRROR}/debian {self.release} main"] if of_sources
                          else further + sources(self.release, f"[signed-by={_KEYS} target=Packages] "))
            run(["apt-get", "-qq", "--error-on=any", "update"], APT_CONFIG=settings)
        return settings

    def _prepare(self, folder: pathlib.Path, lines: Sequence[str]) -> None:
        for name in ("etc/apt/apt.conf.d", "etc/apt/preferences.d", "var/lib/apt/lists/partial", "var/cache/apt"):
            (folder / name).mkdir(parents=True)
        (folder / "etc/apt/sources.list").write_text("\n".join(lines) + "\n")
        values = {"Dir": folder, "Dir::State::Status": "/dev/null", "APT::Architecture": self.architecture,
                  "APT::Architectures": self.architecture, "APT::Sandbox::User": "root", "Debug::NoLocking": "true",
                  "Acquire::GzipIndexes": "false"}
        # The archive is reached as the machine's apt reaches it, for instance through a proxy.
        inherited = subprocess.check_output(["apt-config", "dump", "Acquire"], text=True)
        (folder / "apt.conf").write_text(inherited + "".join(f'{name} "{value}";\n' for name, value in values.items()))

    def _unpack_all(self, downloads: pathlib.Path, root: pathlib.Path) -> list[bill.Component]:
        # Scanners for vulnerabilities look there for packages that dpkg has not installed.
        records = root / "var/lib/dpkg/status.d"
        records.mkdir(parents=True, exist_ok=True)
        found: list[bill.Component] = []
        for package in sorted(downloads.glob("*.deb")):
            run(["dpkg-deb", "--extract", package, root])
            record = subprocess.check_output(["dpkg-deb", "--field", package], text=True) + "Status: install ok installed\n"
            (records / package.name.split("_")[0]).write_text(record)
            found += bill.installed(record, self.release)
        _tidy(root)
        return found


def _tidy(root: pathlib.Path) -> None:
    # In the image these are links into /usr, which a folder in a later layer would hide.
    for name in ("bin", "sbin", "lib"):
        if (root / name).is_dir():
            shutil.copytree(root / name, root / "usr" / name, symlinks=True, dirs_exist_ok=True)
            shutil.rmtree(root / name)
    for folder in [*(root / name for name in _UNWANTED), *root.glob("usr/share/postgresql/*/man")]:
        shutil.rmtree(folder, ignore_errors=True)
    for path in list(root.glob("usr/share/doc/*/**/*")):
        if path.name != "copyright" and not path.is_dir():
            path.unlink()
