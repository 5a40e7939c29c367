"""Patroni from PyPI in a virtual environment, as a program to compare with and as `patronictl` for the tests."""
import os

from . import pypi

VERSION = "4.1.6"
PACKAGES = (f"patroni[etcd3]=={VERSION}", "psycopg2-binary")


def environment():
    """The bin directory of the virtual environment."""
    return os.path.join(pypi.environment("patroni", *PACKAGES), "bin")


def agent():
    return [os.path.join(environment(), "patroni")]


def patronictl():
    return [os.path.join(environment(), "patronictl")]
