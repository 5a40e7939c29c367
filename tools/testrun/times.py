"""How long each job takes, and how much of a core.

tests/times.tsv has the figures of one run. They decide how many jobs run at once and how shards are made, so that both are the same on
every machine. The figures of this checkout's own runs are kept in a file of the same form, and only decide the order."""
import pathlib
import re
from typing import NamedTuple

from .jobs import Job, Outcome

COLUMNS = ("job", "seconds", "CPU seconds")


class Time(NamedTuple):
    seconds: float
    cpu_seconds: float


UNKNOWN = Time(120, 60)


def _read(path: pathlib.Path) -> dict[str, Time]:
    rows = re.findall(r"(?m)^(.+)\t(\d+)\t(\d+)$", path.read_text(errors="replace") if path.exists() else "")
    return {title: Time(float(seconds), float(cpu_seconds)) for title, seconds, cpu_seconds in rows}


class Times:
    def __init__(self, table: pathlib.Path, own_table: pathlib.Path) -> None:
        self._own_table = own_table
        self._shared = _read(table)
        self._own = _read(own_table)

    def of(self, job: Job) -> Time:
        return self._shared.get(job.title, UNKNOWN)

    def cores(self, job: Job) -> float:
        return job.cores or max(job.least_cores, self.of(job).cpu_seconds / max(self.of(job).seconds, 1))

    def cost(self, job: Job) -> float:
        """In seconds of one core."""
        return self.of(job).seconds * self.cores(job)

    def last_seconds(self, job: Job) -> float:
        return self._own.get(job.title, self.of(job)).seconds

    def keep(self, outcome: Outcome) -> None:
        self._own[outcome.job.title] = Time(outcome.seconds, outcome.cpu_seconds)
        rows = [COLUMNS, *((title, *(f"{number:.0f}" for number in time)) for title, time in sorted((self._shared | self._own).items()))]
        new = self._own_table.with_suffix(".new")
        new.write_text("".join("\t".join(row) + "\n" for row in rows))
        new.replace(self._own_table)
