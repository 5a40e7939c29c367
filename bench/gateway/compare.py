"""The gateway beside a direct connection, PgBouncer, HAProxy, and Patroni behind HAProxy, in one run. See docs/benchmarks.md."""
import argparse
import contextlib
import functools
import os
import pathlib
import re
import resource
import statistics
import subprocess
import threading
import time
from collections.abc import Callable, Mapping

import peers
import pool

from herdtest import libpq, paths, programs
from herdtest.gateways import GatewayHerd, cluster
from herdtest.machines import Machine, rendered_machines, settled_leader
from herdtest.member import PASSWORDS
from herdtest.net import Loopback
from herdtest.waiting import meanwhile, wait_for

RENDERED_TTL = 8
COPIED_ROWS = 1_000_000
SPARE_CONNECTIONS = 50
BUFFERED_BLOCKS = """select relfilenode, relblocknumber from pg_buffercache
    where reldatabase = (select oid from pg_database where datname = current_database()) and relforknumber = 0
    and relfilenode in (pg_relation_filenode('pgbench_accounts'), pg_relation_filenode('pgbench_accounts_pkey'))"""


def spread(values: list[float], digits: int = 0) -> str:
    return f"{statistics.median(values):.{digits}f} ({min(values):.{digits}f}–{max(values):.{digits}f})"


def tool(name: str, *words: str) -> list[str]:
    return [os.path.join(paths.postgres_bin(), name), *words]


def fill(dsn: str, scale: int) -> None:
    subprocess.run(tool("pgbench", "-iq", f"-s{scale}", dsn), check=True, capture_output=True)


def pgbench(dsn: str, clients: int, seconds: int) -> float:
    said = subprocess.check_output(tool("pgbench", "-nS", f"-c{clients}", f"-T{seconds}", dsn), text=True)
    return float(re.findall(r"tps = ([\d.]+)", said)[0])


def copy(dsn: str, command: str, rows: pathlib.Path) -> float:
    """MB a second."""
    with rows.open() as source:
        began = time.monotonic()
        subprocess.run(tool("psql", "-Xq", "-c", command, dsn), stdin=source, stdout=subprocess.DEVNULL, check=True)
    return rows.stat().st_size / 1e6 / (time.monotonic() - began)


def throughput(runs: int, seconds: int) -> None:
    with (cluster(pooler={"pool_size": 20}) as herd,
          peers.haproxy(Loopback(), herd.parent, [f"server primary 127.0.0.1:{herd.port(kind='port')}"]) as haproxy_port):
        ports = {"direct": herd.port(kind="port"), "gateway": herd.port(), "PgBouncer, session": herd.port(kind="pooler_port"),
                 "PgBouncer, transaction": herd.port(kind="pooler_port"), "HAProxy": haproxy_port}
        fill(herd.app_dsn(), 5)
        rows = pathlib.Path(herd.parent, "rows")
        rows.write_text(("x" * 99 + "\n") * COPIED_ROWS)
        herd.psql(herd.app_dsn(), "create unlogged table sink (v text)")
        loads: dict[str, Callable[[str], float]] = {
            "1 client, tps": lambda dsn: pgbench(dsn, 1, seconds), "16 clients, tps": lambda dsn: pgbench(dsn, 16, seconds),
            "COPY in, MB/s": lambda dsn: copy(dsn, "truncate sink; copy sink from stdin", rows),
            "COPY out, MB/s": lambda dsn: copy(dsn, "copy sink to stdout", rows)}
        figures: dict[str, dict[str, list[float]]] = {name: {load: [] for load in loads} for name in ports}
        for _ in range(runs):
            for name, port in ports.items():
                if name.startswith("PgBouncer"):
                    use_pool_mode(herd, name.split()[1])
                for load, measure in loads.items():
                    figures[name][load].append(measure(herd.app_dsn(more=f"port={port} sslmode=require")))
    print(f"\nWith TLS; median (range) of {runs} runs. PgBouncer {programs.in_use('pgbouncer')}, PostgreSQL {programs.in_use('postgres')}")
    print(f"{'':<24}" + "".join(f"{load:>22}" for load in loads))
    for name, row in figures.items():
        print(f"{name:<24}" + "".join(f"{spread(values):>22}" for values in row.values()))
    ratios = ([ours / theirs for ours, theirs in zip(figures["gateway"][load], figures["PgBouncer, session"][load], strict=True)]
              for load in loads)
    print(f"{'gateway / session mode':<24}" + "".join(f"{spread(values, 2):>22}" for values in ratios))


def use_pool_mode(herd: GatewayHerd, mode: str) -> None:
    herd.configure(pgherd__pooler__mode=mode)
    console = f"host={herd.directory}/member-1/steward port={herd.port(kind='pooler_port')} user=pgbouncer dbname=pgbouncer"
    show = ["runuser", "-u", "postgres", "--"] * (os.geteuid() == 0) + tool("psql", "-XAt", "-c", "show config", console)
    wait_for(f"{mode} pooling", lambda: f"pool_mode|{mode}|" in subprocess.check_output(show, text=True, cwd="/"))


