"""The life of one PostgresCluster under Pod Security "restricted", from `kubectl apply` to its deletion. The tests run in this order."""
import concurrent.futures
import json
import re
import subprocess

import pytest

import agents
import operated
from gateway_clients import connect, undisturbed_sessions
from herdtest.libpq import Refused
from herdtest.s3 import S3Server
from operated import Operated, query_as, repository
from testbed.network import CONTROL_PLANE
from testbed.waiting import wait_for

pytestmark = pytest.mark.skipif(not agents.is_judged(), reason="only pgherd has an operator")


@pytest.fixture(scope="module")
def pg(kube, namespace, tmp_path_factory):
    operated.install(kube)
    operated.restrict(kube, namespace)
    return Operated(kube, namespace, str(tmp_path_factory.mktemp("operator")), "shop")


@pytest.fixture(scope="module")
def bucket(kube, tmp_path_factory):
    server = S3Server(str(tmp_path_factory.mktemp("s3")), host=CONTROL_PLANE, inside=kube.command).start()
    yield server
    server.stop()


def test_the_example_becomes_ready_and_its_users_log_in(pg):
    pg.apply(operated.SHOP)
    pg.wait_reason("Ready")
    pg.kubectl("wait", "--for=condition=Ready", "pgc/shop")
    shop = pg.login("shop")
    assert sorted(shop) == ["ca.crt", "dbname", "gateway-host", "gateway-jdbc-uri", "gateway-uri", "host", "jdbc-uri", "password", "port",
                            "uri", "username"]
    assert query_as(pg, shop, "create table kept as select generate_series(1, 1000) as n") == "SELECT 1000"
    assert query_as(pg, pg.login("reporting"), "select count(*), current_setting('work_mem') from kept") == "1000|16MB"
    table = ["NAME", "MEMBERS", "READY", "PRIMARY", "POSTGRES", "STATUS", "AGE", "shop", "3", "3", pg.wait_leader(), "17", "Ready"]
    wait_for("the columns", lambda: pg.kubectl("get", "pgc").split()[:-1] == table, hint=lambda: pg.kubectl("get", "pgc"))
    pg.ctl("status")


def test_the_gateway_serves_readers_and_a_cancel_request_may_reach_any_of_its_pods(pg):
    assert pg.endpoints("gateway") == set(pg.gateway_pods()) and len(pg.gateway_pods()) == 2
    with connect(pg, "reporting", port=5433) as reader:
        assert reader.value("select pg_is_in_recovery()") == "t"
    with connect(pg, "shop") as session, connect(pg, "shop") as watcher, concurrent.futures.ThreadPoolExecutor(1) as pool:
        # The Service sends about every other request to the pod that does not have the session.
        for _ in range(10):
            sleep = pool.submit(session.value, "select pg_sleep(20)")
            wait_for("the statement", lambda: watcher.value("select count(*) from pg_stat_activity where wait_event = 'PgSleep'") == "1")
            pg.kube.call(session.cancel)
            with pytest.raises(Refused, match="due to user request"):
                sleep.result()


def test_the_gateway_gets_rotated_passwords_and_a_renewed_certificate_without_a_restart(pg):
    def certificate(pod):
        words = ["openssl", "s_client", "-starttls", "postgres", "-connect", f"{pod['status']['podIP']}:7432"]
        shown = subprocess.run(pg.kube.command(words), input="", capture_output=True, text=True, timeout=30, check=False).stdout
        return re.search("BEGIN CERTIFICATE(.*)END CERTIFICATE", shown, re.DOTALL)[1]

    former = {certificate(pod) for pod in pg.gateway_pods().values()}
    with undisturbed_sessions(pg, "shop"):
        pg.kube.api.merge(f"/api/v1/namespaces/{pg.namespace}/secrets/shop-passwords",
                          {"stringData": {"replication-password": "rotated", "restapi-password": "rotated too"}})
        wait_for("a login for the new password", lambda: pg.psql("select to_regrole('pgherd_pooler_2')"), hint=pg.story)
        pg.psql("alter role pgherd_pooler_1 valid until 'yesterday'")
        pg.change(tls={"lifetime": "20d"})
        wait_for("new certificates", lambda: not former & {certificate(pod) for pod in pg.gateway_pods().values()}, hint=pg.story)
        pg.psql("select pg_terminate_backend(pid) from pg_stat_activity where application_name like 'pgherd gateway%'")
        for pod in pg.gateway_pods().values():
            connect(pg, "reporting", pod["status"]["podIP"]).close()


