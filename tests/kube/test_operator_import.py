"""spec.import, from a server outside of Kubernetes."""
import contextlib

import pytest

import agents
import operated
from herdtest import paths
from herdtest.imports import PASSWORD, Source
from operated import Operated, query_as
from testbed.network import CONTROL_PLANE

pytestmark = pytest.mark.skipif(not agents.is_judged(), reason="only pgherd has an operator")


def test_a_new_cluster_imports_its_database_and_cuts_over_when_the_spec_says_so(kube, namespace, tmp_path):
    operated.install(kube)
    pg = Operated(kube, namespace, str(tmp_path), "shop")
    with contextlib.closing(Source(paths.postgres_bin(), inside=kube.command, listen_addresses=CONTROL_PLANE)) as source:
        source.create("create table notes as select generate_series(1, 100) as n")
        wish = {"source": f"postgresql://admin@{CONTROL_PLANE}:{source.port}/shop", "passwordSecretRef": {"name": "old"}}
        pg.put_secret("old", password="wrong")
        pg.create(members=1, gateway={"replicas": 1}, users={"app": {}}, databases={"shop": {"owner": "app"}}, **{"import": wish})
        assert "password authentication failed" in pg.wait_reason("ImportRefused", "Synced")
        pg.put_secret("old", password=PASSWORD)
        assert "no password that the cluster accepts: reader" in pg.wait_reason("CutoverBlocked", "Synced")
        pg.change(**{"import": None})
        assert not source.slots()

        pg.patch(users={"reader": {"connections": 7}}, **{"import": wish})
        pg.wait_reason("ReadyForCutover", "Synced")
        assert pg.resource()["status"]["import"]["phase"] == "Following"
        source.sql("delete from notes where n > 10")
        pg.change(**{"import": {"cutover": True}})
        assert pg.resource()["status"]["import"]["phase"] == "Completed"
        assert (query_as(pg, pg.login("app"), "select count(*) from notes"), source.databases()["shop"]) == ("10", False)
    pg.kubectl("delete", "pgc", "shop")
