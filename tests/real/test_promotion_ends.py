"""Once the old primary is stopped or lost, nothing that users do holds the new one up, or the standby that it needs.

Readers may hold up replay for ever here, and commands that hang do so for five minutes. So each wait would outlast its test."""
import contextlib
import json
import os
import pathlib
import shutil
import signal
import subprocess
import tempfile

import pytest

from herdtest import libpq, processes
from herdtest.cluster import SHORT_LEASE, Cluster
from herdtest.local import LocalHerd
from herdtest.s3 import S3Server
from herdtest.waiting import wait_for

SOON = 20  # seconds, on a busy machine


@pytest.fixture(scope="module")
def shared_cluster():
    archive = pathlib.Path(tempfile.mkdtemp(prefix="pgherd-archive-"))
    shutil.chown(archive, "postgres")

    def unless(switch, seconds=300):
        return f"test ! -e {archive}/{switch} || sleep {seconds}"

    parameters = {"max_connections": 25, "max_wal_senders": 5, "max_standby_streaming_delay": -1, "max_standby_archive_delay": -1,
                  "autovacuum": "off", "archive_mode": "on",
                  "archive_command": f"{unless('archiving-hangs')}; cp %p {archive}/%f.new && mv {archive}/%f.new {archive}/%f"}
    recovery = {"restore_command": f"{unless('restoring-hangs')}; {unless('restoring-is-slow', 1)}; false",
                "recovery_end_command": unless("ending-hangs")}
    cluster = Cluster(lease=SHORT_LEASE, store="sqlite", dcs={"synchronous_mode": "quorum", "postgresql": {
        "use_pg_rewind": True, "use_slots": True, "parameters": parameters, "recovery_conf": recovery}})
    cluster.archive = archive
    try:
        cluster.start().leader().sql("create table probe (n int)")
        yield cluster
    finally:
        cluster.close()
        shutil.rmtree(archive)


@pytest.fixture
def cluster(shared_cluster):
    for member in shared_cluster.members:
        if not member.process:
            member.start()
    shared_cluster.wait_healthy()
    wait_for("two voters", lambda: sum(bool(row.get("quorum_standby")) for row in shared_cluster.statuses().values()) == 2)
    return shared_cluster


@pytest.fixture
def held():
    """Sessions and switches that last until the end of the test."""
    with contextlib.ExitStack() as stack:
        yield stack


def switch_on(held, cluster, name):
    (cluster.archive / name).touch()
    held.callback((cluster.archive / name).unlink, missing_ok=True)


def session(held, member, more=""):
    return held.enter_context(libpq.Connection(f"host={member.directory} port={member.port} user=postgres dbname=postgres {more}"))


def use_up(held, member, more=""):
    with pytest.raises(libpq.Refused, match="too many clients|max_wal_senders"):
        for _ in range(100):
            session(held, member, more)


def replay_everything(leader, standbys):
    end = leader.sql("select pg_logical_emit_message(true, '', '')")
    for standby in standbys:
        wait_for("replay", lambda standby=standby: standby.sql(f"select pg_last_wal_replay_lsn() >= '{end}'") == "t")


def begin_switchover(cluster, held, leader, candidate):
    words = cluster.ctl("switchover", "--leader", leader.name, "--candidate", candidate.name, "--force")
    command = subprocess.Popen(words, stdout=subprocess.DEVNULL, stdin=subprocess.DEVNULL)
    held.callback(processes.end, command)


def wait_for_primary(cluster, members, deadline=SOON):
    """Without a connection, and until another one of the members has its commits."""
    def found():
        statuses = [member.status() for member in members]
        primaries = [member for member, status in zip(members, statuses, strict=True) if "location" in status.get("xlog", {})]
        streaming = [status for status in statuses if status.get("replication_state") == "streaming"]
        return len(primaries) == 1 and primaries[0].status()["timeline"] in [status["timeline"] for status in streaming] and primaries[0]
    try:
        return wait_for("a primary with a standby", found, deadline)
    except AssertionError as error:
        raise AssertionError(f"{error}\n{cluster.story()}") from None


