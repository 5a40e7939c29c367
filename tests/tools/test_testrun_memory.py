"""`./dev test` tests a snapshot, and remembers each verdict for as long as the job's inputs stay the same."""
import dataclasses
import os
import pathlib
import shutil
import subprocess

import pytest

from testrun import selection, snapshot
from testrun.jobs import Job, Outcome, Pool, Verdict
from testrun.sources import Sources
from testrun.times import Times
from testrun.verdicts import Verdicts

pytestmark = pytest.mark.journey
JOB = Job("real", "a", ["true"], Pool(), covers=["tests/real/test_a.py", "docs/a.md"])
HERE, COPY = pathlib.Path(), pathlib.Path("build/snapshot")


@pytest.fixture
def write(checkout):
    for name in ("src/main.cc", "tests/real/test_a.py", "tests/real/test_b.py", "docs/a.md", "docs/b.md"):
        checkout(name, "first")
    checkout(".gitignore", "/build/\n__pycache__/\n")
    commit()
    return checkout


def commit():
    subprocess.run("git add --all && git -c user.name=t -c user.email=t@localhost commit --quiet -m change", shell=True, check=True)


def verdicts(lacking=()):
    """As a new run sees them."""
    return Verdicts(pathlib.Path("build/results").absolute(), Sources(snapshot.files_of(HERE)), lacking)


def ended(verdict):
    return Outcome(JOB, verdict, seconds=12, cpu_seconds=3, ended=1, output="what it printed", tests={"passed": 2})


@pytest.mark.parametrize(("changed", "kept"), [
    ("src/main.cc", False), ("a/folder/that/nobody/knows", False), ("tests/real/test_a.py", False), ("docs/a.md", False),
    ("tests/real/test_b.py", True), ("docs/b.md", True), ("build/output", True)])
def test_a_verdict_lasts_until_an_input_changes(write, changed, kept):
    verdicts().keep(ended(Verdict.PASSED))
    write(changed, "second")
    assert bool(verdicts().recall(JOB)) == kept


def test_a_kept_verdict_has_its_times_and_counts_and_survives_a_commit(write):
    write("src/main.cc", "second")
    verdicts().keep(ended(Verdict.PASSED))
    commit()
    kept = verdicts().recall(JOB)
    assert (kept.verdict, kept.seconds, kept.cpu_seconds, kept.tests) == (Verdict.PASSED, 12, 3, {"passed": 2})


@pytest.mark.parametrize("variable", ["PGHERD_SEEDS", "SEED", "GTEST_REPEAT", "ASAN_OPTIONS", "FUZZ_BUILD"])
def test_a_verdict_does_not_count_for_other_privileges_or_settings(write, monkeypatch, variable):
    verdicts(lacking=["root"]).keep(ended(Verdict.PASSED))
    assert not verdicts().recall(JOB)
    monkeypatch.setenv(variable, "another value")
    assert not verdicts(lacking=["root"]).recall(JOB)


def test_a_verdict_does_not_count_for_another_build_or_limit(write):
    def job(preset="asan", limit="1h"):
        return dataclasses.replace(JOB, needs=[Job("build", "it", ["build", preset], Pool())], limit=limit)
    verdicts().keep(Outcome(job(), Verdict.PASSED))
    assert [bool(verdicts().recall(other)) for other in (job(), job(preset="tsan"), job(limit="2h"))] == [True, False, False]


def test_a_failure_stays_with_its_output_until_the_code_has_changed(write):
    verdicts().keep(ended(Verdict.FAILED))
    again = verdicts().keep(ended(Verdict.PASSED))
    assert (again.verdict, verdicts().recall(JOB).verdict) == (Verdict.FAILED, Verdict.FAILED)
    assert pathlib.Path(again.remark.split()[-1]).read_text() == "what it printed"
    write("src/main.cc", "mended")
    assert verdicts().keep(ended(Verdict.PASSED)).verdict is Verdict.PASSED


@pytest.mark.parametrize("verdict", [Verdict.SKIPPED, Verdict.NOT_RUN])
def test_a_failure_stays_if_the_job_cannot_run_again(write, verdict):
    verdicts().keep(ended(Verdict.FAILED))
    assert verdicts().keep(Outcome(JOB, verdict)).verdict is Verdict.FAILED