def test_a_parameter_and_a_user_are_at_work_when_it_is_ready_again_and_nothing_restarts(pg):
    lives = pg.lives()
    pg.change(parameters={"work_mem": "32MB", "log_min_duration_statement": None}, users={"Night_Job": {"writes": ["shop"]}})
    shown = "select current_user, current_setting('work_mem'), current_setting('log_min_duration_statement')"
    assert query_as(pg, pg.login("night-job"), shown) == "Night_Job|32MB|-1"
    pg.change(databases={"more": {"extensions": ["hstore"]}})
    assert pg.kubectl("exec", pg.wait_leader(), "--", "psql", "-XAtd", "more", "-c", "select 'a=>1'::hstore -> 'a'").strip() == "1"
    assert pg.lives() == lives


def test_what_somebody_changes_by_hand_is_put_back(pg):
    pg.ctl("edit-config", "--force", "--pg", "work_mem=1MB", "--set", "ttl=9")
    wait_for("the spec's value", lambda: "32MB" in pg.ctl("show-config"), hint=pg.story)
    assert "ttl: 9" in pg.ctl("show-config")
    pg.kubectl("delete", "service", "shop-replicas", "--wait=false")
    wait_for("the Service", lambda: len(pg.endpoints("replicas")) == 2 and pg.service("replicas"), hint=pg.story)


def test_a_mistake_stands_in_a_condition_and_changes_nothing_else(pg):
    lives = pg.lives()
    pg.patch(parameters={"work_mme": "1MB"}, members=4)
    assert "work_mme" in pg.wait_reason("ConfigurationRefused")
    pg.patch(parameters={"work_mme": None}, resources={"requests": {"cpu": 2}, "limits": {"cpu": 1}})
    assert "cpu limit" in pg.wait_reason("ApplyFailed")
    pg.wait_reason("Healthy", "Healthy")
    assert pg.lives() == lives
    pg.change(members=3, resources=None)


def test_a_standby_that_streams_but_cannot_reach_the_leaders_agent_is_not_healthy(pg):
    """A NetworkPolicy may do that. No record in the store shows it."""
    leader = pg.wait_leader()
    standby = next(name for name in pg.pods() if name != leader)
    source, target = (pg.pod(name)["status"]["podIP"] for name in (standby, leader))
    node = pg.node_of(standby)
    node.net.drop("out", f"ip saddr {source} ip daddr {target} tcp dport 8008")
    try:
        wait_for("its complaint",
                 lambda: f"{standby} is not receiving heartbeats from the leader" in pg.condition("Healthy")["message"], hint=pg.story)
    finally:
        node.heal()
    pg.wait_reason("Ready")


def test_a_changed_secret_is_a_rotation_and_so_is_a_deleted_one(pg):
    def wait_for_rotation(former):
        new = wait_for("another password", lambda: (now := pg.login("shop"))["password"] != former["password"] and now, hint=pg.story)
        wait_for("a login with it", lambda: query_as(pg, new, "select 1"), hint=pg.story)
        assert query_as(pg, former, "select 1") is None
        return new

    with pg.losing_no_write():
        login = pg.login("shop")
        pg.kubectl("delete", "secret", "shop-shop", "--wait=false")
        login = wait_for_rotation(login)
        pg.put_secret("mine", password="chosen: by/me?\n")
        pg.patch(users={"shop": {"passwordSecretRef": {"name": "mine"}}})
        login = wait_for_rotation(login)
        assert login["password"] == "chosen: by/me?"
        pg.put_secret("mine", password="another")
        wait_for_rotation(login)


