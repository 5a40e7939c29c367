"""The copy of the checkout in which a run builds and tests, so that the checkout can be edited meanwhile.

It is a checkout of its own, with the same commit and the same uncommitted changes. Only files that differ are written, so its builds
are incremental; and the compiler cache gives it what the original has compiled already."""
import contextlib
import fcntl
import filecmp
import os
import pathlib
import shutil
import subprocess
from collections.abc import Iterator


def git(*words: str | pathlib.Path, within: pathlib.Path = pathlib.Path()) -> str:
    done = subprocess.run(["git", "-C", within, *words], capture_output=True, text=True, errors="surrogateescape", check=False)
    if done.returncode:
        raise SystemExit(f"dev: git {words[0]} failed in {within.absolute()}: {done.stderr.strip()}")
    return done.stdout


def files_of(checkout: pathlib.Path) -> list[str]:
    """Also those that are not committed yet, but none that git ignores."""
    listed = git("ls-files", "-z", "--cached", "--others", "--exclude-standard", within=checkout).split("\0")
    return sorted({name for name in listed if (checkout / name).is_file() or (checkout / name).is_symlink()})


def _is_same(one: pathlib.Path, other: pathlib.Path) -> bool:
    if one.is_symlink() or other.is_symlink():
        return one.is_symlink() and other.is_symlink() and one.readlink() == other.readlink()
    return other.exists() and one.stat().st_mode == other.stat().st_mode and filecmp.cmp(one, other, shallow=False)


def _copy_files(checkout: pathlib.Path, copy: pathlib.Path) -> None:
    wanted = files_of(checkout)
    for name in set(files_of(copy)).difference(wanted):
        (copy / name).unlink()
        with contextlib.suppress(OSError):
            os.removedirs((copy / name).parent)
    for name in wanted:
        if not _is_same(checkout / name, copy / name):
            (copy / name).parent.mkdir(parents=True, exist_ok=True)
            if (copy / name).is_dir() and not (copy / name).is_symlink():  # it has only ignored files left
                shutil.rmtree(copy / name)
            (copy / name).unlink(missing_ok=True)
            shutil.copy(checkout / name, copy / name, follow_symlinks=False)


def _copy_history(checkout: pathlib.Path, copy: pathlib.Path) -> None:
    """The objects are shared. The index is copied, because it says which files were renamed."""
    def inside(name: str) -> pathlib.Path:
        return (checkout / git("rev-parse", "--git-path", name, within=checkout).strip()).absolute()

    (copy / ".git/objects/info/alternates").write_text(f"{inside('objects')}\n")
    (copy / ".git/HEAD").write_text(git("rev-parse", "HEAD", within=checkout))
    for name in ("index", "shallow"):
        (copy / ".git" / name).unlink(missing_ok=True)
        if inside(name).exists():
            shutil.copy(inside(name), copy / ".git" / name)
    git("update-index", "-q", "--unmerged", "--refresh", within=copy)


@contextlib.contextmanager
def taken(checkout: pathlib.Path, copy: pathlib.Path) -> Iterator[None]:
    """Meanwhile `copy` is the working directory, and no other run can change it."""
    copy.mkdir(parents=True, exist_ok=True)
    with copy.with_suffix(".lock").open("w") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            raise SystemExit(f"dev: another ./dev test is using {copy}; wait for it, or use a second clone") from None
        git("init", "--quiet", within=copy)
        _copy_files(checkout, copy)
        _copy_history(checkout, copy)
        with contextlib.chdir(copy):
            yield
