"""A PostgresCluster on the test Kubernetes, as its owner and its applications see it."""
import base64
import contextlib
import json
import os
import pathlib
import subprocess

from herdtest import paths
from pg import Pg
from testbed.waiting import wait_for

OPERATOR = os.path.join(paths.ROOT, "deploy", "kubernetes", "operator.yaml")
SHOP = os.path.join(paths.ROOT, "examples", "kubernetes", "shop.yaml")
BACKUP = os.path.join(paths.ROOT, "examples", "kubernetes", "backup.yaml")


def install(kube, manifest=OPERATOR):
    kube.apply(manifest)
    kube.kubectl("wait", "--for=condition=Established", "crd/postgresclusters.pgherd.dev", "crd/postgresbackups.pgherd.dev")
    scale_operator(kube, 1)


def scale_operator(kube, replicas):
    kube.kubectl("--namespace=pgherd-system", "scale", "deployment", "pgherd-operator", f"--replicas={replicas}")
    wait_for(f"{replicas} pods of the operator", lambda: [
        pod["status"]["phase"] for pod in kube.api.get("/api/v1/namespaces/pgherd-system/pods")["items"]] == ["Running"] * replicas, 120)


def restrict(kube, namespace):
    kube.kubectl("label", "namespace", namespace, "pod-security.kubernetes.io/enforce=restricted")


def repository(pg, bucket):
    pg.put_secret("s3", **{name: pathlib.Path(bucket.path(name)).read_text() for name in ("key", "secret", "ca.crt")})
    references = {"accessKeySecretRef": "key", "secretKeySecretRef": "secret", "caSecretRef": "ca.crt"}
    return {"bucket": "backups", "endpoint": bucket.repository()["endpoint"],
            **{field: {"name": "s3", "key": key} for field, key in references.items()}}


def secret_values(pg, name):
    data = pg.kube.api.get(f"/api/v1/namespaces/{pg.namespace}/secrets/{name}")["data"]
    return {key: base64.b64decode(value).decode() for key, value in data.items()}


def query_as(pg, secret, statement):
    """With nothing but the values of a user's Secret, and verify-full. None if that fails."""
    with open(ca := os.path.join(pg.folder, "ca.crt"), "w") as file:
        file.write(secret["ca.crt"])
    # The names of Services are not known outside of the pods.
    variables = {"PGHOSTADDR": pg.service("primary"), "PGSSLMODE": "verify-full", "PGSSLROOTCERT": ca, "PGCONNECT_TIMEOUT": "10"}
    done = subprocess.run(pg.kube.command([paths.psql(), "-XAtw", secret["uri"], "-c", statement]), env={**os.environ, **variables},
                          capture_output=True, text=True, timeout=60, check=False)
    print(done.stderr, end="")
    return None if done.returncode else done.stdout.strip()


