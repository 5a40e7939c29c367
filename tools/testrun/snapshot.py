"""The copy of the checkout in which a run builds and tests, so that the checkout can be edited meanwhile.

It is a checkout of its own, with the same commit and the same uncommitted changes. Only files that differ are written, so its builds
are incremental; and the compiler cache gives it what the original has compiled already."""
import contextlib
import fcntl
import filecmp
import pathlib
import shutil
import subprocess
from collections.abc import Collection, Iterator

# For `git ls-files`. A pattern for the folder build does not match a link to another disk.
UNTRACKED = ("--others", "--exclude-standard", "--exclude=/build")


def git(*words: str | pathlib.Path, within: pathlib.Path = pathlib.Path()) -> str:
    done = subprocess.run(["git", "-C", within, *words], capture_output=True, text=True, errors="surrogateescape", check=False)
    if done.returncode:
        raise SystemExit(f"dev: git {words[0]} failed in {within.absolute()}: {done.stderr.strip()}")
    return done.stdout


def files_of(checkout: pathlib.Path) -> list[str]:
    """Also those that are not committed yet, but none that git ignores, and none below a link that has replaced their folder."""
    listed = git("ls-files", "-z", "--cached", *UNTRACKED, within=checkout).split("\0")
    links = {name for name in listed if (checkout / name).is_symlink()}
    below_links = tuple(f"{link}/" for link in links)
    return sorted({name for name in listed if (name in links or (checkout / name).is_file()) and not name.startswith(below_links)})


def _is_same(one: pathlib.Path, other: pathlib.Path) -> bool:
    if one.is_symlink() or other.is_symlink():
        return one.is_symlink() and other.is_symlink() and one.readlink() == other.readlink()
    return other.exists() and one.stat().st_mode == other.stat().st_mode and filecmp.cmp(one, other, shallow=False)


def _remove_all_but(files: Collection[pathlib.Path], copy: pathlib.Path) -> None:
    """What the builds and Python have compiled stays too. No link is followed, because it may lead out of the copy."""
    folders, unread = {folder for file in files for folder in file.parents}, [copy]
    while unread:
        for path in list(unread.pop().iterdir()):
            if path.is_symlink() or not path.is_dir():
                if path not in files:
                    path.unlink()
            elif path in folders:
                unread.append(path)
            elif path != copy / "build" and path.name != "__pycache__":
                shutil.rmtree(path)


def _copy_files(checkout: pathlib.Path, copy: pathlib.Path) -> None:
    wanted = files_of(checkout)
    _remove_all_but({copy / name for name in wanted}, copy)
    for name in wanted:
        if not _is_same(checkout / name, copy / name):
            (copy / name).parent.mkdir(parents=True, exist_ok=True)
            (copy / name).unlink(missing_ok=True)
            shutil.copy(checkout / name, copy / name, follow_symlinks=False)


def _copy_history(checkout: pathlib.Path, copy: pathlib.Path) -> None:
    """The objects are shared. The index is copied, because it says which files were renamed."""
    def inside(name: str) -> pathlib.Path:
        return (checkout / git("rev-parse", "--git-path", name, within=checkout).strip()).absolute()

    git("init", "--quiet", within=copy)
    (copy / ".git/objects/info/alternates").write_text(f"{inside('objects')}\n")
    (copy / ".git/HEAD").write_text(git("rev-parse", "HEAD", within=checkout))
    for path in (inside("index"), *inside("index").parent.glob("sharedindex.*"), inside("shallow")):
        if path.exists():
            shutil.copy(path, copy / ".git")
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
        _copy_files(checkout, copy)
        _copy_history(checkout, copy)
        with contextlib.chdir(copy):
            yield
