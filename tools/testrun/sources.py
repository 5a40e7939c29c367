"""Which files a job covers, and the hash of all files that can change its verdict.

Every job depends on every file, except for those in SEPARATE, on which only the jobs that cover them depend. So a file that nobody has
thought of can cause a needless run, but cannot keep an outdated verdict alive."""
import fnmatch
import functools
import hashlib
import os
import pathlib
import re
import tomllib
from collections.abc import Collection, Sequence

SEPARATE = ("*.md", "docs", "tests/*/test_*.py", "src/*/tests", "sim", "fuzz", "bench", ".ci", ".github", "tools/testrun", "tests/*.toml",
            "tests/*.tsv")
AREAS = pathlib.Path("tests/areas.toml")
IMPORT_PATH = ("tests", "tests/kube", "tests/charm", "tests/releases")
IMPORT = re.compile(r"^ *(?:from ([\w.]+) )?import (\([^)]*|[^#\n]*)", re.MULTILINE)


@functools.cache
def _expression(pattern: str) -> re.Pattern[str]:
    return re.compile(f"{fnmatch.translate(pattern)}|{fnmatch.translate(f'{pattern}/*')}")


def matching(paths: Collection[str], patterns: Sequence[str]) -> list[str]:
    """Sorted. A pattern that matches a folder also matches all that is in it. A star matches slashes too."""
    return sorted({path for pattern in patterns for path in filter(_expression(pattern).match, paths)})


@functools.cache
def _imports(file: str) -> set[str]:
    """The modules of tests/ that it imports."""
    modules = set()
    for package, listed in IMPORT.findall(pathlib.Path(file).read_text(errors="replace")):
        modules |= {package, *(f"{package}.{name}" for name in re.findall(r"[\w.]+", listed))}
    names = [f"{module.strip('.').replace('.', '/')}.py" for module in modules]
    return {path for name in names for folder in (os.path.dirname(file), *IMPORT_PATH) if os.path.isfile(path := f"{folder}/{name}")}


def with_its_helpers(file: str) -> list[str]:
    """A file of tests, and the modules of tests/ that it imports, directly or not."""
    found, unread = set(), {file}
    while unread:
        found.add(path := unread.pop())
        unread |= _imports(path) - found
    return sorted(found)


@functools.cache
def areas() -> dict[str, dict[str, list[str]]]:
    try:
        found = tomllib.loads(AREAS.read_text())
    except tomllib.TOMLDecodeError as error:
        raise SystemExit(f"dev: {AREAS}: {error}") from None
    for name, area in found.items():
        if not isinstance(area, dict) or {key: type(value) for key, value in area.items()} != {"sources": list, "tests": list}:
            raise SystemExit(f'dev: {AREAS}: the area "{name}" must have the lists "sources" and "tests", and nothing else')
    return found


def covered_by(file: str) -> list[str]:
    """Of a file of tests: itself, its helpers, and the sources of its areas."""
    own = [area for area in areas().values() if matching([file.removeprefix("tests/")], area["tests"])]
    return [*with_its_helpers(file), *(pattern for area in own for pattern in area["sources"])]


def _hash_of(path: str) -> bytes:
    content = os.fsencode(os.readlink(path)) if os.path.islink(path) else pathlib.Path(path).read_bytes()
    return hashlib.sha256(os.fsencode(f"{path}\0{os.access(path, os.X_OK)}\0") + content).digest()


class Sources:
    """These files of the working directory, as they are now."""

    def __init__(self, files: Sequence[str]) -> None:
        self._separate = {path: _hash_of(path) for path in matching(files, SEPARATE)}
        self._common = hashlib.sha256(b"".join(_hash_of(path) for path in files if path not in self._separate)).digest()

    def digest(self, covers: Sequence[str], settings: object) -> str:
        own = b"".join(self._separate[path] for path in matching(self._separate, covers))
        return hashlib.sha256(self._common + own + ascii(settings).replace(ascii(os.getcwd())[1:-1], "").encode()).hexdigest()[:16]
