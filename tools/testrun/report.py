"""A line for each job that has ended, and at last a table of the lanes with their times and numbers of tests."""
import collections
import pathlib
from collections.abc import Sequence
from xml.etree import ElementTree

from .jobs import Outcome, Verdict


def minutes(seconds: float) -> str:
    return "{}:{:02}".format(*divmod(round(seconds), 60))


def tell(outcome: Outcome, since: float) -> None:
    """`since`: when the run began."""
    if outcome.verdict is not Verdict.PASSED and outcome.output:
        print(outcome.output.rstrip())
    name = f"{outcome.job.lane}: {outcome.job.name}"
    if outcome.ended:
        times = f"{minutes(outcome.ended - outcome.began):>6} {minutes(outcome.cpu_seconds):>6} of CPU"
        print(f"[{minutes(outcome.ended - since):>5}] {name:<48} {outcome.verdict.value:<8}{times}", flush=True)
    else:
        print(f"{'':7} {name:<48} {outcome.verdict.value}", flush=True)


def count_tests(folder: pathlib.Path) -> collections.Counter[str]:
    """Of the JUnit files that pytest and GoogleTest have written there."""
    counts: collections.Counter[str] = collections.Counter()
    for path in folder.rglob("*.xml"):
        for case in ElementTree.parse(path).iter("testcase"):
            tags = {child.tag for child in case}
            counts["failed" if tags & {"failure", "error"} else "skipped" if "skipped" in tags else "passed"] += 1
    return counts


def counts_of(outcome: Outcome, results: pathlib.Path) -> collections.Counter[str]:
    """A job that has not passed counts as one test, unless one of its own tests tells why."""
    counts = count_tests(results / outcome.job.file_name)
    if outcome.verdict is Verdict.FAILED:
        counts["failed"] = max(counts["failed"], 1)
    elif outcome.verdict is not Verdict.PASSED:
        counts["skipped"] += 1
    return counts


def _tests(counts: collections.Counter[str]) -> str:
    return f"{counts['passed']} passed, {counts['failed']} failed, {counts['skipped']} skipped"


def summary(outcomes: Sequence[Outcome], results: pathlib.Path) -> str:
    """A lane's time is from its first job's start to its last one's end. Lanes overlap."""
    lines = [f"{'lane':<10}{'':<9}{'time':>6}{'CPU':>8}   tests"]
    total: collections.Counter[str] = collections.Counter()
    for lane in dict.fromkeys(outcome.job.lane for outcome in outcomes):
        own = [outcome for outcome in outcomes if outcome.job.lane == lane]
        counts = sum((counts_of(outcome, results) for outcome in own), collections.Counter[str]())
        total += counts
        verdict = max((outcome.verdict for outcome in own), key=list(Verdict).index)
        lines.append(f"{lane:<10}{verdict.value:<9}{_times(own)}   {_tests(counts) if counts else ''}".rstrip())
    lines.append(f"{'all':<19}{_times(outcomes)}")
    lines += [f"FAILED: {outcome.job.lane}: {outcome.job.name}" for outcome in outcomes if outcome.verdict is Verdict.FAILED]
    return "\n".join([*lines, _tests(total)] if total else lines)


def _times(outcomes: Sequence[Outcome]) -> str:
    ran = [outcome for outcome in outcomes if outcome.ended]
    span = max(outcome.ended for outcome in ran) - min(outcome.began for outcome in ran) if ran else 0
    return f"{minutes(span):>6}{minutes(sum(outcome.cpu_seconds for outcome in ran)):>8}"
