import os
import pathlib
import subprocess
import sys

import pytest

from herdtest import paths

sys.path.append(os.path.join(paths.ROOT, "tools"))


@pytest.fixture
def checkout(tmp_path, monkeypatch):
    """An empty repository as the working directory. Gives a function that writes a file into it."""
    monkeypatch.chdir(tmp_path)
    subprocess.run(["git", "init", "--quiet"], check=True)

    def write(name, text):
        path = pathlib.Path(name)
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        return name
    return write
