"""Which shared libraries programs need."""
import os
import pathlib
import re
from collections.abc import Iterable

from commands import run


def _is_elf(path: pathlib.Path) -> bool:
    if path.is_symlink() or not path.is_file():
        return False
    with path.open("rb") as file:
        return file.read(4) == b"\x7fELF"


def needed_by(files: Iterable[pathlib.Path]) -> set[str]:
    """The names of the libraries that these files link. Files that are neither programs nor libraries link none."""
    programs = [path for path in files if _is_elf(path)]
    return set(re.findall(r"Shared library: \[(.*)\]", run(["readelf", "--dynamic", *programs]))) if programs else set()


def among(paths: Iterable[str]) -> set[str]:
    """The names of those of these files that lie where the dynamic linker looks."""
    return {os.path.basename(path) for path in paths if re.fullmatch(r"(\./)?usr/lib/([\w-]+-linux-gnu/)?[^/]+", path)}


def missing(root: pathlib.Path, there: set[str]) -> set[str]:
    """What the files below `root` link, and find neither in `root` nor `there`."""
    files = list(root.rglob("*"))
    return needed_by(files) - there - {path.name for path in files}
