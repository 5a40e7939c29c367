"""`./dev bench ha --machines`: three machines from `pgherd init` and `pgherd join`, with etcd on the members and on their disk."""
import collections
import json
import random
import time
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path

from herdtest import joined
from herdtest.booted import Machine

Figures = dict[str, float]
LEASE = 8  # seconds; a leader is left alone until it has led for so long
BULK_SCALE = 200  # of pgbench: 3 GB
WATCH_EVERY = 0.2  # seconds
# The writer's statement, what it waits for, and how much WAL no standby has flushed yet.
WATCH = f"""select query_start, coalesce(wait_event, 'CPU'), (select min(pg_current_wal_insert_lsn() - flush_lsn) from pg_stat_replication)
from pg_stat_activity where application_name = 'pgherd writes' and state = 'active' \\watch {WATCH_EVERY}"""


def etcd_status(machine: Machine) -> tuple[bool, int]:
    """Whether its etcd is the leader, and the Raft term."""
    status = json.loads(machine.run(f"{joined.ETCDCTL} endpoint status -w json").stdout)[0]["Status"]
    return status["leader"] == status["header"]["member_id"], status["raftTerm"]


def double_leader(cluster: joined.Cluster) -> Machine:
    """Makes etcd's leader the primary."""
    while True:
        cluster.wait_healthy()
        machine = next(machine for machine in cluster.machines if etcd_status(machine)[0])
        cluster.switch_to(machine)
        time.sleep(LEASE + 2 * random.random())
        if etcd_status(machine)[0]:
            return machine


def gap_around(cluster: joined.Cluster, dsn: str, patience: str, event: Callable[[], object]) -> Figures:
    writer = cluster.site.start_writer(dsn, patience=patience)
    event()
    time.sleep(1.5)
    writer.wait_for_a_write()
    report = writer.finish()
    return {"gap_s": report["longest_gap_s"], "lost": report["lost"]}


def host_lost(cluster: joined.Cluster) -> Figures:
    leader = double_leader(cluster)
    figures = gap_around(cluster, cluster.dsn(5432), "500ms", leader.cut_power)
    leader.power_on()
    return figures


def planned(event: Callable[[Machine], object]) -> Callable[[joined.Cluster], Figures]:
    """The client uses a standby's pooler."""
    def scenario(cluster: joined.Cluster) -> Figures:
        leader = double_leader(cluster)
        standby = next(machine for machine in cluster.machines if machine is not leader)
        return gap_around(cluster, cluster.dsn(6432, [standby]), "60s", lambda: event(leader))
    return scenario


def slowest_statement(watched: str) -> Figures:
    """Returns how long the writer's slowest statement spent in each of PostgreSQL's wait events."""
    statements = collections.defaultdict(list)
    for began, event, unflushed in (line.split("|") for line in watched.splitlines() if line.count("|") == 2):
        statements[began].append((event, int(unflushed or 0)))
    slowest = max(statements.values(), key=len)
    waits = collections.Counter(event for event, _ in slowest)
    return {**{f"{event}_s": count * WATCH_EVERY for event, count in waits.items()}, "unflushed_mb": slowest[0][1] / 1e6}


def bulk_load(cluster: joined.Cluster) -> Figures:
    leader = double_leader(cluster)
    dsn = cluster.dsn(5432) + " target_session_attrs=read-write"

    def timeline() -> int:
        return int(cluster.site.psql(dsn, "select pg_walfile_name(pg_current_wal_lsn())")[:8], 16)
    before, term, began = timeline(), etcd_status(leader)[1], time.monotonic()
    leader.write("watch.sql", WATCH)
    with leader.start("pgherd ctl psql -At <watch.sql >/run/watched") as watcher:
        figures = gap_around(cluster, dsn, "60s", lambda: leader.run(f"pgbench -iq -I dtGvp -s {BULK_SCALE} '{dsn}'", timeout=550))
        watcher.kill()
    figures |= slowest_statement(leader.run("cat /run/watched").stdout)
    return figures | {"load_s": time.monotonic() - began, "failovers": timeline() - before, "etcd_elections": etcd_status(leader)[1] - term}


SCENARIOS = {"host-lost": host_lost, "switchover": planned(lambda leader: leader.run("pgherd ctl switchover --force")),
             "reboot": planned(Machine.reboot), "bulk-load": bulk_load}


def measure(names: Sequence[str], runs: int, logs: str | None) -> Iterator[dict[str, object]]:
    # The three machines share the host's memory.
    with joined.cluster(3, on_disk=True, parameters={"shared_buffers": "1GB"}) as cluster:
        for name in names:
            for run in range(runs):
                yield {"system": "pgherd", "sync": "quorum", "scenario": name, "run": run, **SCENARIOS[name](cluster)}
        if logs:
            Path(logs).mkdir(parents=True, exist_ok=True)
            for machine in cluster.machines:
                Path(logs, f"{machine}.log").write_text(machine.journal())
