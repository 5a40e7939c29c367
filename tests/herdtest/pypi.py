"""Packages from PyPI, in virtual environments in the cache."""
import os
import subprocess
import sys

from . import cache


def environment(name, *packages, python=None):
    """The folder of the environment `name`, made on first use. It is for this Python, unless `python` names another."""
    python = os.path.realpath(python or sys.executable)

    def install(folder):
        print(f"fetching {', '.join(packages)} from PyPI", file=sys.stderr, flush=True)
        subprocess.run([python, "-m", "venv", folder], check=True)
        subprocess.run([os.path.join(folder, "bin", "pip"), "install", "--quiet", *packages], check=True)
    return cache.folder(f"pypi/{name}", cache.digest(python, *packages), install, public=True)
