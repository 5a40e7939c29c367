"""An administrator changes pgherd's own accounts by SQL, at the worst moments. Each single change is in own_accounts_test.cc."""
import contextlib
import json
import os
import signal
import subprocess

import pytest

from herdtest import paths, processes
from herdtest.cluster import Cluster
from herdtest.local import LocalHerd
from herdtest.member import PASSWORDS
from herdtest.waiting import wait_for

CONFIGURED = {"postgres": PASSWORDS["postgres"], "replicator": PASSWORDS["replicator"], "rewind_user": PASSWORDS["rewind"]}
OTHER_PASSWORDS = "; ".join(f"alter role {user} password 'by-the-dba'" for user in CONFIGURED)


@pytest.fixture(scope="module")
def cluster():
    """Its agents log in over TCP, with a password, and each commit waits for a standby."""
    cluster = Cluster(store="sqlite", dcs={"synchronous_mode": "quorum", "synchronous_mode_strict": True})
    try:
        cluster.start().leader().sql("create role dba superuser login password 'dba'; create table written ()")
        yield cluster
    finally:
        cluster.close()


def psql(member, user, password, statement, more=""):
    dsn = f"host=127.0.0.1 port={member.port} user={user} password={password} dbname=postgres {more}"
    done = subprocess.run([paths.psql(), "-XAtqw", dsn, "-c", statement], capture_output=True, text=True, timeout=20, check=False)
    if done.returncode:
        raise ValueError(done.stderr)
    return done.stdout.strip()


def accounts_work(member, passwords=CONFIGURED):
    psql(member, "replicator", passwords["replicator"], "IDENTIFY_SYSTEM", "replication=true")
    psql(member, "rewind_user", passwords["rewind_user"], "select pg_read_binary_file('PG_VERSION')")
    return psql(member, "postgres", passwords["postgres"], "select true")


def wait_until_well(cluster, passwords=CONFIGURED):
    leader = cluster.wait_healthy()
    for member in cluster.members:
        wait_for(f"the accounts on {member.name}", lambda member=member: accounts_work(member, passwords), 30)
        wait_for(f"the usual pg_hba.conf on {member.name}", lambda member=member: "postgres" not in hba(member), 30)
    leader.sql("insert into written default values")

    def all_vote():
        return leader.sql("select count(*) from pg_stat_replication where sync_state = 'quorum'") == "2"
    wait_for("both standbys to confirm commits", all_vote, 30)
    return leader


def hba(member):
    with open(os.path.join(member.data_dir, "pg_hba.conf")) as file:
        return file.read()


@contextlib.contextmanager
def unseen_by(cluster, leader):
    """Meanwhile the leader's agent cannot undo anything."""
    brain = leader.brain
    processes.freeze(brain, cluster.store_file + "-lock")
    try:
        yield brain
    finally:
        processes.send(brain, signal.SIGCONT)


def change_everywhere(leader, statements):
    psql(leader, "dba", "dba", f"set synchronous_commit = remote_apply; {statements}")


def switch_over(cluster, leader, successor):
    status, text = leader.request("POST", "/switchover", {"leader": leader.name, "candidate": successor.name}, timeout=60)
    assert status == 200, text + cluster.story()


def test_a_switchover_right_after_a_change(cluster):
    leader = wait_until_well(cluster)
    successor = cluster.standbys()[0]
    change_everywhere(leader, OTHER_PASSWORDS)
    switch_over(cluster, leader, successor)
    assert wait_until_well(cluster) is successor


@pytest.mark.parametrize("change", [
    OTHER_PASSWORDS + "; revoke execute on function pg_read_binary_file(text) from rewind_user",
    "alter role postgres nologin; drop role replicator"], ids=["passwords", "logins"])
