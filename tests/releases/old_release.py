"""The program of a release, built once from the history of git into the cache. PGHERD_RELEASE=PATH names a finished one instead.

Run as a script, this builds those that the tests need."""
import os
import shutil
import subprocess
import tempfile

from herdtest import cache, paths
from stored import releases


def compile_release(commit, into):
    git = ["git", "-c", f"safe.directory={os.path.realpath(paths.ROOT)}", "-C", paths.ROOT]
    sources = subprocess.run([*git, "archive", commit], capture_output=True, check=False)
    if sources.returncode:
        raise RuntimeError(f"cannot take the release {commit} from git: {sources.stderr.decode().strip()}\n"
                           "Fetch the whole history, or name the release's program in PGHERD_RELEASE.")
    with tempfile.TemporaryDirectory(dir=into) as tree:
        subprocess.run(["tar", "--extract", "--no-same-owner"], input=sources.stdout, cwd=tree, check=True)
        # A later compiler may warn of more than the release's did.
        subprocess.run(["cmake", "--preset", "release", "-DPGHERD_WERROR=OFF"], cwd=tree, check=True)
        jobs = os.environ.get("DEV_JOBS", str(len(os.sched_getaffinity(0))))
        subprocess.run(["ninja", "-C", "build/release", "-j", jobs, "pgherd"], cwd=tree, check=True)
        shutil.copy(os.path.join(tree, "build", "release", "pgherd"), into)


def program(release):
    if "PGHERD_RELEASE" in os.environ:
        return os.path.abspath(os.environ["PGHERD_RELEASE"])
    commit = release.commit
    return os.path.join(cache.folder("releases", commit, lambda folder: compile_release(commit, folder), public=True), "pgherd")


if __name__ == "__main__":
    print(program(releases()[0]), program(releases()[-1]))
