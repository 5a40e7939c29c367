"""A cluster as it is in production: with clients, dirty buffers, and much WAL since the last checkpoint."""
import contextlib
import os
import subprocess
import threading
from collections.abc import Iterator

from . import paths, processes
from .cluster import Cluster
from .member import Member
from .waiting import meanwhile, wait_for

ACCOUNTS_IN_A_BRANCH = 100_000
ACCOUNTS_AT_ONCE = 25_000
CLIENTS, TRANSACTIONS_A_SECOND = 8, 200


def settings(wal_gb: float) -> dict[str, str]:
    """With these PostgreSQL begins no checkpoint of its own before that much WAL is written."""
    return {"shared_buffers": "1GB", "wal_keep_size": "4GB", "checkpoint_timeout": "30min",
            "max_wal_size": f"{max(4096, round(wal_gb * 2.3 * 1024))}MB"}


def pgbench(cluster: Cluster, *words: str, timeouts: str = "") -> list[str]:
    target = f"target_session_attrs=read-write {timeouts}"
    return list(cluster.client.command([os.path.join(paths.postgres_bin(), "pgbench"), *words, f"{cluster.dsn()} {target}"]))


def fill(cluster: Cluster, scale: int) -> None:
    """The connection has no timeouts, because tcp_user_timeout would end the COPY if a busy server stopped reading."""
    done = subprocess.run(pgbench(cluster, "--initialize", "--quiet", f"--scale={scale}"), capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr


def wait_for_replay(leader: Member) -> None:
    end = leader.sql("select pg_current_wal_flush_lsn()")
    wait_for("the standbys to replay", lambda: leader.sql(f"select bool_and(replay_lsn >= '{end}') from pg_stat_replication") == "t", 300)


def write_wal(leader: Member, wal_gb: float) -> None:
    """Writes a checkpoint, and then updates the accounts in turn until there is that much WAL behind it."""
    leader.sql("checkpoint", timeout=600)
    accounts = int(leader.sql("select count(*) from pgbench_branches")) * ACCOUNTS_IN_A_BRANCH
    first = 0
    while float(leader.sql("select pg_current_wal_lsn() - redo_lsn from pg_control_checkpoint()")) < wal_gb * 2**30:
        leader.sql(f"update pgbench_accounts set abalance = abalance + 1 where aid > {first} and aid <= {first + ACCOUNTS_AT_ONCE}",
                   timeout=600)
        first = (first + ACCOUNTS_AT_ONCE) % accounts
    wait_for_replay(leader)


@contextlib.contextmanager
def clients(cluster: Cluster) -> Iterator[None]:
    """pgbench ends when it loses its server, so it is started again and again."""
    def run(ended: threading.Event) -> None:
        while not ended.is_set():
            words = pgbench(cluster, "--no-vacuum", f"--client={CLIENTS}", f"--rate={TRANSACTIONS_A_SECOND}", "--time=86400",
                            timeouts="connect_timeout=2 tcp_user_timeout=1000 keepalives_idle=1 keepalives_interval=1")
            process = subprocess.Popen(words, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
            while process.poll() is None and not ended.wait(0.5):
                pass
            processes.end(process, 5)
    with meanwhile(run):
        yield
