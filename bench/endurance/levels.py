"""What each machine uses, and whether that keeps growing."""
import collections
import contextlib
import json
import os
import re
import statistics
from collections.abc import Iterator, Sequence
from pathlib import Path

from herdtest import joined, processes
from herdtest.booted import Machine

Sample = dict[str, float]  # by "machine|subject|unit"
MB = 1 << 20
PLACES = "/etc/pgherd /var/lib/pgherd /run/pgherd /var/log/pgherd /tmp /var/tmp /dev/shm"
DISCARDED_WAL = "/var/lib/pgherd/data.discarded-wal"
COPYING_SECONDS = 10  # longer than a rewind takes to fill DISCARDED_WAL, and shorter than the time between two events
# A figure counts as level if it exceeds its earlier peak by at most SHARE of that peak plus the slack of its unit.
SLACK = {"MB of memory": 0.5, "descriptors": 2, "threads": 1, "processes": 2, "files": 2, "MB": 1, "keys": 1, "kB": 2}
SHARE = 0.05


def _role(pid: int) -> str:
    program, *words = processes.command_line(pid) or [""]
    if program.startswith("postgres: "):
        return "PostgreSQL's children"
    name = os.path.basename(program)
    return f"pgherd {words[0]}" if name == "pgherd" and words else name


def _of_processes(machine: Machine) -> Iterator[tuple[str, str, float]]:
    for pid in machine.pids():
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            status, role = Path(f"/proc/{pid}/status").read_text(), _role(pid)
            memory = re.search(r"RssAnon:\s+(\d+)", status)
            if memory and "pgherd.service" in Path(f"/proc/{pid}/cgroup").read_text():
                yield role, "descriptors", len(os.listdir(f"/proc/{pid}/fd"))
                yield role, "threads", len(os.listdir(f"/proc/{pid}/task"))
                yield role, "MB of memory", int(memory[1]) / 1024
                yield role, "processes", 1


def _of_files(machine: Machine) -> Iterator[tuple[str, str, float]]:
    """Leaves out PostgreSQL's timeline histories, the clients' tables, the one former data directory that `reinit` keeps, and the
    WAL that the latest rewind discarded. WAL that is left over from an earlier rewind does count."""
    find = f"find {PLACES} -mindepth 1 ! -name '0*.history*' -printf '%b %T@ %h\\n' '(' -name base -o -name data.failed ')' -prune"
    files = [line.split(" ", 2) for line in machine.run(find, check=False).stdout.splitlines()]
    latest_rewind = max((float(modified) for _, modified, folder in files if folder == DISCARDED_WAL), default=0)
    for blocks, modified, folder in files:
        if folder == DISCARDED_WAL and float(modified) > latest_rewind - COPYING_SECONDS:
            continue
        place = "/".join(folder.split("/")[:6])
        yield place, "files", 1
        yield place, "MB", int(blocks) * 512 / MB


def _of_store(machine: Machine) -> Iterator[tuple[str, str, float]]:
    status = json.loads(machine.run(f"{joined.ETCDCTL} endpoint status -w json").stdout)[0]["Status"]
    yield "etcd's database", "MB", status["dbSize"] / MB
    for record in json.loads(machine.run(f"{joined.ETCDCTL} get --prefix / -w json").stdout)["kvs"]:
        yield "records", "keys", 1
        yield "records", "kB", len(record.get("value", "")) * 3 / 4 / 1024


def sample(machine: Machine) -> Sample:
    sums: Sample = collections.defaultdict(float)
    for source in (_of_processes, _of_files, _of_store):
        for subject, unit, amount in source(machine):
            sums[f"{machine}|{subject}|{unit}"] += amount
    return sums


def quarters(samples: Sequence[Sample], key: str) -> list[list[float]]:
    size = len(samples) / 4
    return [[one.get(key, 0) for one in samples[round(part * size):round((part + 1) * size)]] for part in range(4)]


def grows(samples: Sequence[Sample], key: str) -> bool:
    """Whether the median of the last quarter exceeds the peak of the first half."""
    first, second, _, last = quarters(samples, key)
    return statistics.median(last) > (1 + SHARE) * max(first + second) + SLACK[key.rsplit("|", 1)[1]]


def table(samples: Sequence[Sample], keys: Sequence[str]) -> str:
    rows = [[*key.split("|"), *(f"{statistics.median(part):.1f}" for part in quarters(samples, key))] for key in keys]
    head = ["machine", "subject", "unit", "1st quarter", "2nd", "3rd", "4th"]
    return "\n".join(f"| {' | '.join(row)} |" for row in [head, ["---"] * len(head), *rows])
