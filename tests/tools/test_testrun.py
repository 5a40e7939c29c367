"""The runner of `./dev test` hides no failure."""
import os
import pathlib
import subprocess

import pytest

from herdtest import paths
from testrun import lanes, report
from testrun.jobs import Job, Pool, Scheduler, Verdict, with_all_they_need

pytestmark = pytest.mark.journey
POOL = Pool(2)


def job(name, script, pool=POOL, **more):
    return Job("lane", name, ["sh", "-c", script], pool, **more)


def run(folder, jobs):
    return Scheduler(folder, lambda outcome: None).run(jobs)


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


def test_a_heavy_job_waits_for_room_and_one_that_is_too_heavy_runs_alone(tmp_path):
    light, heavy, too_heavy = run(tmp_path, [job(str(weight), "true", weight=weight) for weight in (0.5, 2, 3)])
    assert light.ended <= heavy.began <= heavy.ended <= too_heavy.began


def test_a_job_of_an_exclusive_pool_waits_for_the_others_and_runs_beside_none(tmp_path):
    exclusive = Pool(2, exclusive=True)
    short = job("short", "true", exclusive)
    jobs = [short, job("long", "sleep 0.2", exclusive), job("before", "true"), job("after", "true", needs=[short])]
    short, long, before, after = run(tmp_path, jobs)
    assert before.ended <= min(short.began, long.began)
    assert long.ended <= after.began


def jobs_of(size):
    return with_all_they_need([job for name in lanes.SIZES[size] for job in lanes.LANES[name].jobs])


def test_the_full_size_runs_every_file_of_tests_once():
    named = [word for job in jobs_of("full") for word in job.command if word.endswith(".py")]
    files = [str(path.relative_to(paths.ROOT)) for path in pathlib.Path(paths.ROOT, "tests").rglob("test_*.py")]
    assert sorted(named) == sorted(files)


def test_the_renewal_of_certificates_has_two_cores_to_itself_in_every_lane():
    jobs = [job for lane in lanes.LANES.values() for job in lane.jobs if "tests/real/test_tls.py" in job.command]
    assert {job.lane for job in jobs} >= {"tours", "real"}
    assert {job.weight for job in jobs} == {2}


def test_an_isolated_command_has_loopback_alone_and_keeps_its_exit_code():
    done = subprocess.run([os.path.join(paths.ROOT, "tools/isolated"), "sh", "-c", "ip -brief link show up; echo $PPID; exit 3"],
                          capture_output=True, text=True, check=False)
    assert ([line.split()[0] for line in done.stdout.splitlines()], done.returncode) == (["lo", "1"], 3)
