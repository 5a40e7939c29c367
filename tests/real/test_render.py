"""`pgherd render --for systemd`: machines that were given nothing but what it writes, and the unit's command."""
import json
import os
import shutil
import subprocess
import tempfile

import pytest

from herdtest import paths, processes
from herdtest.etcd import Etcd
from herdtest.net import Net
from herdtest.waiting import wait_for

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


def unit(root):
    with open(os.path.join(root, "etc/systemd/system/pgherd.service")) as file:
        return dict(line.strip().split("=", 1) for line in file if "=" in line and not line.startswith("#"))


class Machine:
    def __init__(self, host, folder):
        self.host, self.root = host, os.path.join(folder, "machines", host.name)
        self.state = os.path.join(folder, "state", host.name)
        self.unit = unit(self.root)
        os.makedirs(self.state)
        with open(os.path.join(self.state, "log"), "wb") as log:
            self.process = subprocess.Popen(
                host.command(["unshare", "--mount", "sh", "-c", START]), stdout=log, stderr=log, stdin=subprocess.DEVNULL,
                env={"PATH": os.environ["PATH"], "root": self.root, "state": self.state, "program": paths.PGHERD,
                     "environment": self.unit["Environment"], "command": self.unit["ExecStart"]})

    def run(self, *words, **environment):
        """A command on this machine."""
        inside = ["nsenter", "--mount", f"--target={self.process.pid}", "env", *(f"{name}={value}" for name, value in environment.items())]
        done = subprocess.run(self.host.command([*inside, *words]), capture_output=True, text=True, timeout=90)
        if done.returncode:
            raise ValueError(f"{words}: {done.stdout}{done.stderr}")
        return done.stdout

    def log(self):
        with open(os.path.join(self.state, "log")) as file:
            return file.read()[-4000:]


@pytest.fixture(scope="module")
def machines():
    folder = tempfile.mkdtemp(prefix="pgherd-render-")
    os.chmod(folder, 0o755)
    net = Net(["etcd", *MACHINES])
    etcd = Etcd(net["etcd"], os.path.join(folder, "etcd"))
    running = []
    try:
        etcd.start()
        backups = os.path.join(folder, "backups")  # which all machines share
        os.mkdir(backups)
        shutil.chown(backups, "postgres")
        with open(os.path.join(folder, "shop.yml"), "w") as file:
            json.dump({"name": "shop", "members": 3, "parameters": {"work_mem": "16MB"}, "databases": {"shop": {"owner": "shop"}},
                       "users": {"shop": {}}, "backup": {"full": "", "incremental": "", "repositories": {"shared": {"path": backups}}}}, file)
        command = [paths.PGHERD, "render", "shop.yml", "--for", "systemd", "--etcd", etcd.endpoint, "--into", "machines"]
        for name in MACHINES:
            command += ["--machine", f"{name}={net[name].address}"]
        for _ in range(2):  # the second time everything is there already
            subprocess.run(command, cwd=folder, check=True)
        running += [Machine(net[name], folder) for name in MACHINES]
        yield running
    finally:
        for machine in running:
            processes.end(machine.process, 60)
        etcd.stop()
        net.close()
        shutil.rmtree(folder, ignore_errors=True)


def test_the_machines_make_one_cluster(machines):
    def healthy():
        rows = json.loads(machines[0].run("pgherd", "ctl", "-c", "/etc/pgherd/agent.yml", "list", "--format", "json"))
        return sorted(row["State"] for row in rows) == ["running", "streaming", "streaming"]
    try:
        wait_for("a primary and two standbys", healthy, 90)
    except AssertionError:
        print("\n".join(machine.log() for machine in machines))
        raise


def test_clients_of_any_machine_connect_with_verified_tls(machines):
    with open(os.path.join(machines[0].root, "etc/pgherd/secrets/superuser-password")) as file:
        password = file.read().strip()
    for client in machines:
        hosts = ",".join(machine.host.address for machine in machines)
        dsn = f"host={hosts} user=postgres dbname=postgres target_session_attrs=read-write sslmode=verify-full sslrootcert=/etc/pgherd/tls/ca.crt"
        assert client.run("psql", "-XAtw", dsn, "-c", "show work_mem", PGPASSWORD=password).strip() == "16MB"


def test_a_user_of_the_document_logs_in_through_the_pooler_with_the_password_that_was_made(machines):
    with open(os.path.join(os.path.dirname(machines[0].root), "passwords", "shop")) as file:
        password = file.read().strip()
    dsn = f"host={machines[1].host.address} port=6432 user=shop dbname=shop sslmode=verify-full sslrootcert=/etc/pgherd/tls/ca.crt"
    wait_for("the login", lambda: machines[0].run("psql", "-XAtw", dsn, "-c", "select current_user", PGPASSWORD=password).strip() == "shop", 30)


def test_readers_are_served_by_standbys_that_have_the_same_port_and_verified_names(machines):
    with open(os.path.join(os.path.dirname(machines[0].root), "passwords", "shop")) as file:
        password = file.read().strip()
    for machine in machines:
        dsn = f"host={machine.host.address} port=6433 user=shop dbname=shop connect_timeout=5"
        wait_for(dsn, lambda dsn=dsn: machines[0].run("psql", "-XAtw", dsn, "-c", "select pg_is_in_recovery()", PGPASSWORD=password) == "t\n", 30)


def test_a_backup_reads_the_files_of_the_other_machine(machines):
    """Machines that are known by their addresses, with certificates of pgherd's authority."""
    def backs_up():
        said = machines[0].run("pgherd", "ctl", "-c", "/etc/pgherd/agent.yml", "backup")
        return "is complete" in said and "backup of the primary" not in said
    wait_for("the standby lends its files", backs_up, 60)


def test_everything_of_a_member_runs_under_its_supervisor(machines):
    everything = ["metrics_server", "pooler", "pooler_metrics_server", "postgresql", "standby-pooler", "steward"]
    for machine in machines:
        socket = dict(word.split("=") for word in machine.unit["Environment"].split())["PEBBLE_SOCKET"]

        def active():
            rows = machine.run("pgherd", "supervisor", "services", PEBBLE_SOCKET=socket).splitlines()[1:]
            running = {row.split()[0] for row in rows if row.split()[2] == "active"}
            return sorted(running - {"backup-server"}) == everything  # only a standby needs to lend its files
        wait_for("all services", active, 30)
