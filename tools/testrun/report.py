"""A line for each job that has ended, and at last a table of the lanes with their times and numbers of tests."""
import collections
from collections.abc import Sequence

from .jobs import Job, Outcome, Verdict
from .times import Times


def minutes(seconds: float) -> str:
    return "{}:{:02}".format(*divmod(round(seconds), 60))


def tell(outcome: Outcome, since: float) -> None:
    """`since`: when the run began."""
    if outcome.verdict is not Verdict.PASSED and outcome.output:
        print(outcome.output.rstrip())
    when = f"[{minutes(outcome.ended - since):>5}]" if outcome.ended else ""
    times = f"{minutes(outcome.seconds):>6} {minutes(outcome.cpu_seconds):>6} of CPU" if outcome.seconds else ""
    print(f"{when:7} {outcome.job.title:<48} {outcome.verdict.value:<8}{times}  {outcome.remark}".rstrip(), flush=True)


def list_jobs(jobs: Sequence[Job], times: Times) -> None:
    for job in jobs:
        print(f"{job.title:<56} {minutes(times.of(job).seconds):>6} on {times.cores(job):.2f} cores")


def recall_failures(outcomes: Sequence[Outcome]) -> None:
    """Of jobs that are no part of this run."""
    for outcome in outcomes:
        if outcome.verdict is Verdict.FAILED:
            print(f"Not part of this run, but FAILED with the same code: {outcome.job.title}  {outcome.remark}")


def _counts(outcome: Outcome) -> collections.Counter[str]:
    """A job that has not passed counts as one test, unless one of its own tests tells why."""
    counts = collections.Counter(outcome.tests)
    if outcome.verdict is Verdict.FAILED:
        counts["failed"] = max(counts["failed"], 1)
    elif outcome.verdict is not Verdict.PASSED:
        counts[outcome.verdict.value] += 1
    return counts


def _tests(counts: collections.Counter[str]) -> str:
    not_run = f", {counts['not run']} jobs not run" if counts["not run"] else ""
    return f"{counts['passed']} passed, {counts['failed']} failed, {counts['skipped']} skipped{not_run}"


def _times(outcomes: Sequence[Outcome]) -> str:
    ran = [(outcome.ended - outcome.seconds, outcome.ended, outcome.cpu_seconds) for outcome in outcomes if outcome.ended]
    began, ended, cpu_seconds = zip(*ran or [(0.0, 0.0, 0.0)], strict=True)
    return f"{minutes(max(ended) - min(began)):>6}{minutes(sum(cpu_seconds)):>8}"


def summary(outcomes: Sequence[Outcome]) -> str:
    """A lane's time is from its first job's start to its last one's end in this run. Lanes overlap."""
    lines = [f"{'lane':<10}{'':<9}{'time':>6}{'CPU':>8}   tests"]
    total: collections.Counter[str] = collections.Counter()
    for lane in dict.fromkeys(outcome.job.lane for outcome in outcomes):
        own = [outcome for outcome in outcomes if outcome.job.lane == lane]
        counts = sum(map(_counts, own), collections.Counter[str]())
        total += counts
        verdict = max((outcome.verdict for outcome in own), key=list(Verdict).index)
        lines.append(f"{lane:<10}{verdict.value:<9}{_times(own)}   {_tests(counts) if counts else ''}".rstrip())
    lines.append(f"{'all':<19}{_times(outcomes)}")
    for outcome in outcomes:  # A CI system may show only the end of the output.
        if outcome.verdict is Verdict.FAILED:
            lines += [f"FAILED: {outcome.job.title}  {outcome.remark}".rstrip(), *(f"  {failure}" for failure in outcome.failures[:3])]
    return "\n".join([*lines, _tests(total)] if total else lines)
