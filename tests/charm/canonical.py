"""Canonical's client charms as partners. No package has them, so a variable names a checkout of each."""
import os
import shutil

from juju import HERE
from partners import Partners

from herdtest import ops, pypi

# The charm finds the Services in /etc/hosts, and gets empty directories for its workload.
INSIDE = """set -e
mount --bind "$1" /etc/hosts
for folder in /var/lib /var/log /dev/shm; do mount -t tmpfs -o mode=755 none $folder; done
cd "$2"; shift 2; exec "$@"
"""


class Canonical(Partners):
    """It runs on the host of the deployment's etcd. Whatever it starts ends with it."""

    def __init__(self, deployment, name, source, packages, folder):
        venv = pypi.environment(name, f"ops[testing]=={ops.VERSION}", "psycopg2-binary==2.9.13", "tenacity==9.1.4", *packages)
        shutil.copytree(source, folder / "charm")
        (folder / "charm/venv").symlink_to(venv)
        self.host, self.hosts = deployment.net["etcd"], folder / "hosts"
        self.hosts.touch()
        super().__init__(deployment, self.host.command([
            "unshare", "--mount", "--pid", "--fork", "--mount-proc", "sh", "-c", INSIDE, "sh", str(self.hosts), str(folder / "charm"),
            f"{venv}/bin/python", "-I", os.path.join(HERE, "canonical_charms.py"), name]))
        self.route()

    def route(self):
        """Stands in for the Services."""
        charm = self.deployment
        places = {"pgherd-primary": charm.hosts[charm.primary()], "pgherd-replicas": charm.hosts[next(iter(charm.standbys()))],
                  "pgbouncer-k8s-service": self.host}
        self.hosts.write_text("".join(f"{host.address} {service}.m.svc.cluster.local\n" for service, host in places.items()))
