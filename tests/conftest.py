import itertools
import os
import sys

import pytest

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))

from herdtest import backed_up, paths, programs, soaks  # noqa: E402

if "POSTGRES_BIN" in os.environ:  # for psql, and for agents whose configuration names no bin_dir
    os.environ["PATH"] = os.pathsep.join([paths.postgres_bin(), os.environ["PATH"]])


def pytest_configure(config):
    config.addinivalue_line("markers", "journey: part of ./dev test, or in tests/kube of the lane pods; see docs/internals/testing.md")
    config.addinivalue_line("markers", "long: runs only with PGHERD_LONG=1")
    config.addinivalue_line("markers", "programs(NAME=VERSIONS, ...): runs once with each of these versions, as in pgbouncer=programs.ENDS")
    config.addinivalue_line("filterwarnings", "error::pytest.PytestUnhandledThreadExceptionWarning")


def pytest_runtest_setup(item):
    if item.get_closest_marker("long") and not soaks.LONG:
        pytest.skip("a long form, which PGHERD_LONG=1 runs")


def pytest_generate_tests(metafunc):
    if marker := metafunc.definition.get_closest_marker("programs"):
        each = [[wanted] if isinstance(wanted, str | int) else wanted for wanted in marker.kwargs.values()]
        choices = [dict(zip(marker.kwargs, versions, strict=True)) for versions in itertools.product(*each)]
        metafunc.parametrize("chosen_programs", choices, indirect=True,
                             ids=lambda choice: ",".join(f"{name}={wanted}" for name, wanted in choice.items()))


@pytest.fixture(scope="session", autouse=True)
def program():
    if not os.path.exists(paths.PGHERD):
        pytest.exit(f"{paths.PGHERD} is missing: ./dev build", returncode=2)
    if os.geteuid() != 0:
        pytest.exit("these tests make network namespaces and need root", returncode=2)
    with programs.using(**programs.parse(os.environ.get("PGHERD_PROGRAMS", ""))):
        yield paths.PGHERD


@pytest.fixture(autouse=True)
def chosen_programs(request):
    """What the marker `programs` has chosen for this test. It holds for the test's own fixtures, but not for those of its module."""
    choice = getattr(request, "param", {})
    if choice.get("pgbackrest") == "oldest":  # it does not know the newest PostgreSQL
        choice = {"postgres": "oldest", **choice}
    with programs.using(**choice):
        yield choice


@pytest.fixture
def repository():
    """A directory for backups."""
    with backed_up.folder() as folder:
        yield folder
