"""The `ops` library from PyPI (Juju's client of Pebble) in a virtual environment, importable after `use()`."""
import glob
import os
import sys

from . import pypi

VERSION = "3.11.0"


def environment():
    return pypi.environment("ops", f"ops=={VERSION}")


def use():
    for directory in glob.glob(os.path.join(environment(), "lib", "python3*", "site-packages")):
        if directory not in sys.path:
            sys.path.append(directory)
