"""Which jobs a run has: those that are named, those that a change touches, and one shard of them."""
import dataclasses
import os
import pathlib
from collections.abc import Collection, Iterable, Mapping, Sequence

from . import sources
from .jobs import Job, with_all_they_need
from .lanes import SUITES
from .snapshot import UNTRACKED, git
from .times import Times

Lanes = Mapping[str, Sequence[Job]]


def named(word: str, lanes: Lanes) -> list[Job]:
    """`word` is a suite, a lane, a file or folder of tests (in the suite `full`), or LANE:FILE."""
    if word in SUITES or word in lanes:
        return [job for lane in SUITES.get(word, [word]) for job in lanes[lane]]
    if "::" in word:
        raise ValueError("single tests are run with `./dev python -m pytest`")
    lane, _, path = word.rpartition(":")
    if lane and lane not in SUITES and lane not in lanes:
        raise ValueError(f'there is no lane "{lane}" of the tests')
    end = f"/{os.path.normpath(path)}/"
    if jobs := [job for job in named(lane or "full", lanes) if job.file and end in f"/{job.file}/"]:
        return jobs
    raise ValueError(f'"{lane}" has no file of tests "{path}"' if lane else f'there is no suite, lane or file of tests "{word}"')


def without_repeats(jobs: Iterable[Job]) -> list[Job]:
    """The journeys of a file do not run by themselves if all of its tests run."""
    unique = list(dict.fromkeys(jobs))
    whole = {(job.file, *job.environment.items()) for job in unique if "journey" not in job.command}
    return [job for job in unique if "journey" not in job.command or (job.file, *job.environment.items()) not in whole]


def changed_files(commit: str, within: pathlib.Path) -> list[str]:
    """Those that differ from the commit, or that git does not track yet."""
    listed = git("diff", "-z", "--name-only", "--no-renames", "--end-of-options", commit, "--", within=within)
    return sorted(set(filter(None, (listed + git("ls-files", "-z", *UNTRACKED, within=within)).split("\0"))))


def touched(jobs: Sequence[Job], changed: Sequence[str], times: Times) -> list[Job]:
    """The jobs that cover a changed file, the most telling first: those that few others share it with, and then the cheap ones.

    A file on which all jobs depend, and that no file of tests covers in particular, touches every file of tests."""
    by_file: dict[str, set[Job]] = {path: set() for path in changed}
    for job in jobs:
        for path in sources.matching(changed, job.covers):
            by_file[path].add(job)
    for path in set(changed).difference(sources.matching(changed, sources.SEPARATE)):
        if not any(job.file for job in by_file[path]):
            by_file[path].update(job for job in jobs if job.file)
    sharing = {job: len(own) for own in sorted(by_file.values(), key=len, reverse=True) for job in own}
    return sorted(sharing, key=lambda job: (sharing[job], times.cost(job), job.title))


def affordable(jobs: Sequence[Job], seconds: float, cores: float, times: Times, paid: Collection[Job]) -> list[Job]:
    """As many of the first jobs as fit into that time, with their builds and downloads. Those that are `paid` cost nothing."""
    chosen, paid, left = [], set(paid), seconds * cores
    for job in jobs:
        unpaid = [] if job in paid else [other for other in with_all_they_need([job]) if other not in paid]
        cost = sum(map(times.cost, unpaid))
        if cost <= left and all(times.of(other).seconds <= seconds for other in unpaid):
            chosen.append(job)
            paid.update(unpaid)
            left -= cost
    return chosen


def shard(jobs: Sequence[Job], number: int, count: int, times: Times) -> list[Job]:
    """The shards 1 to `count` cost about the same, and each job is in exactly one.

    A job that reserves cores counts with two, because it may ask for all that this machine has."""
    cost = {job: times.cost(dataclasses.replace(job, cores=2) if job.cores else job) for job in jobs}
    shards: list[list[Job]] = [[] for _ in range(count)]
    for job in sorted(jobs, key=lambda job: (-cost[job], job.title)):
        min(shards, key=lambda own: sum(cost[other] for other in own)).append(job)
    return shards[number - 1]
