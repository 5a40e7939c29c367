"""The charm, with everything real but Juju: deployed without trust and healed, related, failed over, refreshed and scaled."""
import re

import pytest

import agents
from charmed import Charm
from herdtest.waiting import wait_for

pytestmark = pytest.mark.skipif(not agents.is_judged(), reason="only pgherd has this charm")


@pytest.fixture(scope="module")
def charm(kube, namespace, tmp_path_factory):
    charm = Charm(kube, namespace, tmp_path_factory.mktemp("writes"))
    charm.deploy(3, trusted=False)
    return charm


def test_it_says_that_it_needs_trust_and_heals_when_it_gets_it(charm):
    charm.until("the first hook", lambda: charm.juju.status("pgherd/0")[0] != "unknown")
    assert charm.juju.status("pgherd/0") == ("blocked", "Insufficient permissions, try: `juju trust pgherd --scope=cluster`")
    charm.trust()
    charm.everywhere("config-changed")
    print("three active units after", round(charm.until("three active units", charm.is_active, 180), 1), "s")


def test_an_application_gets_a_login_that_works(charm):
    charm.juju.relate("database:4", "shop", {"database": "shop"})
    charm.everywhere("database-relation-changed", JUJU_RELATION_ID="database:4")
    took = charm.until("credentials", lambda: charm.juju.data("database:4").get("secret-user"))
    print("credentials after", round(took, 1), "s")
    login = charm.login("database:4")
    assert [access["target"] for access in charm.juju.secret(charm.juju.data("database:4")["secret-user"])["access"]] == ["application-shop"]
    done = charm.psql(login["uris"], "create table t as select 1 as n; select n from t")
    assert done.stdout.split()[-1] == "1", done.stderr
    # The Service follows when the kubelet has found a standby's pod ready.
    wait_for("a standby behind the Service", lambda: charm.psql(login["read-only-uris"], "select pg_is_in_recovery()").stdout.strip() == "t", 30)


def test_postgresql_gets_a_quarter_of_what_its_container_may_use(charm):
    assert charm.psql(charm.login("database:4")["uris"], "show shared_buffers").stdout.strip() == "512MB"


def test_pebble_in_a_pod_lists_the_exporter(charm):
    charm.until("the exporter", lambda: re.search("metrics_server +enabled +active", charm.kubectl("exec", "pgherd-0", "--", "pebble", "services")))


def test_a_service_that_somebody_deletes_comes_back_without_a_hook(charm):
    before = charm.service("pgherd-primary")
    charm.kubectl("delete", "service", "pgherd-primary", "--wait=false")
    after = wait_for("the Service", lambda: charm.service("pgherd-primary"), 10)
    assert after["metadata"]["uid"] != before["metadata"]["uid"] and after["spec"] == before["spec"]


def test_backups_begin_without_a_complaint(charm):
    """The unit that has the primary gets the keys before the cluster hears of the repository. Here nobody answers at its address."""
    charm.juju.relate("s3-parameters:6", "s3-integrator", {"bucket": "b", "endpoint": "https://127.0.0.1:1", "access-key": "k", "secret-key": "s"})
    # The primary's hook runs last, so every standby has the keys if it takes over during the test.
    for unit in sorted(charm.juju.state["units"], key=lambda unit: charm.juju.status(unit) == ("active", "Primary")):
        charm.hook(unit, "s3-parameters-relation-changed", JUJU_RELATION_ID="s3-parameters:6")
    try:
        charm.until("the complaint", lambda: any(text.startswith("backup: ") for _, text in charm.statuses()))
        assert not [words for _, _, words in charm.juju.log() if "cannot use repository" in str(words)], charm.story()
    finally:
        charm.juju.unrelate("s3-parameters:6")
        charm.everywhere("s3-parameters-relation-broken", JUJU_RELATION_ID="s3-parameters:6")
    print("no complaint after", round(charm.until("its end", charm.is_active, 60), 1), "s")


def test_no_write_is_lost_with_the_primary(charm):
    uri = charm.login("database:4")["uris"]
    pods, primary = charm.pods(), charm.juju.action("pgherd/1", "get-primary")[0]["primary"]
    with charm.writes(uri, "the primary's pod lost"):
        charm.kubectl("delete", "pod", primary.replace("/", "-"), "--force", "--grace-period=0", "--wait=false")
        # It may lead again, if it is back before another one has taken over.
        charm.until("another pod", lambda: len(set(charm.pods()) - set(pods)) == 1 and charm.is_active(), 180)


