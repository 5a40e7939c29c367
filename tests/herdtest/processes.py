"""Processes by pid: who descends from whom, and ending them all."""
import contextlib
import os
import pathlib
import signal
import time

from .waiting import wait_for


def _fields(pid):
    """Of /proc/PID/stat, from the state on."""
    with open(f"/proc/{pid}/stat") as stat:
        text = stat.read()
    fields = text[text.rindex(")") + 2:].split()
    if getattr(pid, "began", fields[19]) != fields[19]:
        raise ProcessLookupError(f"{pid} is another process by now")
    return fields


class Pid(int):
    """Of one process. No signal reaches another one that gets the same number later."""

    def __new__(cls, pid):
        self = super().__new__(cls, pid)
        self.began = _fields(int(self))[19]
        return self


def _stat(pid):
    fields = _fields(pid)
    return fields[0], int(fields[1])  # state, parent


def parent(pid):
    return _stat(pid)[1]


def cpu_seconds(pid):
    """The scheduler's count for all threads. The ticks of /proc/PID/stat are too coarse for an idle process."""
    return sum(int(path.read_text().split()[0]) for path in pathlib.Path(f"/proc/{pid}/task").glob("*/schedstat")) / 1e9


def cpu_seconds_of_all(pids):
    """Children of these processes that have ended count, too."""
    total = 0.0
    for pid in pids:
        with contextlib.suppress(OSError):
            total += cpu_seconds(pid) + sum(map(int, _fields(pid)[13:15])) / os.sysconf("SC_CLK_TCK")
    return total


def memory_mib(pid):
    """Resident memory; what several processes share is divided among them."""
    with open(f"/proc/{pid}/smaps_rollup") as rollup:
        return next(int(line.split()[1]) for line in rollup if line.startswith("Pss:")) / 1024


def anonymous_memory_kib(pid):
    """Resident memory that is not backed by a file, which is mostly the heap."""
    with open(f"/proc/{pid}/status") as status:
        return int(status.read().split("RssAnon:")[1].split()[0])


def alive(pid):
    """Also while only threads are left: until the last one ends, the process has its locks, ports and files."""
    try:
        return _stat(pid)[0] not in "ZX" or len(os.listdir(f"/proc/{pid}/task")) > 1
    except (FileNotFoundError, ProcessLookupError):
        return False


def descendants(pid):
    """All living descendants of pid, itself not included."""
    parents = {}
    for entry in os.listdir("/proc"):
        if entry.isdigit():
            try:
                parents.setdefault(_stat(int(entry))[1], []).append(Pid(entry))
            except (FileNotFoundError, ProcessLookupError):
                pass
    found, todo = [], [pid]
    while todo:
        children = parents.get(todo.pop(), [])
        found += children
        todo += children
    return found


def with_variable(name, value):
    """Those whose environment holds it, whoever their parent is by now."""
    wanted, found = f"{name}={value}".encode(), []
    for entry in os.listdir("/proc"):
        if entry.isdigit():
            try:
                with open(f"/proc/{entry}/environ", "rb") as environment:
                    if wanted in environment.read().split(b"\0"):
                        found.append(int(entry))
            except OSError:
                pass
    return found


def command_line(pid):
    try:
        with open(f"/proc/{pid}/cmdline") as cmdline:
            return cmdline.read().rstrip("\0").split("\0")
    except (FileNotFoundError, ProcessLookupError):
        return []


def backup_servers(supervisor):
    """Returns the pids of pgBackRest's server processes below this process."""
    return {pid for pid in descendants(supervisor) if command_line(pid)[-1:] == ["server"]}


def send(pid, number):
    try:
        if isinstance(pid, Pid):
            _fields(pid)
        os.kill(pid, number)
    except (FileNotFoundError, ProcessLookupError):
        pass


def _has_locked(pid, path):
    inode = f":{os.stat(path).st_ino} "
    with open("/proc/locks") as locks:
        return any(" WRITE " in line and f" {pid} " in line and inode in line for line in locks)


def freeze(pid, file):
    """Stops the process at a moment when it has not locked this file, for which others would wait."""
    def frozen():
        send(pid, signal.SIGSTOP)
        threads = [int(thread) for thread in os.listdir(f"/proc/{pid}/task")]
        wait_for(f"process {pid} to stop", lambda: all(_stat(thread)[0] == "T" for thread in threads), 10)
        if not _has_locked(pid, file):
            return True
        send(pid, signal.SIGCONT)
        return False
    wait_for(f"process {pid} to give {file} free", frozen, 10)


def end(process, patience=30):
    """Ends a Popen and everything that descends from it: SIGTERM, then SIGKILL."""
    if process.poll() is not None:
        return
    family = descendants(process.pid)
    for pid in family:
        send(pid, signal.SIGCONT)
    send(process.pid, signal.SIGTERM)
    until = time.monotonic() + patience
    while process.poll() is None and time.monotonic() < until:
        time.sleep(0.02)
    kill_all([process.pid, *family, *descendants(process.pid)])
    process.wait()


def kill_all(pids):
    for pid in pids:
        send(pid, signal.SIGKILL)


def wait_gone(pids, deadline=30):
    wait_for(f"processes {pids} to end", lambda: not any(alive(pid) for pid in pids), deadline)
