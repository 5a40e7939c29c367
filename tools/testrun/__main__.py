"""usage: ./dev test [LANE…]"""
import shutil
import subprocess
import sys
import time
from collections.abc import Sequence

from . import lanes, report
from .jobs import Outcome, Scheduler, Verdict

ALL = {**lanes.SHORT, **lanes.LONG}
USAGE = f"""{__doc__}

Without a lane: {', '.join(lanes.SHORT)}.
`long` stands for {', '.join(lanes.LONG)}."""


def has_failed(outcomes: Sequence[Outcome]) -> bool:
    return any(outcome.verdict is Verdict.FAILED for outcome in outcomes)


def main(words: Sequence[str]) -> int:
    names = {name for word in words or lanes.SHORT for name in (lanes.LONG if word == "long" else [word])}
    if names & {"-h", "--help"}:
        print(USAGE)
        return 0
    if unknown := sorted(names - set(ALL)):
        print(f'dev: there is no lane "{unknown[0]}" of the tests\n{USAGE}', file=sys.stderr)
        return 2
    shutil.rmtree(lanes.RESULTS, ignore_errors=True)
    lanes.RESULTS.mkdir(parents=True)
    began = time.monotonic()
    scheduler = Scheduler(lanes.POOLS, lanes.LOGS, lambda outcome: report.tell(outcome, began))
    outcomes = scheduler.run(lanes.STATIC) if "static" in names else []
    if jobs := [job for name in ALL if name in names - {"static"} and not has_failed(outcomes) for job in ALL[name]]:
        if subprocess.run(["./dev", "install"], check=False).returncode:
            return 1
        print(f"Each job's output is in {lanes.LOGS}. The first build takes some minutes.", flush=True)
        outcomes += scheduler.run(jobs)
    print(f"\n{report.summary(outcomes, lanes.RESULTS)}")
    return 1 if has_failed(outcomes) else 0


try:
    sys.exit(main(sys.argv[1:]))
except KeyboardInterrupt:
    sys.exit(130)
