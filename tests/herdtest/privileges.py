"""What this process may do. A test that needs more is skipped, and all others run.

  root         acting as another user
  namespaces   networks with cables to cut, mounts, and process trees of its own; an ordinary container allows none of them

The helpers that need one of these call require(). A test that needs one by itself has the marker `needs`; see conftest.py.
As a program, this says what will be skipped. That happens before anything is installed, so it uses only Python and util-linux."""
import functools
import os
import pathlib
import pwd
import stat
import subprocess
import sys
import unittest

UNSHARE = ("unshare", "--net", "--mount", "--ipc", "--pid", "--fork", "--kill-child", "--mount-proc")
# `ip link set lo up`, which needs CAP_NET_ADMIN. The namespaces themselves need only CAP_SYS_ADMIN.
_LOOPBACK_UP = "import fcntl, socket, struct; fcntl.ioctl(socket.socket(), 0x8914, struct.pack('16sH22x', b'lo', 1))"
_NEEDED_BY = {"root": "act as another user",
              "namespaces": "cut a network cable, mount something, run as process 1, or open what a release has stored"}
_IS_ROOT = os.geteuid() == 0
# PostgreSQL refuses to run as root.
SERVER_USER = "postgres" if _IS_ROOT else pwd.getpwuid(os.geteuid()).pw_name


def _why_no_namespaces() -> str:
    try:
        done = subprocess.run([*UNSHARE, sys.executable, "-I", "-S", "-c", _LOOPBACK_UP], stdin=subprocess.DEVNULL, capture_output=True,
                              text=True, check=False)
    except OSError as error:
        return str(error)
    return "" if done.returncode == 0 else done.stderr.strip().rpartition("\n")[2] or f"unshare ended with {done.returncode}"


@functools.cache
def lacking() -> dict[str, str]:
    """The reason for each privilege that this process lacks."""
    reasons = {} if _IS_ROOT else {"root": f"The user {SERVER_USER} is not root."}
    if error := _why_no_namespaces():
        reasons["namespaces"] = f"Namespaces cannot be made here ({error})."
    return reasons


def reason_to_skip(name: str) -> str:
    """Empty if the privilege is at hand."""
    if name not in _NEEDED_BY:
        raise ValueError(f"there is no privilege {name!r}; there are {', '.join(_NEEDED_BY)}")
    return f"needs {name}. {lacking()[name]}" if name in lacking() else ""


def require(name: str) -> None:
    """Skips the test that runs, unless the privilege is at hand."""
    if reason := reason_to_skip(name):
        raise unittest.SkipTest(reason)


def is_open_to_server_user(path: str) -> bool:
    """Root's home is not, for example."""
    real = pathlib.Path(path).resolve()
    return not _IS_ROOT or all(part.stat().st_mode & stat.S_IXOTH for part in (real, *real.parents) if part.exists())


def give_to_server_user(path: str | os.PathLike[str]) -> None:
    if _IS_ROOT:
        account = pwd.getpwnam(SERVER_USER)
        os.chown(path, account.pw_uid, account.pw_gid)


def as_server_user(*words: str) -> list[str]:
    return ["runuser", "-u", SERVER_USER, "--", *words] if _IS_ROOT else list(words)


def notice() -> str:
    lines = [f"{reason}\n  Tests that {_NEEDED_BY[name]} will be skipped.\n" for name, reason in lacking().items()]
    advice = "All others run. To skip none, run them as root, and start a container with --privileged.\n"
    return "".join([*lines, advice]) if lines else ""


if __name__ == "__main__":
    print(notice(), end="")
