"""What takes long in the life of a PostgresCluster: a major upgrade, a certificate that is given, and a node that is gone for good."""
import pathlib
import subprocess

import pytest

import agents
import operated
from gateway_clients import connect
from herdtest import workload_images
from operated import Operated, query_as
from testbed.api import ApiError
from testbed.waiting import wait_for

pytestmark = [pytest.mark.long, pytest.mark.skipif(not agents.is_judged(), reason="only pgherd has an operator")]


@pytest.fixture(scope="module")
def pg(kube, namespace, tmp_path_factory):
    kube.load(workload_images.file("17"))
    operated.install(kube)
    operated.restrict(kube, namespace)
    return Operated(kube, namespace, str(tmp_path_factory.mktemp("operator")), "shop")


def test_a_cluster_that_could_never_start_is_mended_by_its_spec(pg):
    pg.create(postgres=15, image="pgherd:misspelt", imagePullPolicy="Never", users={"app": {}}, databases={"app": {"owner": "app"}})
    assert "pgherd:misspelt" in pg.wait_reason("ErrImageNeverPull")
    pg.change(image=None)
    assert query_as(pg, pg.login("app"), "create table kept as select generate_series(1, 1000) as n") == "SELECT 1000"


def test_a_size_that_the_storage_class_refuses_can_be_taken_back(pg, kube, tmp_path):
    fixed = Operated(kube, pg.namespace, str(tmp_path), "fixed")
    fixed.create(members=1, storage={"storageClassName": "network"}, deletionPolicy="Delete")
    fixed.wait_reason("Ready")
    fixed.patch(storage={"size": "5Gi"})
    assert "resize" in fixed.wait_reason("ApplyFailed")
    fixed.change(storage={"size": "2Gi"})
    with pytest.raises(ApiError, match="cannot shrink"):
        fixed.patch(storage={"size": "1Gi"})
    fixed.kubectl("delete", "pgc", "fixed")


def test_a_value_with_which_postgres_does_not_start_costs_no_primary(pg):
    leader = pg.wait_leader()
    life = pg.lives()[leader]
    pg.patch(parameters={"shared_buffers": "4000GB"})
    assert "shared_buffers" in pg.wait_reason("ParameterRefused")
    pg.change(parameters=None)
    assert (pg.leader(), pg.lives()[leader]) == (leader, life)


def test_a_major_upgrade_is_refused_for_a_reason_and_then_loses_no_write(pg):
    pg.psql("create table in_the_way (acl aclitem)")
    with pg.losing_no_write():
        pg.patch(postgres=17, allowUpgradeTo=17)
        assert "aclitem" in pg.wait_reason("UpgradeFailed", deadline=900)
        pg.psql("drop table in_the_way")
        pg.change(parameters={"work_mem": "8MB"})
    assert (pg.resource()["status"]["postgres"], pg.resource()["status"]["image"]) == (17, workload_images.name("17"))
    assert query_as(pg, pg.login("app"), "select sum(n), current_setting('server_version_num')::int / 10000 from kept") == "500500|17"


def certify(pg):
    """Fills a Secret as cert-manager does. Gives the CA certificate."""
    folder = pathlib.Path(pg.folder)
    key = ["-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-days", "30"]
    authority = [*key, "-keyout", "issuer.key", "-out", "issuer.crt", "-subj", "/CN=issuer"]
    server = [*key, "-CA", "issuer.crt", "-CAkey", "issuer.key", "-keyout", "tls.key", "-out", "tls.crt", "-subj", "/CN=shop",
              "-addext", f"subjectAltName=DNS:shop-primary.{pg.namespace}.svc,DNS:shop-gateway.{pg.namespace}.svc",
              "-addext", "basicConstraints=critical,CA:FALSE"]
    for words in (authority, server):
        subprocess.run(["openssl", "req", *words], cwd=folder, check=True, capture_output=True)
    ca = (folder / "issuer.crt").read_text()
    pg.put_secret("issued", **{"ca.crt": ca, **{name: (folder / name).read_text() for name in ("tls.crt", "tls.key")}})
    return ca


def test_it_changes_to_a_given_certificate_while_it_is_hibernated(pg):
    ca = certify(pg)
    pg.patch(tls={"secretName": "issued", "required": True})
    pg.wait_reason("HibernationNeeded")
    pg.patch(hibernated=True)
    pg.wait_reason("Hibernated")
    pg.change(hibernated=False)
    assert pg.login("app")["ca.crt"] == ca
    connect(pg, "app").close()
    assert query_as(pg, pg.login("app"), "select sum(n) from kept") == "500500"


def test_a_member_whose_node_is_gone_for_good_is_replaced(pg, kube):
    leader, claims = pg.wait_leader(), pg.uids_of_claims()
    node = pg.node_of(leader)
    with pg.losing_no_write():
        node.kill()
        kube.kubectl("delete", "node", node.name)
        wait_for("an Event", lambda: pg.events("MemberReplaced"), 300, hint=pg.story)
        pg.wait_reason("Ready")
    assert [name for name, uid in pg.uids_of_claims().items() if uid != claims[name]] == [f"data-{leader}"]
    assert pg.kubectl("exec", leader, "--", "psql", "-XAtd", "app", "-c", "select sum(n) from kept").strip() == "500500"
