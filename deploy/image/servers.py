#!/usr/bin/env python3
"""Each major version of PostgreSQL with pgaudit and pgvector, and pgBackRest, as files to lay over the image's system.

All have Debian's layout: /usr/lib/postgresql/MAJOR and /usr/share/postgresql/MAJOR. None needs another's files.
The Dockerfile runs this as a program."""
import argparse
import functools
import pathlib
import subprocess
import sys
import tempfile
import typing
from collections.abc import Sequence

import bill
import conda_forge
import extensions
from archive import FORMER, SYSTEM, TESTING, Archive, Source

OURS = subprocess.check_output(["dpkg", "--print-architecture"], text=True).strip()


class Recipe(typing.NamedTuple):
    release: str = ""  # of Debian, if one has this version
    conda: tuple[str, ...] = ()  # otherwise these packages of conda-forge
    packages: tuple[tuple[str, str], ...] = ()  # extensions that Debian has compiled: release and package
    sources: tuple[tuple[str, str], ...] = ()  # extensions that are compiled here: release and source package


# pgaudit has a branch for each major version, and Debian has none for 14 and 16. They get the branch of the next version.
RECIPES = {
    14: Recipe(conda=("postgresql=14", "libxslt"), sources=((FORMER, "pgaudit-1.7"), (SYSTEM, "pgvector"))),
    # With its own ICU, so that volumes of the image that was made of Debian 12 keep their ICU collations.
    15: Recipe(FORMER, packages=((FORMER, "postgresql-15-pgaudit"),), sources=((SYSTEM, "pgvector"),)),
    16: Recipe(conda=("postgresql=16", "libxslt"), sources=((SYSTEM, "pgaudit-17"), (SYSTEM, "pgvector"))),
    17: Recipe(SYSTEM, packages=((SYSTEM, "postgresql-17-pgaudit"), (SYSTEM, "postgresql-17-pgvector"))),
    18: Recipe(conda=("postgresql=18", "pgvector"), packages=((TESTING, "postgresql-18-pgaudit"),)),
}
DEFAULT = 17
FIRST_DEFAULT = 15  # of earlier releases, whose volumes an image opens


def majors(newest: int | None, oldest: int | None) -> Sequence[int]:
    """The versions in an image. It has older ones too, because a major upgrade runs the programs of both versions."""
    if not newest and not oldest:
        return FIRST_DEFAULT, DEFAULT
    newest = newest or DEFAULT
    return range(oldest or min(FIRST_DEFAULT, newest), newest + 1)