class Operated(Pg):
    @property
    def path(self):
        return f"/apis/pgherd.dev/v1alpha1/namespaces/{self.namespace}/postgresclusters/{self.name}"

    def create(self, **spec):
        self.apply(json.dumps({"apiVersion": "pgherd.dev/v1alpha1", "kind": "PostgresCluster", "metadata": {"name": self.name},
                               "spec": spec}))

    def resource(self):
        return self.kube.api.get(self.path)

    def patch(self, **spec):
        self.kube.api.merge(self.path, {"spec": spec})

    def condition(self, kind="Ready"):
        """None until it is about the present spec."""
        resource = self.resource()
        return next((one for one in resource.get("status", {}).get("conditions", [])
                     if one["type"] == kind and one["observedGeneration"] == resource["metadata"]["generation"]), None)

    def wait_reason(self, reason, kind="Ready", deadline=240):
        """Gives the condition's message."""
        message = wait_for(f"{kind} with the reason {reason}", lambda: (found := self.condition(kind)) and found["reason"] == reason
                           and found["message"], deadline, hint=self.story)
        if reason == "Ready":
            self.wait_route()
        return message

    def wait_route(self):
        """kube-proxy routes a Service to a pod a moment after the pod is ready. Nothing in the API tells when."""
        for role in ("primary", "gateway") if self.gateway_pods() else ("primary",):
            probe = self.kube.command(["pg_isready", "--quiet", "--timeout=1", "--host", self.service(role)])
            wait_for(f"a route to the {role}", lambda probe=probe: subprocess.run(probe, check=False).returncode == 0, hint=self.story)

    def change(self, **spec):
        self.patch(**spec)
        self.wait_reason("Ready")

    def login(self, user):
        return secret_values(self, f"{self.name}-{user}")

    def put_secret(self, name, **values):
        self.apply(json.dumps({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name}, "stringData": values}))

    def ctl(self, *words):
        return self.kubectl("exec", f"{self.name}-0", "--", "pgherd", "ctl", *words)

    def lead_with(self, member):
        if self.wait_leader() != member:
            self.ctl("switchover", "--force", "--candidate", member)
        wait_for(f"{member} in the status", lambda: self.resource()["status"]["announced"]["primary"] == member, hint=self.story)
        self.wait_reason("Ready")

    def lives(self):
        """What changes when a pod is replaced, or its PostgreSQL is restarted."""
        statuses = wait_for("every member's answer", lambda: all((found := self.statuses()).values()) and found, hint=self.story)
        return {name: status["postmaster_start_time"] for name, status in statuses.items()}

    def gateway_pods(self):
        found = self.kube.api.get(f"/api/v1/namespaces/{self.namespace}/pods?labelSelector=pgherd.dev/gateway%3D{self.name}")
        return {pod["metadata"]["name"]: pod for pod in found["items"] if "deletionTimestamp" not in pod["metadata"]}

    def gateway_lives(self):
        """What changes when a gateway is restarted, or its pod is replaced."""
        return {name: pod["status"]["containerStatuses"][0]["containerID"] for name, pod in self.gateway_pods().items()}

    def claims(self):
        found = self.kube.api.get(f"/api/v1/namespaces/{self.namespace}/persistentvolumeclaims?labelSelector=cluster-name%3D{self.name}")
        return {claim["metadata"]["name"]: claim for claim in found["items"]}

    def uids_of_claims(self):
        return {name: claim["metadata"]["uid"] for name, claim in self.claims().items()}

    def events(self, reason):
        found = self.kube.api.get(f"/api/v1/namespaces/{self.namespace}/events?fieldSelector=involvedObject.kind%3DPostgresCluster")
        return [event["message"] for event in found["items"] if event["reason"] == reason]

    @contextlib.contextmanager
    def losing_no_write(self, login=""):
        """Writes through a Service of the test's own, which keeps its address when the resource is deleted.

        `login` has keywords of a connection string, which replace the superuser's."""
        self.apply(json.dumps({"apiVersion": "v1", "kind": "Service", "metadata": {"name": f"{self.name}-writes"},
                               "spec": {"selector": {"cluster-name": self.name, "role": "primary"}, "ports": [{"port": 5432}]}}))
        writer = self.writer(f"host={self.service('writes')} {login}", duration="1800s")
        try:
            yield
            writer.wait_for_a_write()
            report = writer.finish()
        finally:
            writer.kill()
        print(f"{report['longest_gap_s']:.1f} s without a write")
        assert (report["lost"], report["duplicated"]) == (0, 0), report

    def story(self):
        return "\n".join([super().story(), self.kubectl("get", "pgc", "--output=jsonpath={.items[*].status}", check=False),
                          self.kubectl("logs", "--tail=25", "--prefix", f"--selector=pgherd.dev/gateway={self.name}", check=False),
                          self.kube.kubectl("--namespace=pgherd-system", "logs", "--tail=40", "deployment/pgherd-operator", check=False)])
