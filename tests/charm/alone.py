"""Units of the charm on this machine, without Kubernetes: a container is a network and a few folders of its own."""
import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile

from herdtest import faults, paths, privileges, processes, s3, unix_http
from herdtest.etcd import Etcd
from herdtest.net import Net

from juju import DISPATCH, HERE, Deployment, Juju

API_PORT = 6443
# $1: a folder that both sides see. $2: Juju runs the genuine Pebble; $PEBBLE_PROGRAM names one to try the charm with.
CONTAINER = """set -e
ip link set lo up
for folder in /var/lib/postgresql /run/postgresql /run/pgherd /etc/pgherd /charm/container; do
    mkdir -p $folder; mount -t tmpfs none $folder; chown postgres: $folder
done
ln -s $1/pebble/.pebble.socket /charm/container/pebble.socket
exec setpriv --reuid postgres --regid postgres --clear-groups $2 run --create-dirs --hold --verbose"""
# The store of a single member is a file, and that of several an etcd. So nothing needs Kubernetes in there.
PROGRAM = """#!/bin/sh
address=$PATRONI_KUBERNETES_POD_IP
unset PATRONI_KUBERNETES_NAMESPACE PATRONI_KUBERNETES_POD_IP PATRONI_KUBERNETES_SCOPE_LABEL PATRONI_KUBERNETES_OBJECT_LABELS
{store}
exec {program} "$@"
"""
ETCD = """export PATRONI_ETCD3_HOSTS={endpoint} PATRONI_RESTAPI_CONNECT_ADDRESS=$address:8008 PATRONI_POSTGRESQL_CONNECT_ADDRESS=$address:5432"""


class Container:
    """A workload container with its Pebble. `host`: whose network it has; None: one of its own, without a way out."""
    def __init__(self, host=None, store=""):
        privileges.require("namespaces")
        self.folder = tempfile.mkdtemp(prefix="pgherd-container-")
        os.chmod(self.folder, 0o755)
        os.mkdir(os.path.join(self.folder, "pebble"))
        shutil.chown(os.path.join(self.folder, "pebble"), "postgres", "postgres")
        self._write("pgherd", PROGRAM.format(program=os.path.abspath(paths.PGHERD), store=store), 0o755)
        os.mkdir(os.path.join(self.folder, "bin"))
        os.symlink(os.path.abspath(paths.PGHERD), os.path.join(self.folder, "bin", "pebble"))
        self._write("kubeconfig", json.dumps({
            "clusters": [{"name": "c", "cluster": {"server": f"http://127.0.0.1:{API_PORT}"}}], "users": [{"name": "u", "user": {}}],
            "contexts": [{"name": "x", "context": {"cluster": "c", "user": "u", "namespace": "m"}}], "current-context": "x"}))
        self.log = open(os.path.join(self.folder, "log"), "wb")
        self.socket = f"{self.folder}/pebble/.pebble.socket"
        pebble = os.environ.get("PEBBLE_PROGRAM", f"{self.folder}/pgherd supervisor")
        own = ["unshare", "--mount", "sh", "-c", CONTAINER, "sh", self.folder, pebble]
        self.pebble = subprocess.Popen(
            host.command(own) if host else ["unshare", "--net", *own], stdout=self.log, stderr=self.log,
            env={"PATH": f"{self.folder}:/usr/sbin:/usr/bin:/sbin:/bin", "PEBBLE": f"{self.folder}/pebble"})
        self.api = None

    def _write(self, name, text, mode=0o644):
        path = os.path.join(self.folder, name)
        with open(path, "w") as file:
            file.write(text)
        os.chmod(path, mode)

    def inside(self, command):
        return ["nsenter", f"--target={self.pebble.pid}", "--mount", "--net", "--", *command]

    def run(self, command, timeout=60, **options):
        return subprocess.run(self.inside(command), capture_output=True, text=True, timeout=timeout, **options)

    def ask_pebble(self, *words):
        """What the command `pebble` prints for somebody who has entered the container."""
        done = self.run([f"{self.folder}/bin/pebble", *words], env={"PEBBLE_SOCKET": self.socket})
        assert done.returncode == 0, done.stderr
        return done.stdout

    def services(self):
        """Those that Juju's Pebble runs now."""
        return {service["name"] for service in unix_http.request(self.socket, "GET", "/v1/services").result if service["current"] == "active"}

    def steward_frozen(self):
        [pid] = [pid for pid in processes.descendants(self.pebble.pid) if processes.command_line(pid)[1:2] == ["steward"]]
        return faults.stopped([pid])

    def look(self):
        if not os.path.exists(self.socket):
            raise OSError("the container is starting")
        if not self.api:
            self.api = subprocess.Popen(self.inside([sys.executable, os.path.join(HERE, "kube_double.py"), str(API_PORT)]))

    def duties(self):
        """What the steward says, as JSON."""
        return self.run(["curl", "-s", "-m5", "http://127.0.0.1:8008/steward"]).stdout

    def log_text(self):
        with open(os.path.join(self.folder, "log")) as log:
            return log.read()

    def story(self):
        return self.log_text()[-6000:]

    def end(self):
        for process in (self.pebble, self.api):
            if process:
                process.send_signal(signal.SIGTERM)
                process.wait(60)

    def close(self):
        self.end()
        self.log.close()
        shutil.rmtree(self.folder)


