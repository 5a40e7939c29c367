"""./dev test"""
import argparse
import contextlib
import os
import pathlib
import re
import signal
import subprocess
import sys
import time
from collections.abc import Mapping, Sequence

from herdtest import privileges

from . import lanes, report, selection, snapshot
from .jobs import Job, Outcome, Verdict, with_all_they_need
from .scheduler import Scheduler
from .sources import Sources
from .times import Times
from .verdicts import Verdicts

CHECKOUT = pathlib.Path.cwd()
SNAPSHOT, LOGS, RESULTS = (CHECKOUT / "build" / name for name in ("snapshot", "logs", "results"))


def _shard(text: str) -> tuple[int, int]:
    found = re.fullmatch(r"(\d+)/(\d+)", text)
    if not found or not 1 <= int(found[1]) <= int(found[2]) <= 1000:
        raise argparse.ArgumentTypeError(f'"{text}" is not I/N, with I from 1 to N and N up to 1000')
    return int(found[1]), int(found[2])


def read_options() -> argparse.Namespace:
    suites = "\n".join(f"  {suite:<6} {' '.join(names)}" for suite, names in lanes.SUITES.items())
    parser = argparse.ArgumentParser(prog="./dev test", formatter_class=argparse.RawDescriptionHelpFormatter, allow_abbrev=False,
                                     description="Test a snapshot of this checkout. The default is the suite quick.",
                                     epilog=f"The suites have these lanes:\n{suites}\n\ndocs/internals/testing.md says what each checks.")
    parser.add_argument("names", nargs="*", metavar="NAME", help="a suite, a lane, a file or folder of tests/, or LANE:FILE")
    parser.add_argument("--resume", action="store_true", help="do not run a job again that has passed or failed with the same inputs")
    parser.add_argument("--changed", action="store_true", help="also run the jobs of the suite full that cover a changed file")
    parser.add_argument("--since", metavar="COMMIT", help="what --changed compares with; the default is HEAD")
    parser.add_argument("--within", type=float, metavar="MINUTES", help="let --changed add only as much as fits into this time")
    parser.add_argument("--shard", type=_shard, metavar="I/N", help="run only one of N parts, which take about equally long")
    parser.add_argument("--list", action="store_true", help="print the jobs, and run nothing")
    options = parser.parse_intermixed_args()
    if not options.changed and (options.since or options.within is not None):
        parser.error("--since and --within need --changed")
    if options.since == "" or not (options.within is None or options.within > 0):
        parser.error("--since needs a commit, and --within a positive number")
    if options.shard and options.within is not None:
        parser.error("--shard and --within cannot be combined: what fits depends on the machine, so the parts would not match")
    if os.environ.get("REWRITE"):
        parser.error("REWRITE would change only the snapshot; run the page's test directly, as docs/internals/testing.md describes")
    options.names = [name.removeprefix(f"{CHECKOUT}/") for name in options.names] or (["static"] if options.changed else ["quick"])
    return options


def choose(options: argparse.Namespace, by_lane: Mapping[str, Sequence[Job]], times: Times, verdicts: Verdicts) -> list[Job]:
    try:
        jobs = [job for name in options.names for job in selection.named(name, by_lane)]
    except ValueError as error:
        raise SystemExit(f"dev: {error}; see ./dev test --help") from None
    if options.changed:
        changed = selection.changed_files(options.since or "HEAD", CHECKOUT)
        touched = added = selection.touched(selection.named("full", by_lane), changed, times)
        if options.within is not None:
            paid = with_all_they_need([*jobs, *(job for job in touched if options.resume and verdicts.recall(job))])
            added = selection.affordable(touched, 60 * options.within, lanes.CORES, times, paid)
        left_out = f"; {len(touched) - len(added)} of them do not fit into the time" if added != touched else ""
        print(f"Changed files: {len(changed)}. Jobs that cover them: {len(touched)}{left_out}.")
        jobs += added
    jobs = selection.without_repeats(jobs)
    return selection.shard(jobs, options.shard[0], options.shard[1], times) if options.shard else jobs


