import contextlib
import itertools
import os
import shutil
import sys
import tempfile

import pytest

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))

from herdtest import backed_up, booted, imports, paths, privileges, programs, soaks  # noqa: E402
from herdtest.cluster import Cluster  # noqa: E402
from herdtest.local import LocalHerd  # noqa: E402

if "POSTGRES_BIN" in os.environ:  # for psql, and for agents whose configuration names no bin_dir
    os.environ["PATH"] = os.pathsep.join([paths.postgres_bin(), os.environ["PATH"]])

OTHER_FORM = "short" if soaks.LONG else "long"  # the marker of the tests that belong to another suite
WHY_NONE_RUNS = pytest.StashKey()


def open_the_program_to_the_server_user(config):
    """`up` runs the members as that user."""
    if os.path.exists(paths.PGHERD) and not privileges.is_open_to_server_user(paths.PGHERD):
        folder = tempfile.TemporaryDirectory(prefix="pgherd-")
        config.add_cleanup(folder.cleanup)
        paths.PGHERD = os.environ["PGHERD"] = shutil.copy(paths.PGHERD, folder.name)
        for path in (folder.name, paths.PGHERD):
            os.chmod(path, 0o755)


def pytest_configure(config):
    open_the_program_to_the_server_user(config)
    config.addinivalue_line("markers", "journey: part of ./dev test, or in tests/kube of the lane pods; see docs/internals/testing.md")
    config.addinivalue_line("markers", "long: runs only with PGHERD_LONG=1")
    config.addinivalue_line("markers", "short: runs only without PGHERD_LONG=1, because a long form replaces it")
    config.addinivalue_line("markers", "given(VARIABLE): runs only if the variable is set, because it names what no package has")
    config.addinivalue_line("markers", "needs(PRIVILEGE): is skipped without it; see tests/herdtest/privileges.py")
    config.addinivalue_line("markers", "programs(NAME=VERSIONS, ...): runs once with each of these versions, as in pgbouncer=programs.ENDS")
    config.addinivalue_line("filterwarnings", "error::pytest.PytestUnhandledThreadExceptionWarning")


def reason_to_deselect(item):
    """Why a test does not belong to this run, or None. It is deselected and not skipped, because CI counts a skip as a failure."""
    if item.get_closest_marker(OTHER_FORM):
        return f"The {OTHER_FORM} forms run only {'without' if soaks.LONG else 'with'} PGHERD_LONG=1."
    if (given := item.get_closest_marker("given")) and not os.environ.get(given.args[0]):
        return f"These tests run only if ${given.args[0]} is set."
    return None


def pytest_collection_modifyitems(config, items):
    reasons = {item: reason for item in items if (reason := reason_to_deselect(item))}
    config.hook.pytest_deselected(items=list(reasons))
    items[:] = [item for item in items if item not in reasons]
    config.stash[WHY_NONE_RUNS] = [] if items else sorted(set(reasons.values()))
    for item in items:
        for marker in list(item.iter_markers("needs")):
            if reason := privileges.reason_to_skip(*marker.args):
                item.add_marker(pytest.mark.skip(reason))


def pytest_report_collectionfinish(config):
    return config.stash.get(WHY_NONE_RUNS, [])


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport():
    report = (yield).get_result()
    if report.failed:
        report.sections += [(f"logs of {herd.directory}", herd.story()) for herd in (*LocalHerd.in_use, *Cluster.in_use)]
        report.sections += [("journals", site.story()) for site in booted.Site.in_use]


def pytest_sessionfinish(session):
    if session.exitstatus == pytest.ExitCode.NO_TESTS_COLLECTED and session.config.stash.get(WHY_NONE_RUNS, []):
        session.exitstatus = pytest.ExitCode.OK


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


@pytest.fixture(scope="module")
def import_source():
    with contextlib.closing(imports.Source(paths.postgres_bin())) as source:
        yield source


@pytest.fixture(scope="module")
def import_target():
    with backed_up.cluster() as herd:
        yield herd


@pytest.fixture
def both_sides(import_source, import_target):
    """A source with a small database, and a cluster that has not imported it."""
    import_source.create(*imports.SMALL)
    yield import_source, import_target
    imports.reset(import_source, import_target)
