"""The operator of the last release is replaced under a running cluster, and then the cluster gets today's image."""
import os
import subprocess
import sys

import pytest

import agents
import operated
from herdtest import paths, workload_images
from operated import Operated, query_as
from testbed.waiting import wait_for

sys.path.append(os.path.join(paths.ROOT, "tests", "releases"))
import old_release
from stored import releases

pytestmark = [pytest.mark.long, pytest.mark.skipif(not agents.is_judged(), reason="only pgherd has an operator")]


def test_no_pod_restarts_and_no_write_is_lost(kube, namespace, tmp_path):
    release, image = releases()[-1], workload_images.name("released")
    workload_images.build("released", ["--postgres", "15", "--name", image, "--program", old_release.program(release)])
    kube.load(workload_images.file("released"))
    manifest = subprocess.run(["git", "-c", f"safe.directory={os.path.realpath(paths.ROOT)}", "-C", paths.ROOT, "show",
                               f"{release.commit}:deploy/kubernetes/operator.yaml"], capture_output=True, text=True, check=True).stdout
    operated.install(kube, manifest.replace("pgherd:dev", image))
    pg = Operated(kube, namespace, str(tmp_path), "shop")
    pg.create(users={"shop": {}}, databases={"shop": {"owner": "shop"}})
    pg.wait_reason("Ready")
    lives, login = pg.lives(), pg.login("shop")

    with pg.losing_no_write():
        kube.apply(operated.OPERATOR)
        kube.kubectl("--namespace=pgherd-system", "rollout", "status", "deployment/pgherd-operator", "--timeout=200s")
        pg.change(parameters={"work_mem": "9MB"})
        wait_for("the labels of today's operator",
                 lambda: pg.kubectl("get", "statefulset", "--output=name", "--selector=app.kubernetes.io/instance=shop").strip())
        assert (pg.lives(), pg.resource()["status"]["image"]) == (lives, image)
        pg.change(image="pgherd:dev")
    assert pg.resource()["status"]["postgres"] == 15
    assert query_as(pg, login, "show work_mem") == "9MB"