def has_failed(outcomes: Sequence[Outcome]) -> bool:
    return any(outcome.verdict is Verdict.FAILED for outcome in outcomes)


class Run:
    def __init__(self, times: Times) -> None:
        self._times, self._began = times, time.monotonic()
        self.outcomes: list[Outcome] = []
        self.interrupted = False

    def schedule(self, jobs: Sequence[Job], verdicts: Verdicts | None = None) -> None:
        def judge(outcome: Outcome) -> Outcome:
            if verdicts:
                outcome = verdicts.keep(outcome)
                if outcome.verdict is Verdict.PASSED:
                    self._times.keep(outcome)
            report.tell(outcome, self._began)
            return outcome

        scheduler = Scheduler(LOGS, self._times, privileges.lacking(), judge)
        # SIGINT is handled even if the caller ignores it, or the jobs would ignore it too. SIGHUP is not, for the sake of nohup.
        hangup = [] if signal.getsignal(signal.SIGHUP) is signal.SIG_IGN else [signal.SIGHUP]
        former = {number: signal.signal(number, lambda *_: scheduler.interrupt()) for number in (signal.SIGINT, signal.SIGTERM, *hangup)}
        self.outcomes += scheduler.run(jobs)
        self.interrupted = scheduler.interrupted
        for number, handler in former.items():
            signal.signal(number, handler)

    def test(self, jobs: Sequence[Job], verdicts: Verdicts, resume: bool) -> None:
        kept = {job: outcome for job in jobs if resume and (outcome := verdicts.recall(job))}
        for outcome in kept.values():
            report.tell(outcome, self._began)
        self.outcomes += kept.values()
        if due := [job for job in jobs if job not in kept]:
            packages = sorted({group for job in with_all_they_need(due) for group in job.packages})
            if subprocess.run(["tools/install", *packages], check=False).returncode:
                raise SystemExit(1)
            print("Each job's output is in build/logs. The first build takes some minutes.", flush=True)
            self.schedule(due, verdicts)
        else:
            print("No job is left to run.")

    def end(self) -> int:
        print(f"\n{report.summary(self.outcomes)}")
        if self.interrupted:
            print("The run was interrupted. --resume continues it.")
            return 130
        return 1 if has_failed(self.outcomes) else 0


def main() -> int:
    options = read_options()
    for folder in (LOGS, RESULTS):
        folder.mkdir(parents=True, exist_ok=True)
    times = Times(CHECKOUT / "tests/times.tsv", RESULTS / "times.tsv")
    run = Run(times)
    static = lanes.STATIC if any("static" in lanes.SUITES.get(name, [name]) for name in options.names) else []
    if options.names == ["static"] and not options.changed and not options.list:
        run.schedule(static)  # without the snapshot, so also beside a long run
        return run.end()
    with contextlib.nullcontext() if options.list else snapshot.taken(CHECKOUT, SNAPSHOT):
        verdicts = Verdicts(RESULTS, Sources(snapshot.files_of(pathlib.Path())), privileges.lacking())
        by_lane = lanes.of_working_directory()
        jobs = choose(options, by_lane, times, verdicts)
        if options.list:
            signal.signal(signal.SIGPIPE, signal.SIG_DFL)  # The reader, such as `head`, may stop early.
            report.list_jobs([job for job in jobs if not (options.resume and verdicts.recall(job))], times)
            return 0
        (SNAPSHOT / "build").mkdir(exist_ok=True)
        with contextlib.suppress(FileExistsError):
            (SNAPSHOT / "build/logs").symlink_to("../../logs")  # for the jobs that write logs of their own
        print(privileges.notice(), end="", flush=True)
        with contextlib.chdir(CHECKOUT):  # where the linters have their caches
            run.schedule(static)
        if not has_failed(run.outcomes) and not run.interrupted:
            run.test(jobs, verdicts, options.resume)
        others = [job for own in by_lane.values() for job in own if job not in jobs]
        report.recall_failures([outcome for job in others if (outcome := verdicts.recall(job))])
    return run.end()


try:
    sys.exit(main())
except KeyboardInterrupt:
    sys.exit(130)
