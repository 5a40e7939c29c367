"""Runs commands side by side, each as soon as those that it needs have passed and its pool has room. No job gets a second try."""
import dataclasses
import enum
import os
import pathlib
import subprocess
import time
from collections.abc import Callable, Mapping, Sequence

SKIP_CODE = 77  # by which a command says that something is missing on this machine


class Verdict(enum.Enum):
    """From the best to the worst."""
    PASSED = "ok"
    SKIPPED = "skipped"
    NOT_RUN = "not run"
    FAILED = "FAILED"


@dataclasses.dataclass(frozen=True, eq=False)
class Pool:
    room: float  # for the weights of the jobs that run at a time
    exclusive: bool = False  # its jobs never run beside those of another pool


@dataclasses.dataclass(frozen=True, eq=False)
class Job:
    lane: str
    name: str
    command: Sequence[str]
    pool: Pool
    weight: float = 1
    needs: Sequence["Job"] = ()
    after: Sequence["Job"] = ()  # like `needs`, but this job also runs if one of those was skipped
    environment: Mapping[str, str] = dataclasses.field(default_factory=dict)

    @property
    def file_name(self) -> str:
        return f"{self.lane}-{self.name}".replace("/", "-").replace(" ", "-")


@dataclasses.dataclass(frozen=True)
class Outcome:
    job: Job
    verdict: Verdict
    began: float = 0.0  # by time.monotonic()
    ended: float = 0.0
    cpu_seconds: float = 0.0
    output: str = ""


def with_all_they_need(jobs: Sequence[Job]) -> list[Job]:
    """Each job once, behind those that it waits for."""
    found: dict[Job, None] = {}
    for job in jobs:
        found.update(dict.fromkeys([*with_all_they_need([*job.needs, *job.after]), job]))
    return list(found)


class Scheduler:
    """Among the jobs that can begin, the first one does. Those of an exclusive pool come last, so that they can run together."""

    def __init__(self, logs: pathlib.Path, on_end: Callable[[Outcome], None]) -> None:
        self._logs, self._on_end = logs, on_end
        self._running: dict[int, tuple[Job, float, subprocess.Popen[bytes]]] = {}
        self._outcomes: dict[Job, Outcome] = {}

    def run(self, jobs: Sequence[Job]) -> list[Outcome]:
        everything = with_all_they_need(jobs)
        waiting = sorted(everything, key=lambda job: job.pool.exclusive)
        while waiting or self._running:
            waiting = [job for job in waiting if not self._take(job)]
            if self._running:
                self._await_one()
        return [self._outcomes[job] for job in everything]

    def _take(self, job: Job) -> bool:
        """Starts the job or gives it up, unless it has to wait."""
        if any(other not in self._outcomes for other in (*job.needs, *job.after)):
            return False
        if any(self._outcomes[other].verdict in (Verdict.FAILED, Verdict.NOT_RUN) for other in (*job.needs, *job.after)):
            self._end(Outcome(job, Verdict.NOT_RUN))
        elif any(self._outcomes[other].verdict is Verdict.SKIPPED for other in job.needs):
            self._end(Outcome(job, Verdict.SKIPPED))
        elif self._has_room(job):
            with self._log(job).open("wb") as log:
                process = subprocess.Popen(job.command, env={**os.environ, **job.environment}, stdin=subprocess.DEVNULL, stdout=log,
                                           stderr=log)
            self._running[process.pid] = job, time.monotonic(), process
        else:
            return False
        return True

    def _has_room(self, job: Job) -> bool:
        """A job that is heavier than its pool's room runs alone in it."""
        running = [other for other, _, _ in self._running.values()]
        if any(other.pool is not job.pool and (other.pool.exclusive or job.pool.exclusive) for other in running):
            return False
        taken = sum(other.weight for other in running if other.pool is job.pool)
        return not taken or taken + job.weight <= job.pool.room

    def _await_one(self) -> None:
        pid, status, usage = os.wait4(-1, 0)
        if pid not in self._running:  # an orphan, where this is process 1
            return
        job, began, process = self._running.pop(pid)
        process.returncode = os.waitstatus_to_exitcode(status)
        may_skip = os.environ.get("CI") != "true"
        verdict = {0: Verdict.PASSED, SKIP_CODE: Verdict.SKIPPED if may_skip else Verdict.FAILED}.get(process.returncode, Verdict.FAILED)
        self._end(Outcome(job, verdict, began, time.monotonic(), usage.ru_utime + usage.ru_stime,
                          self._log(job).read_text(errors="replace")))

    def _log(self, job: Job) -> pathlib.Path:
        return self._logs / f"{job.file_name}.log"

    def _end(self, outcome: Outcome) -> None:
        self._outcomes[outcome.job] = outcome
        self._on_end(outcome)
