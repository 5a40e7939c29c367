"""A control group in the hierarchies that systemd uses.

No namespace takes a control group with it when a test is killed. So its owner holds a lock on it, and the next test removes those
that nobody has locked."""
import contextlib
import fcntl
import os
import uuid
from collections.abc import Iterator
from pathlib import Path

from .waiting import wait_for

_PREFIX = "pgherd-booted-"
_TOP = Path("/sys/fs/cgroup")
_HIERARCHIES = [top for top in (_TOP, _TOP / "unified", _TOP / "systemd") if (top / "cgroup.procs").exists()]


@contextlib.contextmanager
def _locked(folder: Path, flags: int = 0) -> Iterator[None]:
    descriptor = os.open(folder, os.O_RDONLY)
    try:
        fcntl.flock(descriptor, fcntl.LOCK_EX | flags)
        yield
    finally:
        os.close(descriptor)


def _remove(group: Path) -> bool:
    for folder, _, _ in os.walk(group, topdown=False):
        os.rmdir(folder)
    return not group.exists()


@contextlib.contextmanager
def temporary() -> Iterator[list[Path]]:
    """The folders of a new group, that of version 2 first."""
    name = _PREFIX + uuid.uuid4().hex[:12]
    groups = [top / name for top in _HIERARCHIES]
    with contextlib.ExitStack() as stack:
        with _locked(_TOP):
            for group in groups:
                for other in group.parent.glob(f"{_PREFIX}*"):
                    with contextlib.suppress(OSError), _locked(other, fcntl.LOCK_NB):
                        _remove(other)
                group.mkdir()
                stack.enter_context(_locked(group))
        try:
            yield groups
        finally:
            wait_for(f"the control group {name} to be empty", lambda: all(map(_remove, groups)), 30)
