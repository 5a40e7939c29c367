"""What users and administrators do to a cluster. As in faults.py, each strikes when its context is entered, and ends when that is left.

Each makes sure that it has struck, and raises Missed otherwise, as it may beside another fault. What only SQL can undo has to wait until
all faults have ended: such a fault yields a repair, which is called until the cluster is well, and says whether there was nothing left to
do.
"""
import contextlib
import os
import pathlib
import shutil
import subprocess
import tempfile
import threading

from . import faults, libpq, paths, processes, witness
from .member import PASSWORDS
from .waiting import NOT_YET, wait_for

# The archive keeps nothing. Files in the cluster's directory make it slow, or hang. The command runs in a data directory.
ARCHIVE = {"archive_mode": "on", "max_wal_size": "128MB",
           "archive_command": "while test -e ../../../archive.hangs; do sleep 0.2; done; "
                              "if test -e ../../../archive.slow; then sleep 5; fi"}
ACCOUNTS = {"postgres": PASSWORDS["postgres"], "replicator": PASSWORDS["replicator"], "rewind_user": PASSWORDS["rewind"]}


class Missed(ValueError):
    pass


def prepare(cluster):
    witness.prepare(cluster)
    cluster.wait_healthy().sql("create table report ()")


def expect(what, condition):
    try:
        wait_for(what, condition, 5)
    except AssertionError as error:
        raise Missed(str(error)) from None


def primary_of(cluster):
    if leader := cluster.leader():
        return leader
    raise Missed("there is no primary")


def standbys_for(cluster, member):
    """A fault for standbys that is aimed at the leader strikes all of them, so that no switchover gets around it."""
    leader = primary_of(cluster)
    return [other for other in cluster.members if other is not leader] if member is leader else [member]


def session(member, user="postgres"):
    return libpq.Connection(f"host={member.directory} port={member.port} user={user} dbname=postgres connect_timeout=2")


@contextlib.contextmanager
def long_reader(cluster, member):
    """It holds a lock on a standby, and DDL on the primary makes replay wait for that."""
    standbys = standbys_for(cluster, member)
    with contextlib.ExitStack() as readers:
        for standby in standbys:
            readers.enter_context(session(standby)).value("begin; select count(*) from report")
        primary_of(cluster).sql("truncate report", timeout=5)
        waiting = "select pid from pg_locks where not granted"
        expect("replay to wait", lambda: any(standby.sql(waiting, timeout=2) for standby in standbys))
        yield


@contextlib.contextmanager
def connections_taken(member, user):
    """Like the pool of an application, it takes every connection that becomes free, also after a restart."""
    over, full = threading.Event(), threading.Event()

    def take():
        held = []
        while not over.is_set():
            try:
                held.append(session(member, user))
            except libpq.Refused as refusal:
                if "too many clients" in str(refusal) or "connection slots" in str(refusal):
                    full.set()
                for lost in [connection for connection in held if connection.has_news()]:
                    held.remove(lost)
                    lost.close()
                over.wait(0.2)
        for connection in held:
            connection.close()
    thread = threading.Thread(target=take)
    thread.start()
    try:
        expect("all connections to be in use", full.is_set)
        yield
    finally:
        over.set()
        thread.join()


def connections_full(cluster, member):
    return connections_taken(member, witness.USER)


def connections_full_of_superusers(cluster, member):
    return connections_taken(member, "postgres")


def set_passwords(primary, passwords):
    """The commit does not wait for standbys, which may be unable to log in."""
    changes = [f"alter role {role} password '{password}'" for role, password in passwords.items()]
    primary.sql("; ".join(["set synchronous_commit = local", *changes]), timeout=5)


@contextlib.contextmanager
def passwords_changed(cluster, member):
    """Of all accounts that pgherd uses."""
    def repair():
        primary = primary_of(cluster)
        wrong = {role: password for role, password in ACCOUNTS.items() if not witness.run_as(cluster, primary, role, password, "select")}
        if wrong:
            set_passwords(primary, wrong)
        return not wrong
    # A change whose answer does not come may have been made, so it is repaired, too.
    with contextlib.suppress(subprocess.TimeoutExpired):
        set_passwords(primary_of(cluster), dict.fromkeys(ACCOUNTS, "changed-by-sql"))
    yield repair


def acknowledge_notices(cluster):
    """An agent that has undone a change to its accounts says so until an administrator reloads it."""
    for name, status in cluster.statuses().items():
        if "accounts" in status.get("troubles", {}):
            cluster[name].request("POST", "/reload")


@contextlib.contextmanager
def archive_in_trouble(cluster, how):
    mark = pathlib.Path(cluster.directory, f"archive.{how}")
    mark.touch()
    try:
        primary = primary_of(cluster)
        for _ in range(3):
            primary.sql("set synchronous_commit = local; insert into attempts default values; select pg_switch_wal()", timeout=5)
        waiting = "select count(*) from pg_ls_archive_statusdir() where name like '%.ready'"
        expect("WAL to wait for the archive", lambda: int(primary.sql(waiting, timeout=2)) > 1)
        yield
    finally:
        mark.unlink(missing_ok=True)


def archive_slow(cluster, member):
    return archive_in_trouble(cluster, "slow")


def archive_hangs(cluster, member):
    return archive_in_trouble(cluster, "hangs")


def postmaster_hangs(cluster, member):
    return faults.stopped([member.postmaster])


@contextlib.contextmanager
def replay_paused(cluster, member):
    def repair():
        resume = "select 'resumed', pg_wal_replay_resume() where case when pg_is_in_recovery() then pg_is_wal_replay_paused() end"
        return not any([other.sql(resume) for other in cluster.members])
    paused = 0
    for standby in standbys_for(cluster, member):
        with contextlib.suppress(*NOT_YET):
            standby.sql("select pg_wal_replay_pause()", timeout=5)
            paused += 1
    if not paused:
        raise Missed("no standby takes the call")
    yield repair


@contextlib.contextmanager
def foreign_receiver(cluster, member):
    """pg_receivewal on the client's host confirms commits under the name of a standby."""
    primary, name = primary_of(cluster), standbys_for(cluster, member)[0].name
    folder = tempfile.mkdtemp(dir=cluster.directory)
    conninfo = f"host={primary.host.address} port={primary.port} user=replicator password={ACCOUNTS['replicator']} application_name={name}"
    words = [os.path.join(paths.postgres_bin(), "pg_receivewal"), "-w", "--synchronous", "-D", folder, "-d", conninfo]
    receiver = subprocess.Popen(cluster.client.command(words), stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    try:
        streams = f"select count(*) from pg_stat_replication where client_addr = '{cluster.client.address}' and flush_lsn is not null"
        expect("the receiver to stream", lambda: primary.sql(streams, timeout=2) != "0")
        yield
    finally:
        processes.end(receiver, 5)
        shutil.rmtree(folder)


def senders_stopped(primary):
    """Its standbys stay connected, and get nothing."""
    senders = primary.sql("select pid from pg_stat_replication where replay_lsn is not null", timeout=5)
    return faults.stopped([processes.Pid(pid) for pid in senders.split()])


@contextlib.contextmanager
def foreign_receiver_alone(cluster, member):
    """Only the foreign receiver gets WAL. What it confirms would be lost with the primary."""
    with foreign_receiver(cluster, member), senders_stopped(primary_of(cluster)):
        yield


USER_FAULTS = [long_reader, connections_full, connections_full_of_superusers, passwords_changed, archive_slow, archive_hangs,
               postmaster_hangs, replay_paused, foreign_receiver, foreign_receiver_alone]
