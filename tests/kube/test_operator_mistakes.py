"""A cluster of one member whose owner makes mistakes and corrects them. The tests run in this order."""
import os
import pathlib

import pytest
import yaml

import agents
import operated
from herdtest import paths
from herdtest.s3 import S3Server
from operated import Operated, query_as, repository
from testbed.network import CONTROL_PLANE
from testbed.waiting import wait_for

pytestmark = pytest.mark.skipif(not agents.is_judged(), reason="only pgherd has an operator")


@pytest.fixture(scope="module")
def pg(kube, namespace, tmp_path_factory):
    operated.install(kube)
    operated.restrict(kube, namespace)
    return Operated(kube, namespace, str(tmp_path_factory.mktemp("mistakes")), "shop")


@pytest.fixture
def bucket(kube, tmp_path):
    server = S3Server(str(tmp_path), host=CONTROL_PLANE, inside=kube.command).start()
    yield server
    server.stop()


def test_a_failed_first_start_is_named_and_can_be_corrected(pg):
    pg.put_secret("shop-tls", **{"tls.crt": "of an Ingress", "tls.key": "of an Ingress"})
    pg.put_secret("root", password="chosen")
    overlay = {"spec": {"containers": [{"name": "postgresql", "env": [{"name": "TEAM", "value": "payments"}]}]}}
    pg.create(members=1, gateway={"replicas": 1}, users={"shop": {}}, databases={"shop": {"owner": "shop"}},
              superuserSecretRef={"name": "root"}, podTemplate=overlay, inheritedMetadata={"labels": {"team": "payments"}},
              parameters={"shared_preload_libraries": "no_such_library"})
    assert "cannot start PostgreSQL" in pg.wait_reason("BootstrapFailed")
    assert "no_such_library" in pg.kubectl("logs", "shop-0")
    pg.change(parameters=None)
    assert query_as(pg, pg.login("shop"), "create table kept as select generate_series(1, 1000) as n") == "SELECT 1000"


def test_the_overlay_the_metadata_and_the_superusers_password_are_applied(pg):
    assert pg.kubectl("exec", "shop-0", "--", "printenv", "TEAM").strip() == "payments"
    kinds = "pods,pvc,secrets,services,statefulsets,deployments,poddisruptionbudgets,roles,rolebindings"
    assert pg.kubectl("get", kinds, "--selector=team!=payments", "--output=name").split() == ["secret/root", "secret/shop-tls"]
    login = pg.login("shop") | {"uri": f"postgresql://postgres:chosen@{pg.login('shop')['host']}/postgres"}
    assert query_as(pg, login, "select current_user") == "postgres"


def test_the_example_network_policies_name_the_pods_and_their_ports(pg, kube):
    """The testbed does not enforce them."""
    def selected(selector, namespace=pg.namespace):
        labels = ",".join(f"{key}%3D{value}" for key, value in selector["matchLabels"].items())
        return kube.api.get(f"/api/v1/namespaces/{namespace}/pods?labelSelector={labels}")["items"]

    file = os.path.join(paths.ROOT, "examples", "kubernetes", "network-policy.yaml")
    pg.apply(file)
    members, gateway = (one["spec"] for one in yaml.safe_load_all(pathlib.Path(file).read_text()))
    for policy in (members, gateway):
        (pod,) = selected(policy["podSelector"])
        ports = {port["name"] for port in pod["spec"]["containers"][0]["ports"]}
        assert {port["port"] for rule in policy["ingress"] for port in rule.get("ports", [])} == ports
    assert selected(members["ingress"][2]["from"][0]["podSelector"], "pgherd-system")


def test_a_memory_limit_that_postgresql_cannot_start_with_can_be_taken_back(pg):
    pg.change(parameters={"max_connections": 1000, "max_locks_per_transaction": 2048})
    pg.patch(resources={"limits": {"memory": "256Mi"}})
    wait_for("an agent without PostgreSQL", lambda: pg.pod("shop-0")["spec"]["containers"][0]["resources"]["limits"]
             and (pg.statuses()["shop-0"] or {}).get("state") in ("start failed", "crashed"), 120, hint=pg.story)
    pg.change(resources=None)
    pg.change(parameters=None)


def test_a_failing_sidecar_leaves_the_primary_in_its_service_and_can_be_removed(pg):
    security = {"allowPrivilegeEscalation": False, "capabilities": {"drop": ["ALL"]}}
    sidecar = {"name": "side", "image": "pgherd:dev", "command": ["false"], "securityContext": security,
               "readinessProbe": {"exec": {"command": ["false"]}}}
    pg.patch(podTemplate={"spec": {"containers": [sidecar]}})
    wait_for("the sidecar's name", lambda: "its container side." in str(pg.condition("Healthy")), 120, hint=pg.story)
    pg.wait_reason("Available", "Available")
    pg.wait_route()
    assert query_as(pg, pg.login("shop"), "select count(*) from kept") == "1000"
    pg.change(podTemplate=None)


def test_a_cluster_that_has_lost_its_volumes_is_recovered_under_its_name(pg, bucket):
    backup = {"repositories": {"s3": repository(pg, bucket)}}
    pg.change(backup=backup)
    pg.apply(operated.BACKUP)
    pg.kubectl("wait", "--for=condition=Complete", "pgb/before-release", "--timeout=200s")
    spec, login = pg.resource()["spec"], pg.login("shop")
    pg.kubectl("delete", "pgc", "shop")
    pg.kubectl("delete", "pvc", "--all", "--wait=false")
    pg.create(**spec)
    pg.wait_reason("VolumesMissing")
    assert not pg.claims()
    pg.change(backup={"origin": {"to": "latest"}})
    assert query_as(pg, login, "select sum(n) from kept") == "500500"
