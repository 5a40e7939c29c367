"""From PostgreSQL 15 to 17 on Kubernetes: first the spec and with it the image, then the upgrade under writes.

Both versions are Debian's, and so of the same round of minor releases. conda-forge's 18 may be too old for the image's 15."""
import json

import pytest

import agents
from herdtest import workload_images
from herdtest.local import pgherd
from pg import Pg
from testbed.waiting import wait_for

pytestmark = [pytest.mark.long, pytest.mark.skipif(not agents.is_judged(), reason="only pgherd upgrades")]


@pytest.fixture(scope="module")
def pg(kube, namespace, tmp_path_factory):
    kube.load(workload_images.file("17"))
    return Pg(kube, namespace, str(tmp_path_factory.mktemp("upgrade")))


def apply(pg, postgres):
    document = f"{pg.folder}/cluster.yml"
    with open(document, "w") as file:
        json.dump({"postgres": postgres, "parameters": {"shared_preload_libraries": "pgaudit,pg_stat_statements"}}, file)
    pg.apply(pgherd("render", document, "--for", "kubernetes").stdout)


def ctl(pg, *words, **options):
    return pg.kubectl("exec", "pg-0", "--", "pgherd", "ctl", *words, **options)


def majors(pg):
    return [status["server_version"] // 10000 for status in pg.statuses().values()]


def containers(pg):
    """What changes when a pod is replaced, or its container is started again."""
    return {status.get("containerID") for pod in pg.pods().values() for status in pod["status"].get("containerStatuses", [])}


def wait_for_other_pods(pg, former):
    wait_for("three other pods", lambda: not containers(pg) & former and pg.whole(), 600, hint=pg.story)
    pg.wait_service(120)


def test_a_newer_version_in_the_spec_changes_the_image_and_upgrades_nothing(pg):
    apply(pg, 15)
    pg.wait_whole(300)
    pg.wait_service(120)
    pg.psql("create extension vector; create extension pgaudit; create table kept as select array[n]::vector from generate_series(1, 99) n")
    former = containers(pg)
    pg.kubectl("delete", "job", f"{pg.name}-passwords", "--ignore-not-found")  # It stays for a minute, and its image cannot change.
    apply(pg, 17)
    wait_for_other_pods(pg, former)
    assert {pod["spec"]["containers"][0]["image"] for pod in pg.pods().values()} == {workload_images.name("17")}
    assert majors(pg) == [15, 15, 15]
    wait_for("the advice", lambda: "upgrade --to 17" in ctl(pg, "status", check=False), 120, hint=pg.story)


def test_the_upgrade_loses_no_write_and_restarts_no_container(pg):
    before = containers(pg)
    writer = pg.writer(f"host={pg.service('pooler')}", patience="300s")
    try:
        print(ctl(pg, "upgrade", "--to", "17", "--force", timeout=900))
        pg.wait_whole(300)
        writer.wait_for_a_write()
        report = writer.finish()
    finally:
        writer.kill()
    print(f"{report['longest_gap_s']:.1f} s without a write")
    assert (report["lost"], report["duplicated"], report["errors"]) == (0, 0, {}), report
    assert majors(pg) == [17, 17, 17]
    assert containers(pg) == before


def test_new_pods_and_a_new_member_run_the_new_version(pg):
    former = containers(pg)
    pg.kubectl("rollout", "restart", "statefulset", pg.name)
    wait_for_other_pods(pg, former)
    pg.kubectl("scale", "statefulset", pg.name, "--replicas=4")
    pg.size = 4
    pg.wait_whole(300)
    assert majors(pg) == [17, 17, 17, 17]
    assert pg.psql("select count(*) from kept where \"array\" <-> '[0]' < 50") == "49"
