"""Packages from PyPI, in virtual environments in the cache."""
import os
import subprocess
import sys

from . import cache


def environment(name, *packages):
    """The folder of the environment `name`, made on first use."""
    def install(folder):
        print(f"fetching {', '.join(packages)} from PyPI", file=sys.stderr, flush=True)
        subprocess.run(["/usr/bin/python3", "-m", "venv", folder], check=True)
        subprocess.run([os.path.join(folder, "bin", "pip"), "install", "--quiet", *packages], check=True)
    return cache.folder(f"pypi/{name}", cache.digest(*packages), install, public=True)
