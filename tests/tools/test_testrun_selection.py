"""Which jobs `./dev test` chooses in this checkout."""
import contextlib
import dataclasses
import os
import pathlib
import subprocess
import sys

import pytest

from herdtest import paths
from testrun import lanes, selection, snapshot, sources
from testrun.jobs import with_all_they_need
from testrun.times import Times

pytestmark = pytest.mark.journey
TIMES = Times(pathlib.Path(paths.ROOT, "tests/times.tsv"), pathlib.Path("/nonexistent"))


@pytest.fixture(scope="module")
def by_lane():
    with contextlib.chdir(paths.ROOT):
        yield lanes.of_working_directory()


@pytest.fixture
def full(by_lane):
    return selection.named("full", by_lane)


def titles(jobs):
    return [job.title for job in jobs]


def test_the_suite_full_runs_every_file_of_tests_once(full):
    assert sorted(job.file for job in full if job.file) == sorted(map(str, pathlib.Path("tests").rglob("test_*.py")))


def test_no_two_jobs_share_a_name(by_lane):
    names = [job.file_name for job in with_all_they_need(job for jobs in by_lane.values() for job in jobs)]
    assert len(names) == len(set(names))


def test_every_file_of_tests_is_in_an_area_and_every_pattern_matches(full):
    tests, files = [job.file.removeprefix("tests/") for job in full if job.file], snapshot.files_of(pathlib.Path())
    areas = sources.areas().values()
    assert set(tests) == set(sources.matching(tests, [pattern for area in areas for pattern in area["tests"]]))
    assert not [pattern for area in areas for pattern in area["tests"] if not sources.matching(tests, [pattern])]
    assert not [pattern for area in areas for pattern in area["sources"] if not sources.matching(files, [pattern])]


def test_the_renewal_of_certificates_has_two_cores_to_itself_in_every_lane(by_lane):
    jobs = [job for jobs in by_lane.values() for job in jobs if job.file == "tests/real/test_tls.py"]
    assert {job.lane for job in jobs} >= {"tours", "real"}
    assert {TIMES.cores(job) for job in jobs} == {2}


def test_a_file_waits_for_the_downloads_of_the_helpers_that_it_imports(by_lane):
    def downloads(word):
        return {job.name for job in with_all_they_need(selection.named(word, by_lane)) if job.lane == "fetch"}
    assert downloads("test_machine_faults.py") - downloads("test_faults.py") == {"machines"}
    assert {"images", "kube"} <= downloads("soak:test_image_versions.py")
    assert "images" not in downloads("test_image_versions.py")


@pytest.mark.parametrize(("word", "expected"), [
    ("test_tls.py", ["real: real/test_tls.py"]), ("./tests/real/test_tls.py", ["real: real/test_tls.py"]),
    ("soak:test_tls.py", ["soak: real/test_tls.py"]), ("faults", ["faults: real/test_random_faults.py"]),
    ("tests/package/", [f"package: package/test_{name}.py" for name in ("arm64", "contents", "fresh_debian")])])
def test_a_name_selects_a_lane_a_file_or_a_folder(by_lane, word, expected):
    assert titles(selection.named(word, by_lane)) == expected


@pytest.mark.parametrize("word", ["tls.py", "reall", "sook:test_tls.py", "unit:test_tls.py", "", "soak:"])
def test_an_unknown_name_is_refused(by_lane, word):
    with pytest.raises(ValueError, match="there is no|has no"):
        selection.named(word, by_lane)


def test_journeys_do_not_run_again_beside_their_whole_file(by_lane):
    jobs = [job for word in ("tours:test_tls.py", "test_tls.py", "test_tls.py", "tours:test_pooler.py", "soak:test_pooler_stops.py")
            for job in selection.named(word, by_lane)]
    assert titles(selection.without_repeats(jobs)) == ["real: real/test_tls.py", "tours: real/test_pooler.py",
                                                       "soak: real/test_pooler_stops.py"]


@pytest.mark.parametrize(("changed", "among", "not_among"), [
    ("src/gateway/session/session.cc", {"real: real/test_gateway.py", "unit: tests", "lint: clang-tidy"}, {"real: real/test_backup.py"}),
    ("tests/herdtest/wan.py", {"real: real/test_sites_faults.py"}, {"real: real/test_faults.py", "unit: tests"}),
    ("docs/tutorial.md", {"real: docs/test_tutorial.py"}, {"real: real/test_faults.py"}),
    ("src/lib/base/error.h", {"real: real/test_faults.py", "kube: kube/test_operator.py", "sim: mutations"}, set()),
    ("ARCHITECTURE.md", set(), {"real: real/test_faults.py"})])
def test_a_change_touches_the_jobs_that_cover_it(full, changed, among, not_among):
    touched = set(titles(selection.touched(full, [changed], TIMES)))
    assert among <= touched
    assert not not_among & touched


def test_a_limited_time_goes_to_a_changed_file_of_tests_first(full):
    touched = selection.touched(full, ["src/lib/base/error.h", "tests/real/test_faults.py"], TIMES)
    chosen = selection.affordable(touched, 900, 2, TIMES, with_all_they_need([lanes.PACKAGE]))
    assert [job.title for job in chosen[:2]] == ["real: tools/test_testrun_selection.py", "real: real/test_faults.py"]
    assert 1500 < sum(map(TIMES.cost, set(with_all_they_need(chosen)) - {lanes.BUILD, lanes.PACKAGE})) <= 1800


def test_each_job_is_in_one_shard_and_the_shards_cost_about_the_same(full):
    shards = [selection.shard(full, number, 4, TIMES) for number in (1, 2, 3, 4)]
    assert sorted(titles(job for shard in shards for job in shard)) == sorted(titles(full))
    costs = [sum(map(TIMES.cost, shard)) for shard in shards]
    assert max(costs) < 1.1 * min(costs)


def test_the_shards_do_not_depend_on_the_cores_of_the_machine(full):
    def first_shard(cores):
        return titles(selection.shard([dataclasses.replace(full[0], cores=cores), *full[1:]], 1, 4, TIMES))
    assert first_shard(1) == first_shard(64)


def test_shards_of_a_limited_time_are_refused():
    done = subprocess.run([sys.executable, "-m", "testrun", "--list", "--changed", "--within=5", "--shard=1/2"], cwd=paths.ROOT, text=True,
                          capture_output=True, check=False, env={**os.environ, "PYTHONPATH": "tools:tests"})
    assert "cannot be combined" in done.stderr