def idle_memory(herd: GatewayHerd, count: int) -> None:
    def resident() -> int:
        status = pathlib.Path(f"/proc/{herd.gateways()['member-1']}/status").read_text()
        return int(re.findall(r"RssAnon:\s*(\d+)", status)[0])
    before = resident()
    with contextlib.ExitStack() as stack:
        for _ in range(count):
            stack.enter_context(herd.session()).run("select repeat('x', 100000)")
        print(f"\nAn idle session with TLS on both legs: {(resident() - before) / count:.0f} kB ({count} sessions)")


def longest_wait(dsn: str, over: Callable[[], bool]) -> float:
    """Of a client without any timeout that commits every 10 ms, and reconnects after an error."""
    client, last, longest = None, time.monotonic(), 0.0
    while not over():
        try:
            client = client or libpq.Connection(dsn)
            client.value("select txid_current()")
            longest, last = max(longest, time.monotonic() - last), time.monotonic()
        except libpq.Refused:
            client = client.close() if client else None
        time.sleep(0.01)
    if client:
        client.close()
    return max(longest, time.monotonic() - last)


def run_report(dsn: str) -> None:
    with libpq.Connection(dsn) as connection, contextlib.suppress(libpq.Refused):  # both systems end it
        connection.value("select pg_sleep(6)")


def one_switchover(dsn: str, switch_over: Callable[[], object], count: int, report: bool) -> tuple[float, float, int, int]:
    """The slowest transaction, how long the whole switchover takes, the sessions that have moved, and the errors."""
    with pool.working(dsn, count) as sessions, meanwhile(lambda _: run_report(dsn) if report else None):
        time.sleep(2)
        began = time.monotonic()
        switch_over()
        took = time.monotonic() - began
        time.sleep(2)
    return max(each.slowest for each in sessions), took, sum(each.has_moved() for each in sessions), sum(each.errors for each in sessions)


def switchovers_of(system: str, dsn: str, settle: Callable[[], object], switch_over: Callable[[], object], runs: int,
                   pools: Mapping[str, tuple[int, bool]]) -> dict[str, float]:
    """Prints a row for each pool, and gives the medians of their slowest transactions."""
    medians = {}
    for title, (count, report) in pools.items():
        figures = []
        for _ in range(runs):
            settle()
            figures.append(one_switchover(dsn, switch_over, count, report))
        columns = [list(column) for column in zip(*figures, strict=True)]
        cells = (spread(column, digits) for column, digits in zip(columns, (2, 2, 0, 0), strict=True))
        print(f"{system:<18}{title:<22}" + "".join(f"{cell:>22}" for cell in cells), flush=True)
        medians[title] = statistics.median(columns[0])
    return medians


def switchovers(runs: int, counts: list[int]) -> None:
    """The systems run one after the other, so that neither takes processor time from the other."""
    pools = {str(count): (count, False) for count in counts} | {"10, beside a report": (10, True)}
    connections = max(counts) + SPARE_CONNECTIONS
    parameters = {"max_connections": connections, "shared_buffers": "128MB"}
    with cluster(members=3, parameters=parameters, gateway={"max_clients": connections}) as herd:
        idle_memory(herd, min(max(counts), 500))
        fill(herd.app_dsn(), pool.SCALE)
        herd.sql("checkpoint")
        print(f"\nSwitchovers under {pool.RATE} transactions a second with TLS, s; median (range) of {runs} runs")
        print("pgbench cannot reconnect, so both systems get the same small client, which runs the transaction of pgbench -N.")
        print(f"After an error it reconnects at once, and then every {pool.RETRY_PAUSE} s; a transaction's time includes that.")
        print("Errors are the transactions that failed at least once. The report is not counted.")
        print(peers.describe())
        headings = ("slowest transaction", "whole switchover", "sessions moved", "errors")
        print(f"{'':<18}{'sessions':<22}" + "".join(f"{heading:>22}" for heading in headings))
        ours = switchovers_of("gateway", herd.app_dsn(more="sslmode=require"), herd.wait_for_voters,
                              lambda: herd.ctl("switchover", "--force"), runs, pools)
    with peers.patroni_behind_haproxy(parameters, connections) as (peer, port):
        dsn = (f"host=127.0.0.1 port={port} user=postgres dbname=postgres password={PASSWORDS['postgres']} sslmode=require"
               " options='-c client_min_messages=error'")  # libpq would print a warning for each commit that is cut short
        peer.client.call(lambda: fill(f"{peer.dsn()} target_session_attrs=read-write", pool.SCALE))
        peer.wait_leader().sql("checkpoint", timeout=120)
        theirs = peer.client.call(lambda: switchovers_of("Patroni, HAProxy", dsn, lambda: peers.wait_for_voters(peer),
                                                         lambda: peers.switch_over(peer), runs, pools))
    for title in pools:
        print(f"{'gateway / Patroni':<18}{title:<22}{ours[title] / theirs[title]:>22.2f}")


