"""A cluster of `render --for kubernetes`: its users get passwords, a changed spec takes effect, and the operator can take it over."""
import os

import pytest

import agents
import operated
from gateway_clients import connect
from herdtest import paths
from herdtest.local import pgherd
from operated import Operated, query_as
from testbed.waiting import wait_for

pytestmark = pytest.mark.skipif(not agents.is_judged(), reason="only pgherd renders manifests")
JOBS = "--selector=pgherd.dev/cluster=shop,pgherd.dev/job=spec"


@pytest.fixture(scope="module")
def pg(kube, namespace, tmp_path_factory):
    operated.restrict(kube, namespace)
    kube.apply(operated.OPERATOR, "--selector=app.kubernetes.io/component=policy")
    return Operated(kube, namespace, str(tmp_path_factory.mktemp("rendered")), "shop")


def render(pg, *replacements):
    with open(os.path.join(paths.ROOT, "examples", "shop.yml")) as file:
        text = file.read()
    for old, new in replacements:
        assert old in text
        text = text.replace(old, new)
    with open(document := os.path.join(pg.folder, "shop.yml"), "w") as file:
        file.write(text)
    pg.apply(pgherd("render", document, "--for", "kubernetes").stdout)


def spec_jobs(pg):
    return pg.kubectl("get", "jobs", JOBS, "--output=name").split()


def job_logs(pg):
    return pg.kubectl("logs", JOBS, check=False)


def wait_until_applied(pg):
    wait_for("the end of the Job", lambda: not spec_jobs(pg), 300, hint=lambda: job_logs(pg) + pg.story())


def test_users_get_passwords_and_members_are_confined(pg):
    render(pg)
    wait_until_applied(pg)
    pg.wait_whole()
    pg.wait_service()
    assert query_as(pg, pg.login("shop"), "create table kept as select 1 as n") == "SELECT 1"
    with pytest.raises(RuntimeError, match="pgherd-members"):
        pg.kubectl(f"--as=system:serviceaccount:{pg.namespace}:shop", "delete", "configmap", "shop-settings", "--dry-run=server")


MORE_USERS = ("users:\n", "users:\n  audit: {reads: [shop]}\n  by_hand: {}\n")


def test_a_changed_spec_takes_effect_and_leaves_alone_what_was_set_by_hand(pg):
    pg.ctl("edit-config", "--force", "--pg", "random_page_cost=2", "--set", "pgherd.users.by_hand.connections=5")
    wait_for("the role", lambda: pg.psql("select count(*) from pg_roles where rolname = 'by_hand'") == "1")
    pg.psql("alter role by_hand password 'my own'")
    pg.ctl("edit-config", "--force", "--set", "pgherd.users.by_hand.connections=6")
    login = pg.login("shop")
    render(pg, MORE_USERS, ("work_mem: 16MB", "work_mem: 32MB"), ("  log_min_duration_statement: 500ms\n", ""))
    wait_until_applied(pg)
    settings = ", ".join(f"current_setting('{name}')" for name in ("work_mem", "log_min_duration_statement", "random_page_cost"))
    assert query_as(pg, pg.login("audit"), f"select {settings} from kept") == "32MB|-1|2"
    assert pg.login("shop") == login
    own = pg.login("by-hand")
    assert "password" not in own
    assert query_as(pg, {**own, "uri": f"postgresql://by_hand:my%20own@{own['host']}/postgres"}, "select 1") == "1"


def test_the_job_stays_and_says_why_a_spec_is_not_at_work(pg):
    render(pg, MORE_USERS, ("work_mem: 16MB", "work_mme: 16MB"))
    wait_for("the reason", lambda: "is not applied" in (log := job_logs(pg)) and "work_mme" in log, 120, hint=lambda: job_logs(pg))
    assert pg.psql("show work_mem") == "32MB"
    render(pg, MORE_USERS)
    wait_until_applied(pg)
    assert pg.psql("show work_mem") == "16MB"


def test_the_operator_takes_it_over_without_a_restart(pg, kube):
    lives, claims, login = pg.lives(), pg.uids_of_claims(), pg.login("shop")
    operated.install(kube)
    with pg.losing_no_write():
        pg.apply(operated.SHOP)
        pg.wait_reason("Ready")
    assert (pg.lives(), pg.uids_of_claims()) == (lives, claims)
    assert {key: value for key, value in pg.login("shop").items() if not key.startswith("gateway-")} == login
    assert query_as(pg, login, "select current_setting('random_page_cost') from kept") == "4"
    connect(pg, "shop").close()
    metadata = kube.api.get(f"/apis/apps/v1/namespaces/{pg.namespace}/statefulsets/shop")["metadata"]
    assert [owner["kind"] for owner in metadata["ownerReferences"]] == ["PostgresCluster"]
    assert "kubectl-client-side-apply" not in [fields["manager"] for fields in metadata["managedFields"]]
