"""A small cluster with a repository outside of its directory, and new clusters that are made from such a repository."""
import contextlib
import os
import pathlib
import tempfile

from . import privileges
from .local import LocalHerd


@contextlib.contextmanager
def cluster(**document):
    with contextlib.closing(LocalHerd()) as herd:
        yield herd.begin(**document)


@contextlib.contextmanager
def folder():
    """For repositories and tablespaces, which outlive a cluster."""
    with tempfile.TemporaryDirectory(prefix="pgherd-") as path:
        os.chmod(path, 0o755)
        privileges.give_to_server_user(path)
        yield pathlib.Path(path)


def into(path, **more):
    """The section `backup` for one directory."""
    return {"repositories": {"far": {"path": str(path)}}, **more}


def heir(repository, to, **document):
    """A new cluster from nothing but the repository, which is a directory or a section."""
    place = repository if isinstance(repository, dict) else {"path": str(repository)}
    return cluster(name="heir", backup={"origin": {"to": to, "cluster": "shop", "repository": place}}, **document)
