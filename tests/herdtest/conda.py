"""Programs from conda-forge, which micromamba installs into the cache."""
import os
import shutil
import subprocess
import sys
import unittest

from . import cache


class NoMicromambaError(RuntimeError):
    """What is needed is not in the cache, and micromamba is missing."""


class _SkippingError(NoMicromambaError, unittest.SkipTest):
    """The same, but pytest counts the test as skipped."""


def environment(kind, *packages, public=False):
    """The folder in which these packages, each NAME=VERSION, are installed. `kind` and `public` are those of cache.folder."""
    return cache.folder(kind, cache.digest(*packages), lambda folder: _install(folder, packages), public=public)


def _install(folder, packages):
    micromamba = shutil.which("micromamba")
    if not micromamba:
        error = NoMicromambaError if os.environ.get("CI") == "true" else _SkippingError
        raise error(f"cannot fetch {', '.join(packages)}: there is no micromamba on the PATH. It is a single program: take bin/micromamba "
                    "from conda-forge's package micromamba, or follow the chapter \"Micromamba Installation\" of Mamba's manual")
    print(f"fetching {', '.join(packages)} from conda-forge", file=sys.stderr, flush=True)
    done = subprocess.run([micromamba, "create", "--quiet", "--yes", "--prefix", folder, "--override-channels", "--channel", "conda-forge",
                           *packages], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    if done.returncode:
        raise RuntimeError(f"cannot fetch {', '.join(packages)} from conda-forge:\n{done.stdout[-2000:]}")