def test_scaling_down_hands_over_first_and_forgets_the_removed_members(pg):
    with pg.losing_no_write():
        pg.kubectl("scale", "pgc", "shop", "--replicas=5")
        pg.wait_reason("Ready")
        pg.lead_with("shop-4")
        # Until the former primary is synchronous and ready again, the operator would hand over to shop-1.
        wait_for("four voters", lambda: pg.ctl("list").count("Quorum Standby") == 4)
        pg.kubectl("wait", "--for=condition=Ready", "pod/shop-0")
        failovers = pg.events("Failover")
        pg.change(members=2)
        assert (sorted(pg.pods()), pg.events("Failover")) == (["shop-0", "shop-1"], failovers)
        assert [text for text in pg.events("Switchover") if text.startswith("shop-0 has taken over from shop-4")], pg.ctl("why")
        wait_for("no slot of a removed member", lambda: pg.psql("select slot_name from pg_replication_slots") == "shop_1")
        assert "member_slots_ttl" not in pg.ctl("show-config")
        pg.ctl("status")
        assert len(pg.claims()) == 5
        pg.change(members=3)


def test_a_parameter_that_needs_a_restart_costs_one_switchover(pg):
    timeline, pods = pg.timeline(), {pod["metadata"]["uid"] for pod in pg.pods().values()}
    with pg.losing_no_write():
        pg.change(parameters={"max_connections": 150})
        assert (pg.psql("show max_connections"), pg.timeline()) == ("150", timeline + 1)
        pg.change(parameters={"max_connections": 120})
        assert {pg.kubectl("exec", name, "--", "psql", "-XAtc", "show max_connections").strip() for name in pg.pods()} == {"120"}
    assert {pod["metadata"]["uid"] for pod in pg.pods().values()} == pods


def test_new_resources_an_image_and_a_volume_for_wal_cost_one_switchover_and_no_session_of_the_gateway(pg, kube):
    for node in kube.nodes:
        node.ctr("images", "tag", "docker.io/library/pgherd:dev", "docker.io/library/pgherd:next")
    timeline = pg.timeline()
    with pg.losing_no_write(), undisturbed_sessions(pg, "shop"):
        pg.change(resources={"limits": {"memory": "1024Mi"}, "requests": {"cpu": "0.05"}}, image="pgherd:next", walStorage={"size": "1Gi"})
    assert pg.timeline() == timeline + 1
    assert pg.psql("select current_setting('shared_buffers'), current_setting('effective_cache_size')") == "256MB|768MB"
    for name, pod in pg.pods().items():
        assert pod["spec"]["containers"][0]["image"] == "pgherd:next"
        assert pg.kubectl("exec", name, "--", "realpath", "/var/lib/postgresql/data/pg_wal").startswith("/var/lib/postgresql-wal/")


def test_volumes_grow_and_services_change_without_a_restart(pg):
    def pooler():
        service = pg.kube.api.get(f"/api/v1/namespaces/{pg.namespace}/services/shop-pooler")
        return service["spec"]["type"], service["metadata"]["annotations"].get("example.com/note")

    lives = pg.lives()
    pg.change(storage={"size": "3Gi"}, services={"pooler": {"type": "NodePort", "annotations": {"example.com/note": "mine"}}})
    assert {pg.claims()[f"data-{name}"]["status"]["capacity"]["storage"] for name in lives} == {"3Gi"}
    assert pooler() == ("NodePort", "mine")
    pg.change(services=None)
    assert pooler() == ("ClusterIP", None)
    assert pg.lives() == lives


def test_a_leaked_ca_and_leaked_passwords_are_replaced_as_the_manual_says(pg):
    def superuser(password):
        login = pg.login("shop")
        return query_as(pg, login | {"uri": f"postgresql://postgres:{password}@{login['host']}/postgres"}, "select 1")

    def secrets():
        return operated.secret_values(pg, "shop-passwords") | {"tls.key": operated.secret_values(pg, "shop.gateway")["tls.key"]}

    old, old_login = secrets(), pg.login("shop")
    with pg.losing_no_write(f"user=shop dbname=shop password={old_login['password']}"):
        pg.kubectl("patch", "secret", "shop-passwords", "--type=merge", "--patch", '{"data": null}')
        new = wait_for("new keys", lambda: (now := secrets()).keys() == old.keys() and not now.items() & old.items() and now, hint=pg.story)
        wait_for("the new password and the new CA", lambda: superuser(new["superuser-password"]), 120, hint=pg.story)
        pg.wait_reason("Ready")
        lives = pg.lives()
        pg.kubectl("rollout", "restart", "statefulset", "shop")
        pg.wait_reason("RollingUpdate", "Synced")
        pg.wait_reason("Ready")
    assert not lives.items() & pg.lives().items()
    assert old["ca.crt"] not in new["ca.crt"] and query_as(pg, old_login, "select 1") is None
    assert superuser(old["superuser-password"]) is None
    for pod in pg.gateway_pods().values():
        connect(pg, "shop", pod["status"]["podIP"]).close()
    pg.ctl("status")


