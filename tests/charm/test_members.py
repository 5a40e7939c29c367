"""Three units of the charm: what members have to do with one another."""
import datetime
import json
import os
import re
import subprocess

import pytest

from herdtest import paths

from alone import Together
from partners import Partners

STREAMS = "select count(*) from pg_stat_replication join pg_stat_ssl using (pid) where ssl and state = 'streaming'"


PASSWORDS = ("operator-password", "replication-password", "rewind-password", "patroni-password", "monitoring-password")
WRITE = "create table written (at timestamptz default clock_timestamp());\ninsert into written default values \\watch 0.05\n"


def begin_as_a_former_build(juju):
    """Its secret has no authority for the members. Nobody leads who could make one."""
    state = juju.state
    state["secrets"] = {"secret0": {"label": "database-peers.pgherd.app", "owner": "application", "access": [],
                                    "content": {name: f"{name}-of-a-former-build" for name in PASSWORDS}}}
    state["relations"]["database-peers:0"]["bags"]["pgherd"] = {"passwords": "1"}
    juju.change(**{**state, "leader": "none"})


@pytest.fixture(scope="module")
def charm():
    charm = Together(3, begin_as_a_former_build)
    try:
        charm.until("three active units", charm.is_active, 120)
        yield charm
    finally:
        charm.close()


class Writer:
    """One session that writes all the time. It does not connect again."""
    def __init__(self, charm):
        self.charm = charm
        password = charm.juju.action(charm.primary(), "get-password")[0]["password"]
        self.process = subprocess.Popen(
            charm.containers[charm.primary()].inside(["psql", "-Xq", f"postgresql://operator:{password}@127.0.0.1/postgres", "-v", "ON_ERROR_STOP=1"]),
            stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, text=True)
        self.process.stdin.write(WRITE)
        self.process.stdin.flush()

    def wait_for_a_write(self):
        def written():
            return int(self.charm.ask_primary("select count(*) from written"))
        before = written()
        self.charm.until("a write", lambda: written() > before, 10)

    def stop(self):
        self.process.kill()
        self.process.communicate()


def issuers(charm):
    """Of the certificates that members show one another."""
    lines = [line.strip() for unit in charm.containers for line in charm.served_certificate(8008, unit).splitlines()]
    return {line for line in lines if line.startswith("Issuer: ")}


def test_they_get_an_authority_and_its_successor_while_they_run(charm):
    today = datetime.datetime.now(datetime.timezone.utc)
    assert charm.ask_primary(STREAMS) == "0"
    writer = Writer(charm)
    charm.juju.change(leader="pgherd/0")
    signers = []
    # After two thirds of its 20 years an authority gets a successor, which signs when all have trusted it for long.
    for years_ago in (17, 3.5, 0):
        charm.juju.now = today - datetime.timedelta(days=365.25 * years_ago)
        charm.everywhere("update-status")
        charm.everywhere("database-peers-relation-changed", JUJU_RELATION_ID="database-peers:0")
        charm.until("certificates of one authority", lambda: len(issuers(charm)) == 1, 30)
        signers += issuers(charm)
        charm.until("members that verify one another", lambda: charm.ask_primary(STREAMS) == "2", 30)
        assert charm.ask_primary("select count(pg_terminate_backend(pid)) from pg_stat_replication") == "2"
        charm.until("streams that are verified anew", lambda: charm.ask_primary(STREAMS) == "2", 30)
    writer.wait_for_a_write()
    writer.stop()
    assert signers[0] == signers[1] != signers[2], signers
    charm.juju.now = None


def test_whoever_enters_a_container_can_ask_and_change_the_cluster(charm):
    container = charm.containers["pgherd/2"]

    def ctl(*words):  # with the variable that the image has, and this test's store
        return container.run([os.path.abspath(paths.PGHERD), "ctl", *words],
                             env={"PATRONICTL_CONFIG_FILE": "/run/pgherd/agent.d", "PATRONI_ETCD3_HOSTS": charm.etcd.endpoint})
    charm.until("two members that stream", lambda: ctl("list").stdout.count("streaming") == 2, 30)
    done = ctl("reload", "pgherd", "--force")
    assert done.returncode == 0, done


def test_they_verify_one_another(charm):
    assert charm.ask_primary(STREAMS) == "2"
    members = charm.containers["pgherd/0"].run(["curl", "-s", "http://127.0.0.1:8008/cluster"]).stdout
    assert members.count('"api_url":"https://') == 3, members


@pytest.fixture(scope="module")
def partners(charm):
    partners = Partners(charm)
    yield partners
    partners.close()


def stream_anew(charm):
    former = charm.ask_primary("select array_agg(pid) from pg_stat_replication")
    assert charm.ask_primary("select count(pg_terminate_backend(pid)) from pg_stat_replication") == "2"
    charm.until("streams that are verified anew", lambda: charm.ask_primary(f"{STREAMS} and pid <> all ('{former}')") == "2", 30)


def test_standbys_verify_a_primary_whose_certificate_for_clients_has_a_chain(charm, partners):
    authority = partners.relate("certificates:8", "ca", "IntermediateAuthority", {"name": "whole", "with_root": True})
    authority.answer()
    charm.until("its certificate", lambda: "CN = whole" in charm.served_certificate(5432, charm.primary()), 30)
    stream_anew(charm)
    authority.leave()