class Workshop:
    """Makes the files of servers and extensions. It fetches nothing twice, and keeps what it has fetched in `work`."""

    def __init__(self, architecture: str, status: pathlib.Path, work: pathlib.Path, further: Source | None = None) -> None:
        """`status`: dpkg's file of the system."""
        self._architecture, self._status, self._work = architecture, status, work
        self._archives = {release: Archive(release, architecture, work, further if release == SYSTEM else None)
                          for release in (FORMER, SYSTEM, TESTING)}
        self._kits: dict[int, extensions.Kit] = {}
        self._sources: dict[str, bill.Component] = {}

    def _recipe(self, major: int) -> Recipe:
        system = self._archives[SYSTEM]
        if not system.further_has(f"postgresql-{major}"):
            return RECIPES[major]
        names = [f"postgresql-{major}-{extension}" for extension in ("pgaudit", "pgvector")]
        for name in names:
            if not system.has(name):
                print(f"warning: the apt source has no {name}, so the image lacks it", file=sys.stderr)
        return Recipe(SYSTEM, packages=tuple((SYSTEM, name) for name in names if system.has(name)))

    def pgbackrest(self, root: pathlib.Path) -> list[bill.Component]:
        """Debian 13's cannot use S3 without TLS, or the identities of pods."""
        if self._archives[SYSTEM].further_has("pgbackrest"):
            return self._archives[SYSTEM].install(["pgbackrest"], root, self._status)
        return self._archives[TESTING].unpack(["pgbackrest", "libxml2-16"], root)

    def server(self, major: int, root: pathlib.Path) -> list[bill.Component]:
        recipe = self._recipe(major)
        if recipe.release:
            found = self._archives[recipe.release].install([f"postgresql-{major}"], root, self._status)
        else:
            found = conda_forge.install(self._environment(major), major, root)
        for release, package in recipe.packages:
            found += self._archives[release].unpack([package], root)
        return found + [self._compile_package(release, package, major, root) for release, package in recipe.sources]

    def extension(self, name: str, major: int, root: pathlib.Path) -> bill.Component:
        """`name`: a folder if it has a slash, and otherwise a source package of the system's Debian."""
        if "/" not in name:
            return self._compile_package(SYSTEM, name, major, root)
        folder = pathlib.Path(name).resolve()
        if not any((folder / file).exists() for file in ("Makefile", "GNUmakefile", "makefile")):
            sys.exit(f"cannot compile the extension in {name}: there is no Makefile")
        extensions.compile_into(root, folder, self._kit(major))
        return bill.own(folder.name, "local")

    def _compile_package(self, release: str, package: str, major: int, root: pathlib.Path) -> bill.Component:
        source = self._work / "sources" / package
        if package not in self._sources:
            self._sources[package] = self._archives[release].source(package, source)
        extensions.compile_into(root, source, self._kit(major))
        for licence in (path for pattern in ("LICENSE*", "COPYRIGHT*") for path in source.glob(pattern) if path.is_file()):
            copy = root / f"usr/share/doc/postgresql-{major}" / package / licence.name
            copy.parent.mkdir(parents=True, exist_ok=True)
            copy.write_bytes(licence.read_bytes())
        return self._sources[package]

    def _environment(self, major: int) -> pathlib.Path:
        folder = self._work / f"conda-{major}"
        if not folder.exists():
            conda_forge.create(RECIPES[major].conda, major, self._architecture, folder)
        return folder

    def _kit(self, major: int) -> extensions.Kit:
        if major not in self._kits:
            if release := self._recipe(major).release:
                root = self._work / f"kit-{major}"
                self._archives[release].unpack([f"postgresql-server-dev-{major}", f"postgresql-client-{major}", "libpq-dev", "libssl-dev",
                                                "krb5-multidev", "libkrb5-dev", "comerr-dev", "libicu-dev"], root)
                include = root / "usr/include"
                places = root / f"usr/lib/postgresql/{major}/lib/pgxs", include / f"postgresql/{major}", include
            else:
                root = self._environment(major)
                places = root / "lib/pgxs", root / "include", root / "include"
            self._kits[major] = extensions.Kit(major, self._architecture, *places, self._c_library)
        return self._kits[major]

    @functools.cached_property
    def _c_library(self) -> pathlib.Path | None:
        if self._architecture == OURS:
            return None
        root = self._work / "c-library"
        self._archives[SYSTEM].unpack(["libc6", "libc6-dev", "linux-libc-dev", "libgcc-14-dev", "libgcc-s1"], root)
        (root / "lib").symlink_to("usr/lib")
        return root


def main(words: Sequence[str]) -> None:
    parser = argparse.ArgumentParser(description="Put the versions of PostgreSQL that an image has into a folder.")
    parser.add_argument("--postgres", type=int, choices=RECIPES, help="the newest version")
    parser.add_argument("--from", dest="oldest", type=int, choices=RECIPES, help="the oldest version")
    parser.add_argument("status", type=pathlib.Path, help="dpkg's status file of the system that they are to run on")
    parser.add_argument("root", type=pathlib.Path, help="the folder")
    options = parser.parse_args(words)
    with tempfile.TemporaryDirectory(prefix="pgherd-image-") as work:
        workshop = Workshop(OURS, options.status.resolve(), pathlib.Path(work))
        workshop.pgbackrest(options.root)
        for major in majors(options.postgres, options.oldest):
            workshop.server(major, options.root)


if __name__ == "__main__":
    main(sys.argv[1:])