def test_a_failed_download_is_not_remembered(write):
    download = Job("fetch", "s3", ["true"], Pool())
    verdicts().keep(Outcome(download, Verdict.FAILED))
    assert verdicts().keep(Outcome(download, Verdict.PASSED)).verdict is Verdict.PASSED


def test_own_times_change_the_order_but_not_the_weights(tmp_path):
    (tmp_path / "shared").write_text("job\tseconds\tCPU seconds\nreal: a\t100\t50\n")
    Times(tmp_path / "shared", tmp_path / "own").keep(ended(Verdict.PASSED))
    times = Times(tmp_path / "shared", tmp_path / "own")
    assert (times.last_seconds(JOB), times.cores(JOB)) == (12, 0.5)


def status(within):
    return snapshot.git("rev-parse", "HEAD", within=within), snapshot.git("status", "--porcelain", within=within)


def test_the_snapshot_has_the_commit_and_the_uncommitted_changes_and_no_later_ones(write):
    checkout = HERE.absolute()
    subprocess.run(["git", "mv", "docs/a.md", "docs/moved.md"], check=True)
    os.chmod(write("new script", "new"), 0o755)
    os.symlink("nowhere", "link")
    os.unlink("tests/real/test_b.py")
    expected = status(checkout)
    with snapshot.taken(checkout, checkout / COPY):
        (checkout / "src/main.cc").write_text("edited during the run")
        assert pathlib.Path("src/main.cc").read_text() == "first"
        assert os.access("new script", os.X_OK)
        assert os.readlink("link") == "nowhere"
        assert status(HERE) == expected


def test_the_next_snapshot_rewrites_only_what_differs_and_keeps_its_build(write):
    checkout = HERE.absolute()
    with snapshot.taken(checkout, checkout / COPY):
        write("build/program", "built")
        write("tests/__pycache__/ignored", "")
        os.utime("src/main.cc", (0, 0))
    write("docs/a.md", "other")
    os.unlink("docs/b.md")
    subprocess.run(["git", "mv", "tests", "checks"], check=True)
    write("tests", "a file where a folder was")
    with snapshot.taken(checkout, checkout / COPY):
        assert snapshot.files_of(HERE) == snapshot.files_of(checkout)
        assert (os.path.getmtime("src/main.cc"), pathlib.Path("docs/a.md").read_text()) == (0, "other")
        assert os.path.exists("build/program")


def test_a_second_run_is_refused_while_the_snapshot_is_in_use(write):
    checkout = HERE.absolute()
    with snapshot.taken(checkout, checkout / COPY), pytest.raises(SystemExit, match="another ./dev test"):
        snapshot.taken(checkout, checkout / COPY).__enter__()


def take():
    """Returns the names in the snapshot."""
    with snapshot.taken(HERE.absolute(), COPY.absolute()):
        assert status(HERE) == status(HERE.absolute().parents[1])
    return snapshot.files_of(COPY)


def test_the_snapshot_deletes_nothing_through_a_link_that_was_a_folder(write, tmp_path_factory):
    names = [write(f"docs/{number}.md", "precious") for number in range(50)]
    commit()
    take()
    elsewhere = tmp_path_factory.mktemp("elsewhere")
    os.symlink(shutil.move("docs", elsewhere), "docs")
    take()
    commit()
    take()
    assert all((elsewhere / name).exists() for name in names)


def test_the_snapshot_has_its_own_build_folder_if_that_of_the_checkout_is_a_link(write, tmp_path_factory):
    os.symlink(tmp_path_factory.mktemp("disk"), "build")
    with snapshot.taken(HERE.absolute(), COPY.absolute()):
        assert not os.path.lexists("build")
    assert selection.changed_files("HEAD", HERE) == []


@pytest.mark.parametrize("damaged", ["HEAD", "index"])
def test_a_deleted_file_leaves_a_snapshot_that_was_only_half_written(write, damaged):
    take()
    write(COPY / ".git" / damaged, "")
    os.unlink("docs/b.md")
    assert take() == snapshot.files_of(HERE)


def test_a_split_index_is_copied_whole(write):
    snapshot.git("update-index", "--split-index")
    assert take() == snapshot.files_of(HERE)
