"""tools/isolated works with and without namespaces, and tests are skipped only for a privilege that is lacking."""
import contextlib
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import uuid

import pytest

from herdtest import paths, privileges, processes
from herdtest.waiting import wait_for

pytestmark = pytest.mark.journey
ISOLATED = os.path.join(paths.ROOT, "tools/isolated")
TESTS = os.path.join(paths.ROOT, "tests")


def without(capability):
    return [] if "namespaces" in privileges.lacking() else ["setpriv", f"--bounding-set=-{capability}", "--inh-caps=-all"]


def run(*words, **environment):
    return subprocess.run(words, capture_output=True, text=True, check=False, timeout=60, env=os.environ | environment)


@pytest.fixture(params=[pytest.param("with namespaces", marks=pytest.mark.needs("namespaces")), "without namespaces"])
def isolated(request):
    """The words that run a script of the shell."""
    return [*(without("sys_admin") if request.param == "without namespaces" else []), ISOLATED, "sh", "-c"]


@contextlib.contextmanager
def job_with_a_daemon(isolated):
    """Gives the job, which waits for the end of its input, and a function that lists its processes."""
    mark = uuid.uuid4().hex
    script = "trap 'exit 7' INT; (setsid sleep 600 >/dev/null &); mktemp; cat"
    with subprocess.Popen([*isolated, script], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, start_new_session=True,
                          env=os.environ | {"JOB": mark}) as job:
        file = job.stdout.readline().strip()

        def leftovers():
            return processes.with_variable("JOB", mark) + [file] * os.path.exists(file)
        wait_for("its programs", lambda: {"sleep", "cat"} <= {processes.command_line(pid)[0] for pid in processes.descendants(job.pid)})
        yield job, leftovers


@pytest.mark.parametrize(("script", "code"), [("exit 3", 3), ("kill -KILL $$", 137), ("kill -PIPE $$", 141), ("kill -INT $$", 130)])
def test_the_exit_code_is_kept(isolated, script, code):
    assert run(*isolated, script).returncode == code


def test_orphans_are_reaped(isolated):
    assert run(*isolated, "orphan=$(true & echo $!); while [ -e /proc/$orphan ]; do sleep 0.01; done").returncode == 0


def test_no_process_and_no_temporary_file_outlives_the_command(isolated):
    with job_with_a_daemon(isolated) as (job, leftovers):
        job.stdin.close()
        assert (job.wait(30), leftovers()) == (0, [])


def test_the_command_decides_what_ctrl_c_means(isolated):
    with job_with_a_daemon(isolated) as (job, leftovers):
        os.killpg(job.pid, signal.SIGINT)
        assert (job.wait(30), leftovers()) == (7, [])


@pytest.mark.parametrize("kill", [os.kill, os.killpg])
def test_nothing_outlives_a_job_that_is_killed(isolated, kill):
    with job_with_a_daemon(isolated) as (job, leftovers):
        kill(job.pid, signal.SIGKILL)
        wait_for("the end of all that it has left", lambda: leftovers() == [], 30)


@pytest.mark.needs("namespaces")
def test_in_namespaces_the_command_has_loopback_alone():
    said = run(ISOLATED, "sh", "-c", "ip -brief link show up; echo $PPID").stdout
    assert [line.split()[0] for line in said.splitlines()] == ["lo", "1"]


@pytest.mark.parametrize("capability", ["sys_admin", "net_admin"])
def test_the_notice_tells_why_there_are_no_namespaces(capability):
    said = run(*without(capability), sys.executable, "-S", "-m", "herdtest.privileges", PYTHONPATH=TESTS).stdout
    assert "Namespaces cannot be made here (" in said and "--privileged" in said


@pytest.fixture
def pytest_on(tmp_path):
    """Runs a file with this text under the rules of tests/conftest.py. Gives the exit code and the counts."""
    def run_pytest(text, *before):
        file = pathlib.Path(tmp_path, "test_it.py")
        file.write_text(f"import pytest\nfrom herdtest import cluster, net\n{text}")
        done = run(*before, sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider", "-p", "conftest", file, PYTHONPATH=TESTS,
                   PGHERD_LONG="", PYTEST_ADDOPTS="")
        return done.returncode, done.stdout.splitlines()[-1].partition(" in ")[0]
    return run_pytest


@pytest.mark.needs("root")
def test_a_program_in_a_closed_folder_is_run_from_a_copy(pytest_on, tmp_path):
    tmp_path.chmod(0o700)
    program = shutil.copy(shutil.which("true"), tmp_path)
    text = ("import subprocess\nfrom herdtest import paths\n"
            "def test_it(): subprocess.run([paths.PGHERD], user='postgres', check=True)\n")
    assert pytest_on(text, "env", f"PGHERD={program}") == (0, "1 passed")


def test_what_needs_namespaces_is_skipped_without_them(pytest_on):
    text = ("@pytest.mark.needs('namespaces')\ndef test_marked(): assert False\n"
            "def test_network(): net.Net(['a'])\n"
            "def test_cable(): cluster.any_net(['a'])['a'].cut()\n"
            "def test_hosts(): cluster.any_net(['a'])\n")
    assert pytest_on(text, *without("sys_admin")) == (0, "1 passed, 3 skipped")


def test_a_file_of_long_forms_passes_and_skips_nothing(pytest_on):
    assert pytest_on("@pytest.mark.long\ndef test_it(): assert False") == (0, "1 deselected")