# What a reader does, what the primary does then, and what replay waits for.
OBSTACLES = {
    "lock": ("begin; select count(*) from report", "alter table report add column m int", "relation"),
    "snapshot": ("begin isolation level repeatable read; select count(*) from report",
                 "delete from report where n > 1; vacuum (truncate off) report", "RecoveryConflictSnapshot"),
    "pin": ("begin; declare c cursor for select * from report; fetch c", "vacuum (truncate off) report", "BufferPin"),
    "pause": ("select pg_wal_replay_pause()", "insert into report values (0)", "RecoveryPause"),
}


@pytest.mark.parametrize("obstacle", OBSTACLES)
def test_readers_hold_up_neither_the_promotion_nor_the_standby_that_follows(cluster, held, obstacle):
    reading, writing, wait_event = OBSTACLES[obstacle]
    leader, standbys = cluster.leader(), cluster.standbys()
    leader.sql("drop table if exists report; create table report as select generate_series(1, 100) n")
    leader.sql("begin; insert into report values (0); rollback")  # a row that VACUUM removes without regard to snapshots
    replay_everything(leader, standbys)
    bystanders = [session(held, standby) for standby in standbys]
    for standby in standbys:
        session(held, standby).value(reading)
    for statement in writing.split("; "):
        leader.sql(statement)
    for standby in standbys:
        wait_for("replay to wait", lambda standby=standby: standby.sql(
            "select wait_event from pg_stat_activity where backend_type = 'startup'") == wait_event, SOON)
    leader.sql("insert into probe values (1)")
    rows = leader.sql("select count(*) from probe")

    if obstacle == "lock":
        leader.kill_all()
    else:
        begin_switchover(cluster, held, leader, standbys[0])
    new = wait_for_primary(cluster, standbys)
    assert new.sql("select count(*) from probe") == rows
    new.sql("insert into probe values (2)")
    assert [bystander.value("select 1") for bystander in bystanders] == ["1", "1"]


def test_a_failover_needs_no_free_connection(cluster, held):
    leader, standbys = cluster.leader(), cluster.standbys()
    postmasters = [standby.postmaster for standby in standbys]
    timeline = leader.status()["timeline"]
    for standby in standbys:
        # The new brain has no session yet, and the place of the former one is taken.
        processes.send(standby.guard, signal.SIGSTOP)
        own = standby.sql("select pid from pg_stat_activity where application_name = 'pgherd'").split()
        processes.send(standby.brain, signal.SIGKILL)
        processes.wait_gone([int(pid) for pid in own])
        use_up(held, standby)
        use_up(held, standby, "replication=database")
        processes.send(standby.guard, signal.SIGCONT)
    for standby in standbys:
        wait_for("the new brain to see its server", lambda standby=standby: standby.status()["replication_state"] == "streaming", SOON)

    leader.kill_all()
    new = wait_for_primary(cluster, standbys, 30)
    assert new.status()["timeline"] == timeline + 1
    assert [standby.postmaster for standby in standbys] == postmasters


def test_a_hanging_archive_holds_up_no_switchover_and_gets_every_file_later(cluster, held):
    leader, standbys = cluster.leader(), cluster.standbys()
    switch_on(held, cluster, "archiving-hangs")
    files = [leader.sql("insert into probe values (3); select pg_walfile_name(pg_switch_wal())") for _ in range(2)]
    contents = [pathlib.Path(leader.data_dir, "pg_wal", name).read_bytes() for name in files]
    begin_switchover(cluster, held, leader, standbys[0])
    assert wait_for_primary(cluster, standbys) is standbys[0]
    assert not any((cluster.archive / name).exists() for name in files)

    cluster.wait_healthy()
    (cluster.archive / "archiving-hangs").unlink()
    for member in cluster.members:  # the store answers again
        for pid in member.family():
            if processes.command_line(pid) == ["sleep", "300"]:
                processes.send(pid, signal.SIGTERM)
    wait_for("the files in the archive", lambda: [(cluster.archive / name).read_bytes() for name in files] == contents, SOON)
    wait_for("nothing to be left", lambda: not list(pathlib.Path(leader.disk).glob("data.unarchived-*")), SOON)


