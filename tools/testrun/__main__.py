"""usage: ./dev test [SIZE | LANE]…"""
import shutil
import subprocess
import sys
import time
from collections.abc import Sequence

from . import lanes, report
from .jobs import Outcome, Scheduler, Verdict

USAGE = "\n".join([__doc__, "", "Without an argument the size is `quick`. The sizes stand for these lanes:",
                   *(f"  {size:<6} {' '.join(names)}" for size, names in lanes.SIZES.items()), "",
                   "docs/internals/testing.md says what each lane checks."])


def has_failed(outcomes: Sequence[Outcome]) -> bool:
    return any(outcome.verdict is Verdict.FAILED for outcome in outcomes)


def main(words: Sequence[str]) -> int:
    names = {name for word in words or ["quick"] for name in lanes.SIZES.get(word, [word])}
    if names & {"-h", "--help"}:
        print(USAGE)
        return 0
    if unknown := sorted(names - set(lanes.LANES)):
        print(f'dev: there is no lane "{unknown[0]}" of the tests\n{USAGE}', file=sys.stderr)
        return 2
    shutil.rmtree(lanes.RESULTS, ignore_errors=True)
    lanes.RESULTS.mkdir(parents=True)
    began = time.monotonic()
    scheduler = Scheduler(lanes.LOGS, lambda outcome: report.tell(outcome, began))
    outcomes = scheduler.run(lanes.LANES["static"].jobs) if "static" in names else []
    chosen = [lane for name, lane in lanes.LANES.items() if name in names - {"static"}]
    if chosen and not has_failed(outcomes):
        if subprocess.run(["tools/install", *sorted({group for lane in chosen for group in lane.packages})], check=False).returncode:
            return 1
        print(f"Each job's output is in {lanes.LOGS}. The first build takes some minutes.", flush=True)
        outcomes += scheduler.run([job for lane in chosen for job in lane.jobs])
    print(f"\n{report.summary(outcomes, lanes.RESULTS)}")
    return 1 if has_failed(outcomes) else 0


try:
    sys.exit(main(sys.argv[1:]))
except KeyboardInterrupt:
    sys.exit(130)