def test_a_drained_node_shows_in_the_status(pg, kube):
    leader = pg.wait_leader()
    node = pg.node_of(leader).name
    with pg.losing_no_write():
        try:
            kube.kubectl("drain", node, "--ignore-daemonsets", "--delete-emptydir-data", "--force", "--timeout=200s")
            assert leader in pg.wait_reason("Unschedulable")
            pg.wait_reason("Available", "Available")
        finally:
            kube.kubectl("uncordon", node)
        pg.wait_reason("Ready")


def test_a_failover_needs_no_operator_and_gets_its_event_afterwards(pg, kube):
    leader, known = pg.wait_leader(), pg.events("Failover")
    operated.scale_operator(kube, 0)
    with pg.losing_no_write():
        node = pg.node_of(leader)
        node.kill()
        pg.wait_other_leader(leader)
        pg.wait_service(60)
        node.start()
    operated.scale_operator(kube, 1)
    (told,) = wait_for("an Event", lambda: [text for text in pg.events("Failover") if text not in known], hint=pg.story)
    # The explanation depends on whether the lost member is back, and can tell its side.
    assert re.fullmatch(rf"{pg.wait_leader()} has taken over from {leader}\. .*{leader}.* Writes were unavailable for [\d.]+ s\.", told)
    pg.wait_reason("Ready")


def test_it_wakes_with_all_members_that_may_have_the_last_commits(pg):
    pg.lead_with("shop-2")
    with pg.losing_no_write():
        pg.patch(hibernated=True)
        pg.wait_reason("Hibernated")
        assert not pg.pods()
        wait_for("the end of the gateway", lambda: not pg.gateway_pods(), hint=pg.story)
        pg.change(hibernated=False, members=1)
    assert list(pg.pods()) == ["shop-0"]
    pg.change(members=2)


def test_a_backup_is_restored_into_another_namespace(pg, kube, bucket, tmp_path):
    pg.change(backup={"repositories": {"s3": repository(pg, bucket)}})
    pg.apply(operated.BACKUP)

    def outcome():
        status = json.loads(pg.kubectl("get", "pgb", "before-release", "--output=json"))["status"]
        return status["phase"] in ("Completed", "Failed") and status

    status = wait_for("the backup's end", outcome, 300, hint=pg.story)
    pg.kubectl("wait", "--for=condition=Complete", "pgb/before-release")
    assert (status["phase"], status["type"]) == ("Completed", "full"), status
    assert status["label"] in pg.ctl("backups")

    kube.kubectl("create", "namespace", "copies")
    operated.restrict(kube, "copies")
    copy = Operated(kube, "copies", str(tmp_path), "copy")
    copy.create(members=1, users={"shop": {}}, databases={"shop": {"owner": "shop"}}, deletionPolicy="Delete",
                backup={"origin": {"to": status["label"], "cluster": "shop", "repository": repository(copy, bucket)}})
    copy.wait_reason("Ready")
    assert query_as(copy, copy.login("shop"), "select sum(n) from kept") == "500500"

    copy.kubectl("delete", "pgc", "copy", "--timeout=200s")
    left = ("get", "pvc,secrets,configmaps,services,pods", "--output=name")
    wait_for("nothing but what the test has made", lambda: copy.kubectl(*left).split() == ["secret/s3", "configmap/kube-root-ca.crt"],
             hint=lambda: copy.kubectl(*left))


def test_a_deleted_resource_leaves_its_data_for_the_next_one(pg):
    spec, claims, login = pg.resource()["spec"], pg.uids_of_claims(), pg.login("reporting")
    with pg.losing_no_write():
        pg.kubectl("delete", "pgc", "shop")
        wait_for("the end of the pods", lambda: not pg.pods(), 200, hint=pg.story)
        pg.create(**spec)
        pg.wait_reason("Ready")
    assert (pg.uids_of_claims(), pg.login("reporting")) == (claims, login)
    assert query_as(pg, login, "select sum(n) from kept") == "500500"
