"""pyflakes on all Python, ruff on what is new, and mypy on what is new and no test. pyproject.toml has their settings."""
import os
import subprocess
import sys
from collections.abc import Sequence

from herdtest import pypi

from . import files

LINTERS = ("ruff==0.17.8", "mypy==2.5.0")


def check(everything: Sequence[str], new: Sequence[str]) -> bool:
    programs = os.path.join(pypi.environment("linters", *LINTERS), "bin")
    commands = [(["/usr/bin/python3", "-m", "pyflakes"], [path for path in everything if path not in new]),
                ([os.path.join(programs, "ruff"), "check", "--quiet"], new),
                ([os.path.join(programs, "mypy"), "--no-error-summary"], [path for path in new if not path.startswith("tests/")])]
    codes = [subprocess.run([*command, *paths], check=False).returncode for command, paths in commands if paths]
    return not any(codes)


if __name__ == "__main__":
    sys.exit(0 if check([*filter(files.is_python, files.all_files())], [*filter(files.is_python, files.new_files())]) else 1)
