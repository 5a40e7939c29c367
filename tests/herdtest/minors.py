"""Two minor versions of the newest PostgreSQL, for tests of the way from one to the other."""
import os

from . import conda, programs

EARLIER = "18.4"
LATER = programs.CONDA_POSTGRES["18"]


def postgres_bin(version):
    if version == LATER:
        return programs.postgres_bin(18)
    return os.path.join(conda.environment("postgres/earlier", f"postgresql={version}", public=True), "bin")


def fetch():
    postgres_bin(EARLIER)
