"""The charm on the test Kubernetes: pods as Juju makes them, hooks as Juju runs them, by tests/charm's double of Juju.

A hook's `dispatch` runs on this machine, but in the network of its pod and with the pod's credentials and volume."""
import contextlib
import glob
import json
import os
import re
import subprocess
import sys

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.insert(0, os.path.join(ROOT, "tests", "charm"))

from herdtest import paths  # noqa: E402
from herdtest.writer import Writer  # noqa: E402
from juju import DISPATCH, Deployment, Juju  # noqa: E402

LOGINS = re.compile(r"LOG:  (replication )?(connection|disconnection|AUDIT)")  # story() omits these lines to show the agent's.
ACCOUNT = "secrets/kubernetes.io/serviceaccount"
# $1: the root folder of the pod's container, in which /var/run is a link to /run. The rest is the command.
IN_POD = f"""set -e
token=$(mktemp -d); cp -rL "$1/run/{ACCOUNT}/." "$token"
mount -t tmpfs none /run; mkdir -p /run/{ACCOUNT}; cp -r "$token/." /run/{ACCOUNT}; rm -r "$token"
mount -t tmpfs none /var/lib/postgresql; ln -s "$1/var/lib/postgresql/data" /var/lib/postgresql/data
shift; exec "$@" """


class Charm(Deployment):
    def __init__(self, kube, namespace, folder, app="pgherd"):
        self.kube, self.namespace, self.folder, self.app = kube, namespace, str(folder), app
        self.writers = 0
        self.refreshes = 0
        super().__init__(Juju(DISPATCH, app, namespace, self._run))

    # --- Kubernetes ----------------------------------------------------------------------------------------------------------

    def kubectl(self, *words, **options):
        return self.kube.kubectl(f"--namespace={self.namespace}", *words, **options)

    def _apply(self, name, **gaps):
        with open(os.path.join(ROOT, "tests", "charm", name)) as file:
            text = file.read()
        for word, value in {"app": self.app, **gaps}.items():
            text = text.replace(f"${word}", str(value))
        self.kube.apply(text, f"--namespace={self.namespace}")

    def pods(self):
        """What tells one pod from its successor."""
        found = self.kube.api.get(f"/api/v1/namespaces/{self.namespace}/pods?labelSelector=app.kubernetes.io/name%3D{self.app}")["items"]
        return [pod["metadata"]["uid"] for pod in found]

    def trust(self):
        self._apply("trust.yaml")

    def container(self, unit):
        path = f"/api/v1/namespaces/{self.namespace}/pods/{unit.replace('/', '-')}"
        status = self.kube.api.get(path)["status"]["containerStatuses"][0]
        return status["containerID"].removeprefix("containerd://") if status["state"].get("running") else None

    def _root(self, unit):
        """The container's root folder, seen from here, by way of its first process: the others come and go."""
        name = self.container(unit)
        for path in glob.glob("/proc/[0-9]*"):
            try:
                with open(f"{path}/cgroup") as groups, open(f"{path}/status") as status:
                    if name and name in groups.read() and re.search(r"^NSpid:.*\t1$", status.read(), re.MULTILINE):
                        return f"{path}/root"
            except OSError:
                continue
        raise OSError(f"{unit} has no container")

    def socket(self, unit):
        return f"{self._root(unit)}/charm/container/pebble.socket"

    # --- Juju ----------------------------------------------------------------------------------------------------------------

    def _run(self, unit, command, environment):
        root = self._root(unit)
        pid = root.split("/")[2]
        api = self.kube.api.get("/api/v1/namespaces/default/services/kubernetes")["spec"]["clusterIP"]
        environment = {**environment, "PGHERD_CONTAINER_SOCKET": f"{root}/charm/container/pebble.socket",
                       "KUBERNETES_SERVICE_HOST": api, "KUBERNETES_SERVICE_PORT": "443"}
        words = ["nsenter", f"--target={pid}", "--net", "--", "unshare", "--mount", "sh", "-c", IN_POD, "sh", root, *command]
        return subprocess.run(words, env=environment, capture_output=True, text=True, timeout=60)

    def deploy(self, units, trusted=True):
        if trusted:
            self.trust()
        self.scale(units)

    def remove(self):
        """Only the volumes stay. Juju forgets the relations and secrets, so a new deployment has other passwords."""
        self.kubectl("delete", "statefulset", self.app, "--cascade=foreground")
        self.kubectl("delete", "configmaps", f"--selector=app.kubernetes.io/name={self.app}")
        super().__init__(Juju(DISPATCH, self.app, self.namespace, self._run))

    def scale(self, units):
        self._apply("juju.yaml", units=units)
        self.juju.change(units=[f"{self.app}/{number}" for number in range(units)])

    def refresh(self):
        """Juju changes the pods' template, and each new pod runs `upgrade-charm`. A rollback gets a new template, too."""
        self.refreshes += 1
        self.kubectl("patch", "statefulset", self.app, "--patch",
                     json.dumps({"spec": {"template": {"metadata": {"annotations": {"charm.juju.is/modified-version": str(self.refreshes)}}}}}))

    def story(self):
        parts = [str(self.statuses()), str(self.juju.state["relations"]), str(self.juju.log()[-20:]),
                 self.kubectl("get", "pods,services,configmaps", "--output=wide", check=False)]
        for unit in self.juju.state["units"]:
            lines = self.kubectl("logs", unit.replace("/", "-"), check=False).splitlines()
            parts += [f"--- {unit}", *[line for line in lines if not LOGINS.search(line)][-60:]]
        return "\n".join(parts)

    def service(self, name):
        """None while there is no such Service."""
        found = self.kube.api.get(f"/api/v1/namespaces/{self.namespace}/services")["items"]
        return next((service for service in found if service["metadata"]["name"] == name), None)

    # --- applications --------------------------------------------------------------------------------------------------------

    def login(self, relation):
        return self.juju.secret(self.juju.data(relation)["secret-user"])["content"]

    def _resolved(self, uri):
        host = uri.split("@")[1].split(":")[0]
        return uri.replace(host, self.service(host.split(".")[0])["spec"]["clusterIP"])

    def psql(self, uri, statement):
        """As an application in the cluster's network; names of Services are resolved here."""
        return subprocess.run(self.kube.command([paths.psql(), "-XAtw", self._resolved(uri), "-c", statement]), capture_output=True,
                              text=True, timeout=30)

    def timeline(self, uri):
        """Grows by one with each promotion."""
        return int(self.psql(uri, "select left(pg_walfile_name(pg_current_wal_lsn()), 8)").stdout, 16)

    @contextlib.contextmanager
    def writes(self, uri, what):
        """An application that writes all the time and loses nothing."""
        self.writers += 1
        writer = Writer(self.kube, self._resolved(uri), self.folder, self.writers).start()
        try:
            yield
            report = writer.finish()
        finally:
            writer.kill()
        print(f"{what}: {report['acknowledged']} writes, {report['lost']} lost, {report['longest_gap_s']:.1f} s without one")
        assert report["acknowledged"] > 50 and report["lost"] == report["duplicated"] == 0, self.story()
