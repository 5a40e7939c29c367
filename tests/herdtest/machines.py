"""Three machines in network namespaces, each with what `pgherd render --for systemd` writes for it, and the unit's command."""
import contextlib
import json
import os
import shutil
import subprocess
import tempfile
from collections.abc import Iterator, Sequence

from . import paths, processes
from .etcd import Etcd
from .net import Host, Net
from .waiting import wait_for

MACHINES = ("db1", "db2", "db3")
# What systemd does for the unit: its directories, its user, its environment.
START = """
set -e
mkdir -p "$state/lib/pgherd" "$state/bin" "$state/data"
ln -sf "$program" "$state/bin/pgherd"
chown postgres "$state/data" && chmod 700 "$state/data"
chown -R postgres "$root/etc/pgherd/secrets" "$root/etc/pgherd/tls"
mount -t overlay overlay -o "lowerdir=$root/etc:/etc" /etc
mount -t overlay overlay -o "lowerdir=$state/lib:/var/lib" /var/lib
mount -t overlay overlay -o "lowerdir=$state/bin:/usr/local/bin" /usr/local/bin
mount --bind "$state/data" /var/lib/pgherd
mount -t tmpfs tmpfs /run
install -d -o postgres /run/pgherd /run/postgresql
cd /
exec setpriv --reuid postgres --regid postgres --init-groups env $environment $command
"""


def unit(root: str) -> dict[str, str]:
    with open(os.path.join(root, "etc/systemd/system/pgherd.service")) as file:
        settings = [line.strip().split("=", 1) for line in file if "=" in line and not line.startswith("#")]
    return dict(settings) | {"Environment": " ".join(value for name, value in settings if name == "Environment")}


class Machine:
    def __init__(self, host: Host, folder: str) -> None:
        self.host, self.root = host, os.path.join(folder, "machines", host.name)
        self.state = os.path.join(folder, "state", host.name)
        self.unit = unit(self.root)
        os.makedirs(self.state)
        self.start()

    def start(self, **environment: str) -> None:
        with open(os.path.join(self.state, "log"), "ab") as log:
            self.process = subprocess.Popen(
                self.host.command(["unshare", "--mount", "sh", "-c", START]), stdout=log, stderr=log, stdin=subprocess.DEVNULL,
                env={"PATH": os.environ["PATH"], "root": self.root, "state": self.state, "program": paths.PGHERD,
                     "environment": self.unit["Environment"], "command": self.unit["ExecStart"], **environment})

    def run(self, *words: str, **environment: str) -> str:
        """A command on this machine."""
        inside = ["nsenter", "--mount", f"--target={self.process.pid}", "env", *(f"{name}={value}" for name, value in environment.items())]
        done = subprocess.run(self.host.command([*inside, *words]), capture_output=True, text=True, timeout=90, check=False)
        if done.returncode:
            raise ValueError(f"{words}: {done.stdout}{done.stderr}")
        return done.stdout

    def pooler_dsn(self) -> str:
        with open(os.path.join(os.path.dirname(self.root), "passwords", "shop")) as file:
            return f"host={self.host.address} port=6432 user=shop dbname=shop password='{file.read().strip()}'"

    def log(self) -> str:
        with open(os.path.join(self.state, "log")) as file:
            return file.read()[-4000:]


@contextlib.contextmanager
def rendered_machines(names: Sequence[str] = MACHINES, **spec: object) -> Iterator[list[Machine]]:
    folder = tempfile.mkdtemp(prefix="pgherd-render-")
    os.chmod(folder, 0o755)
    net = Net(["etcd", *names])
    etcd = Etcd(net["etcd"], os.path.join(folder, "etcd"))
    running: list[Machine] = []
    try:
        etcd.start()
        backups = os.path.join(folder, "backups")  # which all machines share
        os.mkdir(backups)
        shutil.chown(backups, "postgres")
        with open(os.path.join(folder, "shop.yml"), "w") as file:
            json.dump({"name": "shop", "members": len(names), "parameters": {"work_mem": "16MB"}, "databases": {"shop": {"owner": "shop"}},
                       "users": {"shop": {}}, "backup": {"full": "", "incremental": "", "repositories": {"shared": {"path": backups}}},
                       **spec}, file)
        command = [paths.PGHERD, "render", "shop.yml", "--for", "systemd", "--etcd", etcd.endpoint, "--into", "machines"]
        for name in names:
            command += ["--machine", f"{name}={net[name].address}"]
        for _ in range(2):  # the second time everything is there already
            subprocess.run(command, cwd=folder, check=True)
        running += [Machine(net[name], folder) for name in names]
        yield running
    finally:
        for machine in running:
            processes.end(machine.process, 60)
        etcd.stop()
        net.close()
        shutil.rmtree(folder, ignore_errors=True)


def settled_leader(machines: list[Machine]) -> Machine:
    """The leader, once both standbys could take over from it."""
    def leader() -> Machine | None:
        rows = json.loads(machines[0].run("pgherd", "ctl", "-c", "/etc/pgherd/agent.yml", "list", "--format", "json"))
        roles = {row["Role"]: row["Member"] for row in rows}
        whole = sorted((row["Role"], row["State"]) for row in rows) == [("Leader", "running"), *[("Quorum Standby", "streaming")] * 2]
        return next(machine for machine in machines if machine.host.name == roles["Leader"]) if whole else None
    found: Machine = wait_for("a leader and two voters", leader, 90)
    return found
