"""The files of the checkout, and which of them are new. As a program it lists the C++ files."""
import pathlib
import subprocess

# Files of this release keep the checks that they had, wherever they have moved since.
OLD_RELEASE = "fe997f3"


def _git(*words: str) -> list[str]:
    return subprocess.run(["git", "-c", "core.quotePath=off", *words], stdout=subprocess.PIPE, text=True, check=True).stdout.splitlines()


def all_files() -> list[str]:
    """Also those that are not committed yet."""
    return sorted({path for path in _git("ls-files", "--cached", "--others", "--exclude-standard") if pathlib.Path(path).is_file()})


def new_files(release: str = OLD_RELEASE) -> list[str]:
    """Renames are followed commit by commit, so a file that was moved and later rewritten is still not new."""
    if subprocess.run(["git", "cat-file", "-e", f"{release}^{{commit}}"], capture_output=True, check=False).returncode:
        raise SystemExit(f"cannot tell which files are new: this clone lacks the commit {release}; `git fetch --unshallow` gets it")
    old = set(_git("ls-tree", "-r", "--name-only", release))
    changes = ("--name-status", "--find-renames", "-l0", "--diff-filter=DR")
    history = _git("log", "--reverse", "--first-parent", "--format=", *changes, f"{release}..HEAD")
    for line in filter(None, history + _git("diff", *changes, "HEAD")):
        _, before, *after = line.split("\t")
        if before in old:
            old.remove(before)
            old.update(after)
    return [path for path in all_files() if path not in old]


def is_cpp(path: str) -> bool:
    return path.endswith((".cc", ".h"))


def is_python(path: str) -> bool:
    with open(path, "rb") as file:
        return path.endswith(".py") or file.readline().startswith(b"#!/usr/bin/env python3")


if __name__ == "__main__":
    print(*filter(is_cpp, all_files()), sep="\n")
