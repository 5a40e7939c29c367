"""A job is one command, with what it waits for and what it tests."""
import dataclasses
import enum
from collections.abc import Iterable, Mapping, Sequence


class Verdict(enum.Enum):
    """From the best to the worst."""
    PASSED = "ok"
    SKIPPED = "skipped"
    NOT_RUN = "not run"
    FAILED = "FAILED"


@dataclasses.dataclass(frozen=True, eq=False)
class Pool:
    cores: float | None = None  # that its jobs share; without a number, they run one at a time
    background: bool = False  # its jobs get only the processor time that others leave


@dataclasses.dataclass(frozen=True, eq=False)
class Job:
    lane: str
    name: str
    command: Sequence[str]
    pool: Pool
    needs: Sequence[Job] = ()
    after: Sequence[Job] = ()  # like `needs`, but this job also runs if one of those was skipped
    environment: Mapping[str, str] = dataclasses.field(default_factory=dict)
    packages: Sequence[str] = ()  # groups of tools/apt-packages.txt
    privileges: Sequence[str] = ()  # it is skipped without these; see tests/herdtest/privileges.py
    cores: float | None = None  # to reserve for it, instead of what it was measured to use
    least_cores: float = 0.15  # even a job that mostly waits needs a core at times
    limit: str = "6h"  # after which it counts as hung, and is interrupted
    file: str = ""  # of the tests that it runs
    covers: Sequence[str] = ()  # paths and patterns. A job that covers nothing only prepares others, and its verdict is not kept.

    @property
    def title(self) -> str:
        return f"{self.lane}: {self.name}"

    @property
    def file_name(self) -> str:
        return f"{self.lane}-{self.name}".replace("/", "-").replace(" ", "-")

    @property
    def waits_for(self) -> Sequence[Job]:
        return (*self.needs, *self.after)


@dataclasses.dataclass(frozen=True)
class Outcome:
    job: Job
    verdict: Verdict
    seconds: float = 0.0
    cpu_seconds: float = 0.0
    ended: float | None = None  # by time.monotonic(), if the job ran in this run
    output: str = ""
    tests: Mapping[str, int] = dataclasses.field(default_factory=dict)  # how many have passed, failed and been skipped
    remark: str = ""
    failures: Sequence[str] = ()  # the name and the message of each failed test


def with_all_they_need(jobs: Iterable[Job]) -> list[Job]:
    """Each job once, behind those that it waits for."""
    found: dict[Job, None] = {}
    for job in jobs:
        found.update(dict.fromkeys([*with_all_they_need(job.waits_for), job]))
    return list(found)