@pytest.mark.long
def test_a_silent_bucket_holds_up_no_switchover_and_gets_every_file_later(held):
    herd = held.enter_context(contextlib.closing(LocalHerd()))
    bucket = S3Server(os.path.join(herd.parent, "s3"))
    held.callback(bucket.stop)
    held.callback(herd.purge)
    bucket.use_secret("the-right-secret")
    bucket.start()
    document = pathlib.Path(herd.parent, "cluster.yml")
    document.write_text(json.dumps({"backup": {"repositories": {"s3": bucket.repository()}}}))
    herd.start(str(document))
    herd.wait_healthy()
    herd.ctl("backup")
    primary = herd.dsn(more="target_session_attrs=read-write")
    fill_a_file = "select pg_walfile_name(pg_switch_wal()) from pg_logical_emit_message(true, '', '')"

    def kept():
        return {path.name for path in pathlib.Path(herd.directory).glob("*/data.unarchived-*/*")}

    processes.send(bucket.process.pid, signal.SIGSTOP)
    try:
        files = [herd.psql(primary, fill_a_file) for _ in range(2)]
        herd.ctl("switchover", "--force")
        wait_for("the files to be kept", lambda: kept() >= set(files), SOON)
    finally:
        processes.send(bucket.process.pid, signal.SIGCONT)
    wait_for("the files in the bucket", lambda: all(list(pathlib.Path(bucket.folder).rglob(f"{name}-*")) for name in files), 60)
    wait_for("nothing to be left", lambda: not kept(), SOON)


@pytest.mark.parametrize("trouble", [pytest.param("restoring-is-slow", marks=pytest.mark.long), "restoring-hangs"])
def test_a_cluster_that_lost_its_power_finds_a_leader_without_its_archive(cluster, held, trouble):
    leader, standbys = cluster.leader(), cluster.standbys()
    leader.sql("insert into probe values (4)")
    rows = leader.sql("select count(*) from probe")
    for member in cluster.members:  # none sees the end of the others
        processes.send(member.brain, signal.SIGSTOP)
    for member in cluster.members:
        member.kill_all()
    switch_on(held, cluster, trouble)
    switch_on(held, cluster, "ending-hangs")
    for standby, junk in zip(standbys, [b"", b"\0" * 80], strict=True):
        pathlib.Path(standby.data_dir, "postmaster.pid").write_bytes(junk)
        pathlib.Path(standby.directory, f".s.PGSQL.{standby.port}.lock").write_bytes(junk)
        pathlib.Path(standby.data_dir, "recovery.signal").touch()
        standby.start()
    new = wait_for_primary(cluster, standbys, 40)
    assert new.sql("select count(*) from probe") == rows
    assert not os.path.exists(f"{new.data_dir}/recovery.signal")


@pytest.mark.long
def test_a_primary_whose_postmaster_hangs_is_replaced(cluster):
    leader, standbys = cluster.leader(), cluster.standbys()
    postmaster = leader.postmaster
    processes.send(postmaster, signal.SIGSTOP)
    wait_for_primary(cluster, standbys, 30).sql("insert into probe values (5)")
    assert not processes.alive(postmaster)
    cluster.wait_healthy()


@pytest.mark.programs(postgres="newest")
def test_defaults_of_the_newest_postgresql_do_not_reach_the_agents_sessions():
    cluster = Cluster(lease=SHORT_LEASE, store="sqlite", names=("a",))
    try:
        leader = cluster.start().leader()
        leader.sql("create function refuse() returns event_trigger language plpgsql as $$ begin"
                   " if current_setting('application_name') = 'pgherd' then raise 'no'; end if; end $$;"
                   "create event trigger refuse on login execute function refuse();"
                   "alter role postgres set transaction_timeout = '1ms'")
        brain = leader.brain
        processes.send(brain, signal.SIGKILL)
        wait_for("the new brain to see its server", lambda: leader.brain != brain and "location" in leader.status()["xlog"], SOON)
    finally:
        cluster.close()