def test_they_change_to_certificates_of_an_authority_that_names_no_root_while_they_run(charm, partners):
    partners.relate("peer-certificates:9", "vault", "IntermediateAuthority", {"name": "vault", "with_root": False}).answer()
    charm.until("its certificates", lambda: all("CN = vault" in charm.served_certificate(port, unit)
                                                for unit in charm.containers for port in (5432, 8008)), 30)
    stream_anew(charm)
    # A standby's hook asks the primary's agent.
    assert charm.juju.action(min(charm.standbys()), "pre-refresh-check") == ({"result": "Charm is ready for refresh"}, None)


def test_commits_stay_synchronous_while_juju_cannot_tell_the_number_of_units(charm):
    charm.juju.change(goal_fails=True)
    charm.everywhere("update-status")
    charm.juju.change(goal_fails=False)
    configuration = json.loads(charm.containers["pgherd/0"].run(["curl", "-s", "http://127.0.0.1:8008/config"]).stdout)
    assert (configuration["synchronous_mode"], configuration["synchronous_node_count"]) == ("quorum", 2)


def test_the_cluster_hears_of_a_repository_when_the_primary_has_its_keys(charm):
    primary = charm.primary()
    charm.juju.change(leader=next(unit for unit in charm.containers if unit != primary))
    charm.juju.relate("s3-parameters:6", "s3-integrator", {"bucket": "b", "endpoint": "https://127.0.0.1:1", "access-key": "k", "secret-key": "s"})
    for unit in sorted(charm.containers, key=lambda unit: unit == primary):
        charm.hook(unit, "s3-parameters-relation-changed", JUJU_RELATION_ID="s3-parameters:6")
    container = charm.containers[primary]
    charm.until("the steward's file for pgBackRest", lambda: "s3-bucket=b" in container.run(["cat", "/var/lib/postgresql/steward/pgbackrest.conf"]).stdout, 30)
    assert "cannot use repository" not in container.story()
    charm.juju.unrelate("s3-parameters:6")
    charm.everywhere("s3-parameters-relation-broken", JUJU_RELATION_ID="s3-parameters:6")


def test_a_backup_reads_a_standby_whose_server_admits_only_the_applications_units(charm, bucket):
    primary = charm.containers[charm.primary()]
    standbys = charm.standbys()
    charm.relate_s3(bucket)
    assert charm.juju.action("pgherd/0", "create-backup") == ({"backup-status": "backup created"}, None)
    assert charm.last_backup_has_read_a_standby(), charm.story()

    def greeting(name):
        files = f"/run/pgherd/charm/tls/{name}"
        return primary.run(["openssl", "s_client", "-tls1_2", "-connect", f"{charm.hosts[min(standbys)].address}:8432",
                            "-cert", f"{files}.crt", "-key", f"{files}.key"], stdin=subprocess.DEVNULL)
    assert greeting("backup").returncode == 0
    assert "alert unknown ca" in greeting("tls").stderr  # The related authority has signed this one.

    charm.unrelate_s3()
    for container in standbys.values():
        charm.until("the server's end", lambda: "pgbackrest server" not in container.services())
        container.ask_pebble("replan")
        assert container.services() == {"postgresql", "metrics_server"}


def test_a_standby_is_promoted_by_an_action_and_the_statuses_follow(charm):
    former = charm.primary()
    chosen = next(unit for unit in charm.containers if unit != former)
    charm.until("a synchronous standby", lambda: re.search(
        '"(sync|quorum)_standby":true', charm.containers[chosen].run(["curl", "-s", "http://127.0.0.1:8008/patroni"]).stdout))
    assert charm.juju.action(chosen, "promote-to-primary", scope="unit") == ({}, None)
    charm.until("the new statuses", lambda: (charm.juju.status(chosen), charm.juju.status(former)) == (("active", "Primary"), ("active", "Standby")))
    assert charm.juju.action(former, "get-primary") == ({"primary": chosen}, None)


def test_the_statuses_tell_of_missing_members_and_of_a_missing_primary_and_heal_by_themselves(charm):
    """No hook runs here but those that Pebble's checks make."""
    primary, (first, second) = charm.primary(), charm.standbys()

    def shows(unit, *status):
        charm.until(f"{unit} to show {status}", lambda: charm.juju.status(unit) == status)
    commits_wait = f"Commits on {primary.replace('/', '-')} are waiting for synchronous standbys that do not acknowledge them. Bring a standby back online."
    for unit, status in ((first, ("active", "Primary (degraded)")), (second, ("waiting", commits_wait))):
        charm.containers[unit].ask_pebble("stop", "postgresql")
        shows(unit, "waiting", "awaiting for cluster to start")
        shows(primary, *status)
    charm.containers[primary].ask_pebble("stop", "postgresql")
    charm.containers[first].ask_pebble("start", "postgresql")  # It may lack commits, so it does not take over.
    shows(first, "waiting", "awaiting for primary endpoint to be ready")
    for unit in (primary, second):
        charm.containers[unit].ask_pebble("start", "postgresql")
    charm.until("three active units", charm.is_active)
