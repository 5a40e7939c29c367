"""Ways in which storage damages files."""
import contextlib
import os
import subprocess

from . import privileges


def corrupt(path):
    """The file keeps its size and its time, so that only reading it shows the damage."""
    before = path.stat()
    with path.open("r+b") as file:
        file.seek(before.st_size // 2)
        middle = file.read(8)
        file.seek(before.st_size // 2)
        file.write(bytes(byte ^ 0x55 for byte in middle))
    os.utime(path, ns=(before.st_atime_ns, before.st_mtime_ns))


def truncate(path):
    os.truncate(path, path.stat().st_size // 2)


def delete(path):
    path.unlink()


@contextlib.contextmanager
def volume(path, size):
    """A small file system of PostgreSQL's user at this path."""
    privileges.require("namespaces")
    path.mkdir(exist_ok=True)
    subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={size},uid=postgres,mode=755", "volume", path], check=True)
    try:
        yield path
    finally:
        subprocess.run(["umount", "--lazy", path], check=True)


def fill(folder):
    """Leaves no byte free on the file system."""
    with contextlib.suppress(OSError), (folder / "filler").open("ab", buffering=0) as file:
        while file.write(bytes(4096)):
            pass
