"""The runner of `./dev test` hides no failure."""
import os
import subprocess

import pytest

from herdtest import paths
from testrun import report
from testrun.jobs import Job, Scheduler, Verdict


def job(name, script, **more):
    return Job("lane", name, ["sh", "-c", script], "pool", **more)


def run(folder, jobs, room=2):
    return Scheduler({"pool": room}, folder, lambda outcome: None).run(jobs)


def verdicts(outcomes):
    return {outcome.job.name: outcome.verdict for outcome in outcomes}


def test_a_failure_stops_only_what_needs_it_and_is_counted(tmp_path):
    broken = job("broken", "exit 1")
    outcomes = run(tmp_path, [job("dependent", "true", needs=[broken]), job("killed", "kill -9 $$"), job("other", "true")])
    assert verdicts(outcomes) == {"broken": Verdict.FAILED, "dependent": Verdict.NOT_RUN, "killed": Verdict.FAILED, "other": Verdict.PASSED}
    assert report.summary(outcomes, tmp_path).endswith("\n0 passed, 2 failed, 1 skipped")


@pytest.mark.parametrize(("ci", "expected"), [("", [Verdict.SKIPPED, Verdict.SKIPPED, Verdict.PASSED]),
                                              ("true", [Verdict.FAILED, Verdict.NOT_RUN, Verdict.NOT_RUN])])
def test_a_missing_program_skips_what_needs_it_except_in_ci(tmp_path, monkeypatch, ci, expected):
    monkeypatch.setenv("CI", ci)
    missing = job("missing", "exit 77")
    outcomes = run(tmp_path, [job("needs", "true", needs=[missing]), job("after", "true", after=[missing])])
    assert [outcome.verdict for outcome in outcomes] == expected


def test_jobs_run_side_by_side_as_far_as_their_pool_has_room(tmp_path):
    os.mkfifo(tmp_path / "pipe")
    pair = [job("writer", f"timeout 60 sh -c 'echo >{tmp_path}/pipe'"), job("reader", f"timeout 60 cat {tmp_path}/pipe")]
    *both, third = run(tmp_path, [*pair, job("third", "true")])
    assert {outcome.verdict for outcome in both} == {Verdict.PASSED}
    assert third.began >= min(outcome.ended for outcome in both)


def test_an_isolated_command_has_loopback_alone_and_keeps_its_exit_code():
    done = subprocess.run([os.path.join(paths.ROOT, "tools/isolated"), "sh", "-c", "ip -brief link show up; echo $PPID; exit 3"],
                          capture_output=True, text=True, check=False)
    assert ([line.split()[0] for line in done.stdout.splitlines()], done.returncode) == (["lo", "1"], 3)
