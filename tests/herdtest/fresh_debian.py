"""A fresh Debian 12 that knows nothing of the checkout, as a root directory with namespaces of its own.

It has apt, and in /usr/local the GCC and CMake that the guide asks for. The system's libstdc++ is still that of Debian 12. The packages
that tests install are already in apt's cache, so they need no network."""
import contextlib
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import tempfile
from collections.abc import Iterator

from . import cache, conda, paths, privileges

GUIDE = pathlib.Path(paths.ROOT, "docs/install/packages.md")
OTHER_PACKAGES = ("fish", "zsh", "patroni", "pebble", "systemd")
TOOLCHAIN = ("gxx_impl_linux-64=16", "cmake=4.4")
_ENVIRONMENT = ("env", "-i", "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "LANG=C.UTF-8",
                "DEBIAN_FRONTEND=noninteractive")
# This shell stays as process 1, which reaps orphans. Everything ends when its input does.
_START = """
set -e
ip link set lo up
mkdir changes work root
mount -t overlay overlay -o "lowerdir=$1,upperdir=changes,workdir=work" root
mount -t proc proc root/proc
mount --rbind /dev root/dev
mount -t tmpfs tmpfs root/dev/shm
echo ready
cat
exit
"""


def package() -> pathlib.Path:
    found = list(pathlib.Path(paths.ROOT, "build/package").glob("pgherd_*.deb"))
    if len(found) != 1:
        raise RuntimeError("build/package does not hold one package: ./dev package")
    return found[0]


def field(name: str) -> str:
    return subprocess.check_output(["dpkg-deb", "--field", package(), name], text=True).strip()


def commands_with_cmake() -> list[str]:
    """Those of the guide. The first one installs Debian's packages."""
    block = re.search(r"## With CMake\n.*?```sh\n(.*?)```", GUIDE.read_text(), re.DOTALL)
    assert block
    return block[1].replace("\\\n", "").splitlines()


def base() -> str:
    """The cached root directory. It is made for the package in build/package."""
    downloads = [["satisfy", "--install-recommends", field("Depends"), field("Recommends")],
                 commands_with_cmake()[0].split()[2:],
                 ["install", "--no-install-recommends", *OTHER_PACKAGES]]
    hooks = [f'--customize-hook=chroot "$1" apt-get -qq --download-only {shlex.join(words)}' for words in downloads]

    def make(folder: str) -> None:
        subprocess.run(["mmdebstrap", "--quiet", "--variant=minbase", "--skip=cleanup/apt", "--dpkgopt=force-unsafe-io", *hooks, "bookworm",
                        f"{folder}/root"], stdin=subprocess.DEVNULL, check=True)
        local = pathlib.Path(folder, "root/usr/local")
        shutil.copytree(conda.environment("fresh-toolchain", *TOOLCHAIN), local / "toolchain", symlinks=True)
        for name, program in (("g++", "x86_64-conda-linux-gnu-g++"), ("cmake", "cmake")):
            (local / "bin" / name).symlink_to(f"../toolchain/bin/{program}")
    return cache.folder("fresh-debian", cache.digest(*hooks, *TOOLCHAIN), make, keep=1) + "/root"


class Debian:
    def __init__(self, folder: str, holder: int) -> None:
        self._root = f"{folder}/root"
        self._enter = ["nsenter", *(f"--{kind}=/proc/{holder}/ns/{name}" for kind, name in
                                    (("mount", "mnt"), ("net", "net"), ("ipc", "ipc"), ("pid", "pid_for_children")))]
        self.files = pathlib.Path(f"/proc/{holder}/root{self._root}")

    def run(self, script: str, user: str = "root", patience: float = 900) -> str:
        """What a shell prints, errors included. It starts in the user's home."""
        login = ["runuser", "-u", user, "--", "bash", "-ec", f"cd\n{script}"]
        done = subprocess.run([*self._enter, "chroot", self._root, *_ENVIRONMENT, *login], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, timeout=patience, check=False)
        if done.returncode:
            raise ValueError(f"{script}: exit {done.returncode}\n{done.stdout[-6000:]}")
        return done.stdout.strip()


@contextlib.contextmanager
def fresh_debian(root: str | None = None) -> Iterator[Debian]:
    """`root`: another system than base(). It stays unchanged."""
    privileges.require("namespaces")
    lower = root or base()
    folder = tempfile.mkdtemp(prefix="pgherd-debian-")
    os.chmod(folder, 0o755)
    words = ["unshare", "--mount", "--net", "--ipc", "--pid", "--fork", "--kill-child", "sh", "-c", _START, "sh", lower]
    try:
        with subprocess.Popen(words, cwd=folder, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as holder:
            assert holder.stdout
            assert holder.stdout.readline() == "ready\n"
            yield Debian(folder, holder.pid)
    finally:
        shutil.rmtree(folder, ignore_errors=True)


if __name__ == "__main__":
    print(base())