def test_the_next_leader_undoes_what_a_lost_one_has_not(cluster, change):
    leader = wait_until_well(cluster)
    with unseen_by(cluster, leader):
        change_everywhere(leader, change)
        leader.kill_all()
    # A new leader is not replaced within its first lease, and standbys that are locked out wait for one more to end.
    cluster.wait_leader(leader, 3 * cluster.dcs["ttl"])
    leader.start()
    assert wait_until_well(cluster) is not leader


def test_all_members_start_with_passwords_that_are_refused(cluster):
    leader = wait_until_well(cluster)
    standbys = cluster.standbys()
    with unseen_by(cluster, leader):
        change_everywhere(leader, OTHER_PASSWORDS)
        for member in [*standbys, leader]:
            member.kill_all()
    cluster.start()
    wait_until_well(cluster)


@pytest.mark.long
def test_a_leader_that_is_locked_out_hands_over_and_comes_back(cluster):
    leader = wait_until_well(cluster)
    with unseen_by(cluster, leader) as brain:
        change_everywhere(leader, "alter role postgres nologin")
        processes.send(brain, signal.SIGKILL)
    cluster.wait_leader(leader, 60)
    wait_until_well(cluster)


def configure(member, passwords):
    with open(member.config_file) as file:
        config = json.load(file)
    for user in config["postgresql"]["authentication"].values():
        user["password"] = passwords[user["username"]]
    member.write_configuration(config)
    assert member.request("POST", "/reload")[0] == 202


def test_patronis_way_to_rotate_passwords_ends_with_the_new_ones_despite_a_failover(cluster):
    leader = wait_until_well(cluster)
    standbys = cluster.standbys()
    new = dict.fromkeys(CONFIGURED, "by-the-dba")
    change_everywhere(leader, OTHER_PASSWORDS)
    wait_for("the configured passwords to be back", lambda: accounts_work(leader), 30)
    configure(leader, new)
    for member in cluster.members:
        wait_for(f"the new passwords on {member.name}", lambda member=member: accounts_work(member, new), 30)
    leader.kill_all()
    successor = cluster.wait_leader(leader)
    leader.start()
    wait_for("the former leader to stream", lambda: leader.status()["replication_state"] == "streaming", 60)
    assert accounts_work(successor, new)
    for member in standbys:
        configure(member, new)
    wait_until_well(cluster, new)
    for member in cluster.members:
        configure(member, CONFIGURED)
    wait_until_well(cluster)


def test_the_steward_undoes_changes_to_its_roles():
    herd = LocalHerd()
    try:
        document = os.path.join(herd.parent, "cluster.yml")
        with open(document, "w") as file:
            json.dump({"name": "local", "members": 1, "monitoring": {"enabled": True}}, file)
        herd.start(document)

        def sql(statement):
            return herd.psql(herd.dsn(), statement)

        def roles_work():
            sql("select pg_terminate_backend(pid) from pg_stat_activity "
                "where usename like 'pgherd_pooler%' and application_name not like 'pgherd%'")
            monitor = ("select rolcanlogin and rolconnlimit < 0 and pg_has_role(oid, 'pg_monitor', 'usage') "
                       "from pg_roles where rolname = 'pgherd_monitor'")
            return sql(monitor) == "t" and herd.psql(herd.dsn("pooler_port", more="connect_timeout=2"), "select 1")
        wait_for("the roles", roles_work, 60)
        for number, change in enumerate([
                "alter role pgherd_pooler_1 connection limit 0 noinherit; alter role pgherd_monitor nologin connection limit 0",
                "revoke select on pg_authid from pgherd_pooler; revoke pg_monitor from pgherd_monitor",
                "alter role pgherd_pooler_1 set session_preload_libraries = missing",
                "alter role pgherd_pooler_1 password 'other'"]):
            sql(change)
            herd.configure(postgresql__parameters__work_mem=f"{5 + number}MB")  # the steward looks now, not within minutes
            wait_for(f"the end of: {change}", roles_work, 20)
    finally:
        herd.close()
