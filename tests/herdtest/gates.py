"""Holds a major upgrade at a chosen moment, so that a fault strikes there and not by luck.

The programs of the new version are scripts that run the real ones. At certain moments a script looks for a gate beside the member's
data directory. If there is one, it writes its pid into it, and waits for the test to give up its lock on that file."""
import contextlib
import ctypes
import fcntl
import os
import pathlib

from . import processes
from .waiting import wait_for

SCRIPT = """#!/bin/sh
data=${{PGHERD_UPGRADES:-$2}}
gate() {{
    [ -e "$data.gate-$1" ] || return 0
    echo $$ 1<> "$data.gate-$1"
    flock --shared "$data.gate-$1" true
    [ "$(tail -n 1 "$data.gate-$1")" != fail ] || {{ echo "FATAL:  the test lets this fail" >&2; exit 1; }}
}}
{moments}
exec "{program}" "$@"
"""
MOMENTS = {
    # In the rehearsal, on every member, while a scratch server runs.
    "pg_ctl": 'case "$*" in *" stop") gate rehearsing;; esac',
    # On the leader, while pg_upgrade has a server running on the former data.
    "pg_dumpall": 'case "$*" in *--globals-only*) [ -e "$data.upgrade/trial" ] || gate dumping;; esac',
    # On the leader, when pg_upgrade has renamed pg_control and linked the tables.
    "pg_resetwal": '[ ! -e "$data/global/pg_control.old" ] || gate linked',
    # On a standby that has fetched the catalogs, and has not linked its tables yet.
    "pg_controldata": '[ "$1" != "$data.upgrade/data" ] || [ -e "$data/postmaster.pid" ] || gate fetched',
    # On the new primary, if the planner statistics are restored after pg_upgrade.
    "pg_restore": 'case "$*" in */statistics/*) gate statistics;; esac',
    # On a member that has exchanged its data, before the new version has read it.
    "postgres": 'case "$1 $3" in "-D --config-file="*) gate starting;; esac',
}
PTRACE_DETACH, PTRACE_SEIZE, PTRACE_INTERRUPT = 17, 0x4206, 0x4207


@contextlib.contextmanager
def halted(pid):
    """Stops a process as a debugger does. SIGSTOP would not do, as pgherd wakes the processes of a server that it stops."""
    ptrace = ctypes.CDLL(None, use_errno=True).ptrace
    if ptrace(PTRACE_SEIZE, pid, None, None) or ptrace(PTRACE_INTERRUPT, pid, None, None):
        raise OSError(ctypes.get_errno(), f"cannot halt process {pid}")
    status = os.waitpid(pid, 0)[1]
    held_back = 0 if status >> 16 else os.WSTOPSIG(status)  # a signal that has come first
    try:
        yield
    finally:
        if ptrace(PTRACE_DETACH, pid, None, ctypes.c_void_p(held_back)):
            os.waitpid(pid, 0)  # It was killed, and its parent hears of that only now.


def gated_programs(real, folder):
    """Makes the scripts for the programs in `real`, and gives their folder."""
    os.mkdir(folder)
    for program in pathlib.Path(real).iterdir():
        script = pathlib.Path(folder, program.name)
        if program.name in MOMENTS:
            script.write_text(SCRIPT.format(moments=MOMENTS[program.name], program=program))
            script.chmod(0o755)
        else:
            script.symlink_to(program)
    return folder


class Gate:
    """It is closed when it is made, and `with` removes it."""

    def __init__(self, data_dir, moment):
        self.path = pathlib.Path(f"{data_dir}.gate-{moment}")
        self.lock = os.open(self.path, os.O_RDWR | os.O_CREAT)
        os.fchmod(self.lock, 0o666)
        fcntl.flock(self.lock, fcntl.LOCK_EX)

    def waiter(self):
        """The process that waits here, if one has arrived."""
        pid = self.path.read_text().strip()
        return processes.Pid(pid) if pid else None

    def wait(self, deadline=300):
        return wait_for(f"a program to reach {self.path}", self.waiter, deadline)

    def open(self):
        fcntl.flock(self.lock, fcntl.LOCK_UN)

    def fail(self):
        """The program that waits here fails instead of running, and so does each later one."""
        self.path.write_text("\n" * 20 + "fail\n")
        self.open()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        with contextlib.suppress(FileNotFoundError):
            self.path.unlink()
        os.close(self.lock)