def refresh_until_the_pause(charm):
    pods = charm.pods()
    charm.refresh()
    charm.until("the pause", lambda: "`resume-refresh`" in charm.juju.status("pgherd/0")[1], 180)
    assert len(set(charm.pods()) - set(pods)) == 1, charm.story()


def test_a_refresh_pauses_after_the_first_standby_and_hands_over_once(charm):
    uri = charm.login("database:4")["uris"]
    pods, timeline = charm.pods(), charm.timeline(uri)
    with charm.writes(uri, "refreshed"):
        refresh_until_the_pause(charm)
        assert charm.timeline(uri) == timeline
        assert charm.juju.action("pgherd/0", "resume-refresh") == ({"result": "Refresh resumed"}, None)
        charm.until("three other pods", lambda: len(set(charm.pods()) - set(pods)) == 3 and charm.is_active(), 300)
    assert charm.timeline(uri) == timeline + 1, charm.story()
    charm.until("its end", lambda: charm.juju.action("pgherd/0", "resume-refresh")[1] == "No refresh in progress")


def login_for(charm, relation):
    charm.juju.relate(relation, "shop", {"database": "shop"})
    charm.everywhere("database-relation-changed", JUJU_RELATION_ID=relation)
    charm.until("credentials", lambda: charm.juju.data(relation).get("secret-user"))
    return charm.login(relation)["uris"]


def test_a_second_application_in_the_model_has_its_own_data(charm, kube, tmp_path):
    other = Charm(kube, charm.namespace, tmp_path, app="pgherd-two")
    other.deploy(1)
    other.until("its primary", other.is_active, 180)
    uri = login_for(other, "database:8")
    wait_for("its Service", lambda: other.psql(uri, "select to_regclass('t') is null").stdout.strip() == "t", 30)
    assert charm.psql(charm.login("database:4")["uris"], "select n from t").stdout.strip() == "1"
    other.remove()


def test_a_new_application_on_the_volumes_of_a_removed_one_has_its_data(charm):
    charm.remove()
    charm.deploy(3)
    charm.until("three active units", charm.is_active, 180)
    uri = login_for(charm, "database:4")
    wait_for("the Service", lambda: charm.psql(uri, "select n from t").stdout.strip() == "1", 30)


def test_units_come_and_go_and_a_relation_takes_its_user_along(charm):
    uri = charm.login("database:4")["uris"]
    charm.juju.unrelate("database:4")
    charm.scale(4)
    charm.everywhere("database-relation-broken", JUJU_RELATION_ID="database:4")
    print("a fourth unit streams after", round(charm.until("four active units", charm.is_active, 180), 1), "s")
    charm.until("the user to be gone", lambda: "password authentication failed" in charm.psql(uri, "select 1").stderr)
    charm.scale(2)
    charm.everywhere("database-peers-relation-departed")
    charm.until("two active units", charm.is_active, 180)


def test_a_rollback_does_not_pause(charm):
    charm.until("two pods", lambda: len(charm.pods()) == 2 and charm.is_active(), 180)
    refresh_until_the_pause(charm)
    pods = charm.pods()
    charm.refresh()
    charm.until("two other pods", lambda: len(set(charm.pods()) - set(pods)) == 2 and charm.is_active(), 300)


def test_a_rollback_replaces_the_only_unit_if_it_has_not_come_up(charm):
    def image():
        return charm.kubectl("get", "pod", "pgherd-0", "--output=jsonpath={.spec.containers[0].image}", check=False).strip()
    sync = f"/api/v1/namespaces/{charm.namespace}/configmaps/pgherd-sync"
    charm.until("a standby that may take over", lambda: charm.kube.api.get(sync)["metadata"]["annotations"].get("sync_standby"))
    charm.scale(1)
    charm.everywhere("database-peers-relation-departed")
    charm.until("one pod", lambda: len(charm.pods()) == 1 and charm.is_active(), 180)
    for name in ("pgherd:missing", "pgherd:dev"):
        charm.kubectl("set", "image", "statefulset/pgherd", f"postgresql={name}")
        wait_for(f"a pod with {name}", lambda: image() == name, 120)
    charm.until("the primary", charm.is_active, 180)
