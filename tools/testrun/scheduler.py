"""Runs jobs side by side, each as soon as those that it needs have passed and its pool has room. No job gets a second try."""
import collections
import contextlib
import os
import pathlib
import shlex
import shutil
import signal
import subprocess
import time
from collections.abc import Callable, Collection, Sequence
from xml.etree import ElementTree

from .jobs import Job, Outcome, Pool, Verdict, with_all_they_need
from .times import Times

SKIP_CODE = 77  # by which a command says that something is missing on this machine
TIMEOUT_CODE = 124
# `timeout` passes a signal on to the job's process group. It also gets one if this process is killed.
SUPERVISED = ("setpriv", "--pdeathsig=INT", "timeout", "--signal=INT", "--kill-after=1m")


def read_results(folder: pathlib.Path) -> tuple[collections.Counter[str], list[str]]:
    """The numbers of tests and a line for each failure, from the JUnit files of pytest and GoogleTest, which may be cut short."""
    counts: collections.Counter[str] = collections.Counter()
    failures = []
    for path in folder.rglob("*.xml"):
        with contextlib.suppress(ElementTree.ParseError):
            for case in ElementTree.parse(path).iter("testcase"):
                tags = {child.tag for child in case if child.get("type") != "pytest.xfail"}
                counts["failed" if tags & {"failure", "error"} else "skipped" if "skipped" in tags else "passed"] += 1
                failures += [f"{case.get('name')}: {' '.join(child.get('message', '').split()):.300}"
                             for child in case if child.tag in ("failure", "error")]
    return counts, failures


def _enter_background() -> None:
    """Where the kernel shares the processors among sessions, a priority counts only within one. So the session's is lowered too."""
    with contextlib.suppress(OSError):
        os.nice(19)
        os.sched_setscheduler(0, os.SCHED_IDLE, os.sched_param(0))
    for _ in range(5):
        try:
            pathlib.Path("/proc/self/autogroup").write_text("19")
        except BlockingIOError:  # without privileges, the kernel allows one such change in 100 ms
            time.sleep(0.1)
        except OSError:
            return
        else:
            return


class Scheduler:
    """`lacking`: the privileges that this process does not have. `judge` sees each outcome, and returns the one that counts."""

    def __init__(self, logs: pathlib.Path, times: Times, lacking: Collection[str], judge: Callable[[Outcome], Outcome]) -> None:
        self._logs, self._times, self._lacking, self._judge = logs, times, lacking, judge
        self._running: dict[int, tuple[Job, float, subprocess.Popen[bytes]]] = {}
        self._outcomes: dict[Job, Outcome] = {}
        self._full: set[Pool] = set()
        self.interrupted = False

    def run(self, jobs: Sequence[Job]) -> list[Outcome]:
        """After an interruption, the jobs that have not ended count as not run, unless a test of theirs had failed."""
        everything = with_all_they_need(jobs)
        waiting = self._in_order(everything)
        while self._running or (waiting and not self.interrupted):
            self._full.clear()
            before = len(self._outcomes)
            waiting = [job for job in waiting if self.interrupted or not self._take(job)]
            if self._running and len(self._outcomes) == before:
                self._await_one()
        return [self._outcomes.get(job, Outcome(job, Verdict.NOT_RUN)) for job in everything]

    def interrupt(self) -> None:
        """The first call lets the jobs clean up, and the second one kills them."""
        for pid in self._running:
            with contextlib.suppress(ProcessLookupError):
                if self.interrupted:
                    os.killpg(pid, signal.SIGKILL)
                else:
                    os.kill(pid, signal.SIGINT)
        self.interrupted = True

    def _in_order(self, jobs: Sequence[Job]) -> list[Job]:
        """The longest first, where a job counts with all that wait for it. One that needs its whole pool goes while that is empty."""
        seconds: collections.defaultdict[Job, float] = collections.defaultdict(float)
        for job in jobs:
            for needed in with_all_they_need([job]):
                seconds[needed] += self._times.last_seconds(job)
        return sorted(jobs, key=lambda job: (job.pool.cores is None or (job.cores or 0) < job.pool.cores, -seconds[job]))

    def _take(self, job: Job) -> bool:
        """Starts the job or gives it up, unless it has to wait."""
        if lacking := [name for name in job.privileges if name in self._lacking]:
            self._end(Outcome(job, Verdict.SKIPPED, remark=f"needs {' and '.join(lacking)}"))
        elif any(other not in self._outcomes for other in job.waits_for):
            return False
        elif any(self._outcomes[other].verdict in (Verdict.FAILED, Verdict.NOT_RUN) for other in job.waits_for):
            self._end(Outcome(job, Verdict.NOT_RUN))
        elif skipped := [other.title for other in job.needs if self._outcomes[other].verdict is Verdict.SKIPPED]:
            self._end(Outcome(job, Verdict.SKIPPED, remark=f"needs {skipped[0]}"))
        elif job.pool in self._full or not self._has_room(job):
            self._full.add(job.pool)  # or lighter jobs would keep taking the room that this one is waiting for
            return False
        else:
            self._start(job)
        return True

    def _has_room(self, job: Job) -> bool:
        """A job that is too heavy for its pool runs alone in it."""
        beside = [other for other, _, _ in self._running.values() if other.pool is job.pool]
        return not beside or sum(map(self._times.cores, [job, *beside])) <= (job.pool.cores or 0)

    def _start(self, job: Job) -> None:
        """Each job is a session, like each process of PostgreSQL, so that a busy job does not take another's share of the processors."""
        results = self._results(job).absolute()
        shutil.rmtree(results, ignore_errors=True)
        reports = {"PYTEST_ADDOPTS": shlex.quote(f"--junitxml={results}/pytest.xml"), "GTEST_OUTPUT": f"xml:{results}/"}
        with self._log(job).open("wb") as log:
            process = subprocess.Popen([*SUPERVISED, job.limit, *job.command], env={**os.environ, **reports, **job.environment},
                                       stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True,
                                       preexec_fn=_enter_background if job.pool.background else None)
        self._running[process.pid] = job, time.monotonic(), process
        if self.interrupted:  # while it was starting
            os.kill(process.pid, signal.SIGINT)

    def _await_one(self) -> None:
        pid, status, usage = os.wait4(-1, 0)
        if pid not in self._running:  # an orphan, where this is process 1
            return
        job, began, process = self._running.pop(pid)
        process.returncode = os.waitstatus_to_exitcode(status)
        ended, (tests, failures) = time.monotonic(), read_results(self._results(job))
        if self.interrupted and not tests["failed"]:
            return
        remark = f"interrupted after {job.limit}" if process.returncode == TIMEOUT_CODE else ""
        verdict = {0: Verdict.PASSED, SKIP_CODE: Verdict.SKIPPED}.get(process.returncode, Verdict.FAILED)
        if (verdict is Verdict.SKIPPED or tests["skipped"]) and os.environ.get("CI") == "true" and not self._lacking:
            verdict, remark = Verdict.FAILED, "with CI=true and all privileges, nothing may be skipped"
        self._end(Outcome(job, verdict, ended - began, usage.ru_utime + usage.ru_stime, ended, self._log(job).read_text(errors="replace"),
                          tests, remark, failures))

    def _log(self, job: Job) -> pathlib.Path:
        return self._logs / f"{job.file_name}.log"

    def _results(self, job: Job) -> pathlib.Path:
        return self._logs / "results" / job.file_name

    def _end(self, outcome: Outcome) -> None:
        self._outcomes[outcome.job] = self._judge(outcome)
