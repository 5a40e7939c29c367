"""The scheduler of `./dev test` hides no failure, and starts the right job next."""
import os
import signal
import subprocess
import sys

import pytest

from herdtest import paths, processes
from herdtest.waiting import wait_for
from testrun import report
from testrun.jobs import Job, Pool, Verdict
from testrun.scheduler import Scheduler
from testrun.times import Times

pytestmark = pytest.mark.journey
POOL = Pool(cores=2)


def job(name, script="true", pool=POOL, cores=1, **more):
    return Job("lane", name, ["sh", "-c", script], pool, cores=cores, **more)


@pytest.fixture
def scheduler(tmp_path):
    """scheduler(NAME=(seconds, CPU seconds), …)"""
    def make(lacking=(), **measured):
        (tmp_path / "times").write_text("".join(["\n", *(f"lane: {name}\t{wall}\t{cpu}\n" for name, (wall, cpu) in measured.items())]))
        return Scheduler(tmp_path, Times(tmp_path / "times", tmp_path / "own"), lacking, lambda outcome: outcome)
    return make


def reporting(case):
    """A script that writes a JUnit file with this content of a test case."""
    return f"folder=${{GTEST_OUTPUT#xml:}}; mkdir -p $folder; echo '<testcase name=\"one\">{case}</testcase>' >$folder/one.xml"


def verdicts(outcomes):
    return {outcome.job.name: outcome.verdict for outcome in outcomes}


def began(outcome):
    return outcome.ended - outcome.seconds


def order_of(outcomes):
    return [outcome.job.name for outcome in sorted(outcomes, key=began)]


def test_a_failure_stops_only_what_needs_it_and_is_counted(scheduler):
    broken = job("broken", "exit 1")
    outcomes = scheduler().run([job("dependent", needs=[broken]), job("killed", "kill -9 $$"), job("other")])
    assert verdicts(outcomes) == {"broken": Verdict.FAILED, "dependent": Verdict.NOT_RUN, "killed": Verdict.FAILED, "other": Verdict.PASSED}
    assert report.summary(outcomes).endswith("\n0 passed, 2 failed, 0 skipped, 1 jobs not run")


@pytest.mark.parametrize(("ci", "expected"), [("", [Verdict.SKIPPED, Verdict.SKIPPED, Verdict.PASSED]),
                                              ("true", [Verdict.FAILED, Verdict.NOT_RUN, Verdict.NOT_RUN])])
def test_a_missing_program_skips_what_needs_it_except_in_ci(scheduler, monkeypatch, ci, expected):
    monkeypatch.setenv("CI", ci)
    missing = job("missing", "exit 77")
    outcomes = scheduler().run([job("needs", needs=[missing]), job("after", after=[missing])])
    assert [outcome.verdict for outcome in outcomes] == expected


@pytest.mark.parametrize(("case", "ci", "lacking", "expected"), [
    ("<skipped/>", "true", [], Verdict.FAILED), ("<skipped/>", "", [], Verdict.PASSED), ("<skipped/>", "true", ["root"], Verdict.PASSED),
    ('<skipped type="pytest.xfail"/>', "true", [], Verdict.PASSED)])
def test_a_skipped_test_fails_its_job_in_ci_with_all_privileges(scheduler, monkeypatch, case, ci, lacking, expected):
    monkeypatch.setenv("CI", ci)
    assert verdicts(scheduler(lacking).run([job("tests", reporting(case))])) == {"tests": expected}


def test_the_summary_names_the_failed_tests(scheduler):
    outcomes = scheduler().run([job("tests", reporting('<error message="no&#10;database"/>') + "; false")])
    assert "FAILED: lane: tests\n  one: no database\n" in report.summary(outcomes)


def test_a_lacking_privilege_skips_what_needs_it_and_is_named(scheduler):
    privileged = job("privileged", "exit 1", privileges=["root"])
    outcomes = scheduler(lacking=["root"]).run([job("needs", needs=[privileged]), job("other", privileges=["namespaces"])])
    assert [(outcome.verdict, outcome.remark) for outcome in outcomes] == [
        (Verdict.SKIPPED, "needs root"), (Verdict.SKIPPED, "needs lane: privileged"), (Verdict.PASSED, "")]


