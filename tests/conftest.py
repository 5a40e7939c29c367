import os
import sys

import pytest

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))

from herdtest import paths  # noqa: E402

if "POSTGRES_BIN" in os.environ:  # `pgherd up` takes the first PostgreSQL on the path
    os.environ["PATH"] = os.pathsep.join([paths.postgres_bin(), os.environ["PATH"]])


def pytest_configure(config):
    config.addinivalue_line("markers", "slow: takes more than a minute")
    config.addinivalue_line("filterwarnings", "error::pytest.PytestUnhandledThreadExceptionWarning")


@pytest.fixture(scope="session", autouse=True)
def program():
    if not os.path.exists(paths.PGHERD):
        pytest.exit(f"{paths.PGHERD} is missing: ./dev build", returncode=2)
    if os.geteuid() != 0:
        pytest.exit("these tests make network namespaces and need root", returncode=2)
    return paths.PGHERD