def buffered(herd: GatewayHerd, member: str) -> set[str]:
    return set(herd.psql(herd.dsn(members=[member], more="dbname=app"), BUFFERED_BLOCKS).splitlines())


def cool_standbys(herd: GatewayHerd, standbys: list[str]) -> None:
    """Empties their shared buffers, and drops their tables from the kernel's cache."""
    # A standby that restarts before it has replayed a checkpoint fills its buffers from the WAL again.
    end = herd.sql("checkpoint", "select pg_current_wal_flush_lsn()")
    wait_for("the standbys to replay the checkpoint",
             lambda: herd.sql(f"select count(*) from pg_stat_replication where replay_lsn >= '{end}'") == str(len(standbys)))
    herd.ctl("restart", "--force", "--role", "replica")
    herd.wait_for_voters()
    for path in (path for name in standbys for path in pathlib.Path(herd.directory, name, "data", "base").glob("*/[0-9]*")):
        with path.open() as file:
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def one_cold_switchover(herd: GatewayHerd, seconds: int) -> dict[str, float]:
    old, dsn = herd.wait_for_voters(), herd.app_dsn(more="sslmode=require")
    standbys = [name for name in herd.ports if name != old]
    cool_standbys(herd, standbys)
    herd.sql("select pg_prewarm('pgbench_accounts'), pg_prewarm('pgbench_accounts_pkey')", database="app")
    rate_before = pgbench(dsn, 4, seconds)
    hot, before = buffered(herd, old), {name: buffered(herd, name) for name in standbys}
    began = time.monotonic()
    herd.ctl("switchover", "--force")
    took, new = time.monotonic() - began, herd.leader()
    after = buffered(herd, new)
    rate_after = pgbench(dsn, 4, seconds)
    return {"hot blocks on the old primary": len(hot),
            "missing on its successor before, %": 100 * len(hot - before[new]) / len(hot),
            "missing right after the switchover, %": 100 * len(hot - after) / len(hot),
            "reads a second before": rate_before, "reads a second after": rate_after, "whole switchover, s": took}


def cache(runs: int, seconds: int) -> None:
    with cluster(members=3, parameters={"shared_buffers": "1GB"}) as herd:
        fill(herd.app_dsn(), 30)
        herd.sql("create extension pg_buffercache", "create extension pg_prewarm", database="app")
        figures = [one_cold_switchover(herd, seconds) for _ in range(runs)]
    print(f"\nA switchover to a cold standby, with 1 GB of shared_buffers and pgbench at scale 30; median (range) of {runs} runs")
    print(f"The reads are {seconds} s of pgbench -S with 4 clients, through the gateway.")
    for name in figures[0]:
        print(f"{name:<40}{spread([run[name] for run in figures], 1 if name.endswith(('%', ', s')) else 0):>24}")


def wait_for_four_seconds(machine: Machine) -> float:
    end = time.monotonic() + 4
    return longest_wait(f"{machine.pooler_dsn()} port=7432", lambda: time.monotonic() > end)


def host_lost(runs: int) -> None:
    """On three machines, where the primary's link is cut."""
    waits = []
    with rendered_machines() as machines:
        for _ in range(runs):
            leader = settled_leader(machines)
            time.sleep(RENDERED_TTL + 1)  # a new leader is not replaced before
            survivor = next(machine for machine in machines if machine is not leader)
            threading.Timer(1, leader.host.cut).start()
            waits.append(survivor.host.call(functools.partial(wait_for_four_seconds, survivor)))
            leader.host.heal()
    print(f"\nAfter a lost host, a client without timeouts commits again after {spread(waits, 2)} s ({runs} runs)")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--runs", type=int, default=5)
    parser.add_argument("--seconds", type=int, default=4, help="of each run of pgbench")
    parser.add_argument("--sessions", type=int, nargs="+", default=[1, 100, 500], metavar="COUNT",
                        help="the sizes of the pools in a switchover (default: 1 100 500)")
    parser.add_argument("--only", choices=["throughput", "switchover", "cache", "host-lost"])
    options = parser.parse_args()
    if min(options.runs, options.seconds, *options.sessions) < 1:
        parser.error("--runs, --seconds and --sessions must be at least 1")
    # A gateway has up to three connections for each session: the client's, the primary's and its successor's.
    needed, limit = 3 * (max(options.sessions) + SPARE_CONNECTIONS), resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    if limit < needed:
        parser.error(f"{max(options.sessions)} sessions need {needed} open files, but the hard limit is {limit}; raise it with ulimit -n")
    resource.setrlimit(resource.RLIMIT_NOFILE, (limit, limit))
    with programs.using(**programs.parse(os.environ.get("PGHERD_PROGRAMS", ""))):
        if options.only in (None, "throughput"):
            throughput(options.runs, options.seconds)
        if options.only in (None, "switchover"):
            switchovers(options.runs, options.sessions)
        if options.only in (None, "cache"):
            cache(options.runs, options.seconds)
        if options.only in (None, "host-lost"):
            host_lost(options.runs)
    print(f"machine: {os.cpu_count()} cores")


if __name__ == "__main__":
    main()