class Local(Deployment):
    """`containers`: by the names of their units."""
    def __init__(self, containers):
        super().__init__(Juju(DISPATCH, "pgherd", "m", self._run))
        self.containers = containers
        self.juju.change(units=list(containers))

    def _run(self, unit, command, environment):
        container = self.containers[unit]
        timeout = 900 if environment.get("JUJU_ACTION_NAME") == "upgrade" else 60
        return container.run(command, timeout, env={**environment, "PGHERD_CONTAINER_SOCKET": container.socket, "KUBECONFIG": f"{container.folder}/kubeconfig"})

    def container(self, unit):
        self.containers[unit].look()
        return "the only one"

    def socket(self, unit):
        return self.containers[unit].socket

    def psql(self, uri, statement, address="127.0.0.1", unit="pgherd/0"):
        """As an application that finds the Services' names here."""
        uri += ("&" if "?" in uri else "?") + f"hostaddr={address}"
        return self.containers[unit].run(["psql", "-XAtw", uri, "-c", statement])

    def served_certificate(self, port=5432, unit="pgherd/0"):
        """What the server shows to clients, in words."""
        how = ["-starttls", "postgres"] if port == 5432 else []
        shown = self.containers[unit].run(["openssl", "s_client", *how, "-connect", f"127.0.0.1:{port}"], stdin=subprocess.DEVNULL).stdout
        return subprocess.run(["openssl", "x509", "-noout", "-text"], input=shown, capture_output=True, text=True).stdout

    def story(self):
        return "\n".join([str(self.statuses()), str(self.juju.state["relations"]), str(self.juju.log()[-20:]),
                          *(f"--- {unit}\n{container.duties()}\n{container.story()}" for unit, container in self.containers.items())])

    def close(self):
        for container in self.containers.values():
            container.close()
        shutil.rmtree(self.juju.folder)


class Alone(Local):
    """One unit."""
    def __init__(self):
        super().__init__({"pgherd/0": Container()})
        self.s3 = None

    def start_s3(self):
        """Starts an S3 server that the member reaches. Gives what s3-integrator would tell of it."""
        container = self.containers["pgherd/0"]
        folder = os.path.join(container.folder, "s3")
        os.mkdir(folder)
        s3.program()  # Fetches it, or skips the test: the member's network has no way out.
        self.s3 = subprocess.Popen(container.inside([sys.executable, os.path.join(HERE, "s3_inside.py"), folder]), text=True, stdin=subprocess.PIPE,
                                   stdout=subprocess.PIPE, env={**os.environ, "PYTHONPATH": os.path.dirname(HERE)})
        port = self.s3.stdout.readline().strip()
        with open(os.path.join(folder, "ca.crt")) as authority:
            return {"bucket": "backups", "endpoint": f"https://localhost:{port}", "path": "/pg", "access-key": "backup", "secret-key": "the-right-secret",
                    "region": "us-east-1", "s3-uri-style": "path", "tls-ca-chain": json.dumps([authority.read()])}

    def close(self):
        server, self.s3 = self.s3, None
        self.containers["pgherd/0"].end()
        if server:  # the member has archived its last WAL there
            server.communicate(timeout=30)
        super().close()


class Together(Local):
    """Several units, each on a host of its own."""
    def __init__(self, count, prepare=lambda juju: None, net=Net):
        """`prepare`: changes Juju's state before there is a container."""
        units = [f"pgherd/{number}" for number in range(count)]
        self.net = net(["etcd", *(f"unit{number}" for number in range(count))])
        self.hosts = dict(zip(units, list(self.net.hosts.values())[1:]))
        self.folder = tempfile.mkdtemp(prefix="pgherd-etcd-")
        self.etcd = Etcd(self.net["etcd"], self.folder)
        self.etcd.start()
        store = ETCD.format(endpoint=self.etcd.endpoint)
        super().__init__({unit: Container(host, store) for unit, host in self.hosts.items()})
        prepare(self.juju)

    def primary(self):
        def found():
            return next((unit for unit in self.containers if self.juju.status(unit) == ("active", "Primary")), None)
        self.until("a unit with the primary", found)
        return found()

    def ask_primary(self, statement):
        password = self.juju.action(self.primary(), "get-password")[0]["password"]
        return self.psql(f"postgresql://operator:{password}@x/postgres", statement, unit=self.primary()).stdout.strip()

    def standbys(self):
        primary = self.primary()
        return {unit: container for unit, container in self.containers.items() if unit != primary}

    def relate_s3(self, bucket):
        """Ends when the standbys lend their files to backups."""
        def lends(container):
            return "pgbackrest server" in container.services() and '"files"' in container.duties()
        standbys = self.standbys().values()
        self.juju.relate("s3-parameters:7", "s3-integrator", bucket)
        self.everywhere("s3-parameters-relation-changed", JUJU_RELATION_ID="s3-parameters:7")
        self.until("the standbys' servers", lambda: all(map(lends, standbys)) and self.is_active())

    def unrelate_s3(self):
        self.juju.unrelate("s3-parameters:7")
        self.everywhere("s3-parameters-relation-broken", JUJU_RELATION_ID="s3-parameters:7")

    def last_backup_has_read_a_standby(self):
        info = self.containers[self.primary()].run(
            ["pgbackrest", "--config=/var/lib/postgresql/steward/pgbackrest.conf", "repo-get", "backup/pgherd/backup.info"])
        assert info.returncode == 0, info.stderr
        return '"option-backup-standby":true' in info.stdout.split("[db]")[0].strip().splitlines()[-1]

    def close(self):
        super().close()
        self.etcd.stop()
        self.net.close()
        shutil.rmtree(self.folder)
