"""Where what takes long to make is kept: outside the checkout, so that every clone shares it.

A folder there is named by a hash of what it was made from. It is made in its place, since programs remember where they were
installed, and counts only once it is marked as complete."""
import contextlib
import fcntl
import hashlib
import os
import pathlib
import shutil
import subprocess

from . import privileges

ROOT = os.path.join(os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache"), "pgherd")
KUBE = os.path.join(ROOT, "kube")
# For programs that root runs as the user postgres, who cannot enter root's home.
PUBLIC = ROOT if privileges.is_open_to_server_user(ROOT) else "/var/cache/pgherd"
_COMPLETE = ".complete"


def digest(*parts):
    """A short name for what `parts` (texts or bytes) say."""
    whole = hashlib.sha256()
    for part in parts:
        data = part.encode() if isinstance(part, str) else part
        whole.update(b"%d " % len(data) + data)
    return whole.hexdigest()[:16]


@contextlib.contextmanager
def _locked(place):
    """One process at a time makes a thing; the others wait and find it."""
    os.makedirs(place, exist_ok=True)
    with open(f"{place}.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield


def folder(kind, key, make, keep=2, public=False):
    """The folder `kind`/`key`, made by make(path) when it is missing. Of each kind the `keep` youngest stay.

    Every user can read a `public` one, and run its programs."""
    place = os.path.join(PUBLIC if public else ROOT, kind)
    path = os.path.join(place, key)
    complete = pathlib.Path(path, _COMPLETE)
    if not complete.exists():
        with _locked(place):
            if not complete.exists():
                shutil.rmtree(path, ignore_errors=True)
                os.makedirs(path)
                make(path)
                if public:
                    _open_to_all(path)
                complete.touch()
                _forget_old(place, keep)
    return path


def _open_to_all(path):
    above = [parent for parent in pathlib.Path(path).parents if parent.is_relative_to(PUBLIC)]
    subprocess.run(["chmod", "a+rx", *above], check=True)
    subprocess.run(["chmod", "-R", "a+rX", path], check=True)


def _forget_old(place, keep):
    def age(name):
        return os.stat(os.path.join(place, name)).st_mtime
    for name in sorted(os.listdir(place), key=age, reverse=True)[keep:]:
        shutil.rmtree(os.path.join(place, name), ignore_errors=True)
