"""Runs programs for arm64 with Debian 13's QEMU. Debian 12's refuses PR_SET_CHILD_SUBREAPER, without which no guard starts.

usage: ./dev python -m herdtest.emulator COMMAND…"""
import contextlib
import os
import pathlib
import subprocess
import sys
from collections.abc import Iterator

from . import cache, debian

_FORMATS = pathlib.Path("/proc/sys/fs/binfmt_misc")


def fetch() -> pathlib.Path:
    def make(folder: str) -> None:
        debian.download(folder, "trixie", ["qemu-user"])
        subprocess.run(["sh", "-ec", "dpkg-deb --extract qemu-user_*.deb ."], cwd=folder, check=True)
    return pathlib.Path(cache.folder("qemu-user", "trixie", make, public=True))


@contextlib.contextmanager
def arm64() -> Iterator[None]:
    """This holds for the whole machine. The kernel prefers the format that was registered last, and keeps its interpreter open."""
    root, name = fetch(), f"pgherd-{os.urandom(4).hex()}"
    fields = (root / "usr/share/qemu/binfmt.d/qemu-aarch64.conf").read_text().strip().split(":")
    fields[1], fields[-2] = name, str(root / "usr/bin/qemu-aarch64")
    if not (_FORMATS / "register").exists():
        subprocess.run(["mount", "-t", "binfmt_misc", "none", _FORMATS], check=True)
    (_FORMATS / "register").write_text(":".join(fields))
    try:
        yield
    finally:
        (_FORMATS / name).write_text("-1")


if __name__ == "__main__":
    with arm64():
        sys.exit(subprocess.call(sys.argv[1:]))
