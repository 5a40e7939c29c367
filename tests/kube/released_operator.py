#!/usr/bin/env python3
"""What the operator of a release has stored in Kubernetes. Run as a program, this adds it to the release's folder in tests/releases.

usage: ./dev python tests/kube/released_operator.py CHECKOUT FOLDER
CHECKOUT is a clean checkout of the release, in which the image is built."""
import json
import lzma
import os
import pathlib
import subprocess
import sys
import tempfile

import operated
from herdtest import paths
from herdtest.s3 import S3Server
from nodeless import OWNED, Namespace
from testbed.cluster import Cluster
from testbed.network import CONTROL_PLANE
from testbed.waiting import wait_for

FILE = "operator.json.xz"
NAMESPACE = NAME = "shop"
# Owners come before what they own.
KINDS = ("postgresclusters", "postgresbackups", "secrets", "persistentvolumeclaims", *dict(OWNED))
# Kubernetes puts these into every namespace.
NOT_OURS = ("default", "kube-root-ca.crt")
# Nothing here depends on the calendar: certificates last for a century, and no backup is scheduled.
SPEC = {"members": 2, "storage": {"size": "2Gi"}, "databases": {"shop": {"owner": "shop"}}, "parameters": {"work_mem": "16MB"},
        "users": {"shop": {"connections": 80}, "reporting": {"reads": ["shop"], "passwordSecretRef": {"name": "mine"}}},
        "gateway": {"replicas": 1}, "tls": {"lifetime": "36500d", "caLifetime": "36500d"}}
SCHEDULES = {"keep": "36500d", "full": "", "incremental": "", "verify": ""}


def files():
    return sorted(pathlib.Path(paths.ROOT, "tests", "releases").glob(f"*/{FILE}"))


def objects_in(place):
    return {kind: {name: one for name, one in place.all(kind).items() if name not in NOT_OURS} for kind in KINDS}


def restore(place, file):
    """Creates the stored objects in the namespace, with their status and the managers of their fields."""
    uids = {}
    for kind, objects in json.loads(lzma.decompress(file.read_bytes())).items():
        for name, one in objects.items():
            former = one["metadata"].pop("uid")
            del one["metadata"]["resourceVersion"]
            for owner in one["metadata"].get("ownerReferences", []):
                owner["uid"] = uids[owner["uid"]]
            uids[former] = place.api.create(f"{place.path(kind)}?fieldValidation=Strict", one)["metadata"]["uid"]
            if kind.startswith("postgres"):
                # The generations begin anew, and no operator has seen this one.
                status = one["status"] | ({"observedGeneration": 0} if "observedGeneration" in one["status"] else {})
                place.api.merge(f"{place.path(kind, name)}/status?fieldValidation=Strict", {"status": status})


def replace_gateway_certificate(pg):
    """The first one lasts 30 days whatever the spec says."""
    def lasts_fifty_years():
        certificate = operated.secret_values(pg, f"{NAME}.gateway")["tls.crt"]
        return subprocess.run(["openssl", "x509", "-noout", "-checkend", str(50 * 365 * 86400)], input=certificate, text=True,
                              capture_output=True, check=False).returncode == 0

    pg.kubectl("delete", "secret", f"{NAME}.gateway", "--wait=false")
    wait_for("a certificate that lasts", lasts_fifty_years, hint=pg.story)


def live(kube, checkout, folder):
    """A cluster with users, a gateway, a backup and a switchover."""
    kube.load(f"{checkout}/build/image/pgherd.tar")
    operated.install(kube, f"{checkout}/deploy/kubernetes/operator.yaml")
    place, pg = Namespace(kube, NAMESPACE), operated.Operated(kube, NAMESPACE, folder, NAME)
    bucket = S3Server(folder, host=CONTROL_PLANE, inside=kube.command).start()
    try:
        pg.put_secret("mine", password="chosen by the user")
        pg.create(**SPEC, backup={**SCHEDULES, "repositories": {"s3": operated.repository(pg, bucket)}})
        pg.wait_reason("Ready")
        replace_gateway_certificate(pg)
        pg.apply(operated.BACKUP)
        pg.kubectl("wait", "--for=condition=Complete", "--timeout=200s", "pgb/before-release")
        pg.lead_with(f"{NAME}-1")
        return objects_in(place)
    finally:
        bucket.stop()


def main(checkout, folder):
    file = pathlib.Path(folder, FILE)
    if file.exists():
        sys.exit(f"{file} exists. What a release has stored is never made again.")
    kube = Cluster(os.path.join(paths.ROOT, "build", "kube-release"))
    try:
        kube.start(nodes=2)
        with tempfile.TemporaryDirectory() as scratch:
            file.write_bytes(lzma.compress(json.dumps(live(kube, checkout, scratch), indent=1).encode()))
    finally:
        kube.stop()


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    main(*sys.argv[1:])
