"""pyflakes on all Python, ruff on what is new, and mypy on what is new and no test. pyproject.toml has their settings."""
import subprocess
import sys
from collections.abc import Sequence

from . import files


def check(everything: Sequence[str], new: Sequence[str]) -> bool:
    commands = [(["pyflakes"], [path for path in everything if path not in new]),
                (["ruff", "check", "--quiet"], new),
                (["mypy", "--no-error-summary"], [path for path in new if not path.startswith("tests/")])]
    codes = [subprocess.run([sys.executable, "-m", *command, *paths], check=False).returncode for command, paths in commands if paths]
    return not any(codes)


if __name__ == "__main__":
    sys.exit(0 if check([*filter(files.is_python, files.all_files())], [*filter(files.is_python, files.new_files())]) else 1)