def test_jobs_run_side_by_side_as_far_as_their_measured_use_leaves_room(scheduler, tmp_path):
    os.mkfifo(tmp_path / "pipe")
    pair = [job("writer", f"timeout 60 sh -c 'echo >{tmp_path}/pipe'", cores=None),
            job("reader", f"timeout 60 cat {tmp_path}/pipe", cores=None)]
    *both, third = scheduler(writer=(100, 150), reader=(100, 40), third=(10, 2)).run([*pair, job("third", cores=None)])
    assert {outcome.verdict for outcome in both} == {Verdict.PASSED}
    assert began(third) >= min(outcome.ended for outcome in both)


def test_the_longest_job_starts_first_and_a_build_counts_with_what_waits_for_it(scheduler):
    serial = Pool()
    build = job("build", pool=serial)
    jobs = [job("short", pool=serial), job("long", pool=serial), *(job(name, pool=serial, needs=[build]) for name in "ab")]
    outcomes = scheduler(short=(1, 1), long=(50, 1), build=(2, 1), a=(30, 1), b=(40, 1)).run(jobs)
    assert order_of(outcomes) == ["build", "long", "b", "a", "short"]


def test_no_lighter_job_takes_the_room_that_a_heavy_one_is_waiting_for(scheduler):
    jobs = [job("first"), job("heavy", cores=1.5), job("light", cores=0.5)]
    first, heavy, light = scheduler(first=(30, 1), heavy=(20, 1), light=(10, 1)).run(jobs)
    assert first.ended <= began(heavy) <= began(light)


def test_a_job_that_is_too_heavy_for_its_pool_runs_alone_and_first(scheduler):
    long, too_heavy = scheduler(long=(30, 1), heavy=(1, 1)).run([job("long"), job("heavy", cores=3)])
    assert too_heavy.ended <= began(long)


def test_a_background_job_has_the_lowest_priority(scheduler):
    usual, background = scheduler().run([job("usual", "nice"), job("background", "nice", Pool(background=True))])
    assert (int(usual.output), int(background.output)) == (os.nice(0), 19)


def test_a_job_that_hangs_fails_at_its_limit(scheduler):
    outcome, = scheduler().run([job("hangs", "sleep 20", limit="0.1s")])
    assert (outcome.verdict, outcome.remark) == (Verdict.FAILED, "interrupted after 0.1s")


def test_the_jobs_end_with_a_runner_that_is_killed(tmp_path):
    program = ("import pathlib; from testrun.jobs import *; from testrun.scheduler import *; here = pathlib.Path()\n"
               "job = Job('lane', 'long', ['sh', '-c', 'echo $$ >pid; exec sleep 100'], Pool())\n"
               "Scheduler(here, Times(here / 'none', here / 'none'), [], print).run([job])")
    with subprocess.Popen([sys.executable, "-c", program], cwd=tmp_path, env={**os.environ, "PYTHONPATH": f"{paths.ROOT}/tools"}) as runner:
        pid = wait_for("the job", lambda: processes.Pid((tmp_path / "pid").read_text()))
        runner.kill()
    processes.wait_gone([pid])


@pytest.mark.parametrize(("case", "expected"), [("", Verdict.NOT_RUN), ("<failure/>", Verdict.FAILED)])
def test_an_interrupted_job_counts_only_if_a_test_had_failed_and_nothing_starts_after_it(scheduler, tmp_path, case, expected):
    made, serial = scheduler(done=(3, 1), interrupted=(2, 1), later=(1, 1)), Pool()
    # A signal that arrives between two commands ends the shell only after the second one, so that must be short.
    script = f"{reporting(case)}; kill -USR1 {os.getpid()}; for _ in $(seq 200); do sleep 0.1; done; touch {tmp_path}/ran"
    former = signal.signal(signal.SIGUSR1, lambda *_: made.interrupt())
    try:
        outcomes = made.run([job("done", pool=serial), job("interrupted", script, serial), job("later", f"touch {tmp_path}/ran", serial)])
    finally:
        signal.signal(signal.SIGUSR1, former)
    assert verdicts(outcomes) == {"done": Verdict.PASSED, "interrupted": expected, "later": Verdict.NOT_RUN}
    assert not (tmp_path / "ran").exists()
