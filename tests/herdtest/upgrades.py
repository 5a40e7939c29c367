"""What the tests of major upgrades share: a run of `ctl upgrade`, and what must hold after it however it has ended."""
import contextlib
import glob
import os
import subprocess
import tempfile

from . import libpq, processes
from .waiting import meanwhile, wait_for

PATIENCE = 600  # seconds for an upgrade, on a machine that has much else to do
MARK = "PGHERD_UPGRADES"  # in the environment of what an upgrade starts


class Attempt:
    """`ctl upgrade --force` in the background. `ctl` gives the command line for the words of a verb."""

    def __init__(self, ctl, to, postgres_bin, *words):
        self.process = subprocess.Popen(ctl("upgrade", "--to", str(to), "--postgres-bin", postgres_bin, "--force", *words), text=True,
                                        stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)

    def finish(self):
        """Whether ctl has succeeded, and what it has said."""
        said = self.process.communicate(timeout=PATIENCE)[0]
        return self.process.returncode == 0, said

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()
        self.process.stdout.close()


def wait_until_tidy(data_dirs):
    """No file and no process of an upgrade is left."""
    def left():
        found = [f"{data}.upgrade" for data in data_dirs if os.path.exists(f"{data}.upgrade")]
        return found + [processes.command_line(pid) for data in data_dirs for pid in processes.with_variable(MARK, data)]

    def tidy():
        if found := left():
            raise ValueError(found)
        return True
    wait_for("nothing to be left of the upgrade", tidy, 120)


def socket_directories():
    """Of the scratch servers of all upgrades on this machine."""
    return set(glob.glob(os.path.join(tempfile.gettempdir(), "pgherd-upgrade-*")))


@contextlib.contextmanager
def primaries_seen(conninfos):
    """Meanwhile the members are asked in turn. Gives a list that gets the major version of each primary that answers."""
    seen = []
    question = "SELECT CASE WHEN pg_is_in_recovery() THEN 0 ELSE current_setting('server_version_num')::int / 10000 END"

    def ask(ended):
        while not ended.wait(0.2):
            for conninfo in conninfos:
                with contextlib.suppress(libpq.Refused), libpq.Connection(f"{conninfo} connect_timeout=2") as session:
                    if major := int(session.value(question)):
                        seen.append(major)
    with meanwhile(ask):
        yield seen
