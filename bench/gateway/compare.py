"""The gateway beside a direct connection, PgBouncer in both modes and HAProxy, in one run. See docs/benchmarks.md."""
import argparse
import contextlib
import functools
import os
import pathlib
import re
import shutil
import signal
import socket
import statistics
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator

from herdtest import libpq, paths, programs, wire
from herdtest.gateways import GatewayHerd, cluster
from herdtest.machines import Machine, rendered_machines, settled_leader
from herdtest.waiting import wait_for

RENDERED_TTL = 8
COPIED_ROWS = 1_000_000
HAPROXY = """
defaults
    mode tcp
    timeout connect 5s
    timeout client 1h
    timeout server 1h
listen primary
    bind 127.0.0.1:{port}
    server primary 127.0.0.1:{server}
"""


def spread(values: list[float], digits: int = 0) -> str:
    return f"{statistics.median(values):.{digits}f} ({min(values):.{digits}f}–{max(values):.{digits}f})"


def tool(name: str, *words: str) -> list[str]:
    return [os.path.join(paths.postgres_bin(), name), *words]


def pgbench(dsn: str, clients: int, seconds: int) -> float:
    said = subprocess.check_output(tool("pgbench", "-nS", f"-c{clients}", f"-T{seconds}", dsn), text=True)
    return float(re.findall(r"tps = ([\d.]+)", said)[0])


def copy(dsn: str, command: str, rows: pathlib.Path) -> float:
    """MB a second."""
    with rows.open() as source:
        began = time.monotonic()
        subprocess.run(tool("psql", "-Xq", "-c", command, dsn), stdin=source, stdout=subprocess.DEVNULL, check=True)
    return rows.stat().st_size / 1e6 / (time.monotonic() - began)


@contextlib.contextmanager
def haproxy(herd: GatewayHerd) -> Iterator[int]:
    """It passes TLS through, so it encrypts nothing itself."""
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    file = pathlib.Path(herd.parent, "haproxy.cfg")
    file.write_text(HAPROXY.format(port=port, server=herd.port(kind="port")))
    with subprocess.Popen(["haproxy", "-db", "-f", str(file)]) as process:
        try:
            yield port
        finally:
            process.terminate()


def throughput(runs: int, seconds: int) -> None:
    with cluster(pooler={"pool_size": 20}) as herd, haproxy(herd) as haproxy_port:
        ports = {"direct": herd.port(kind="port"), "gateway": herd.port(), "PgBouncer, session": herd.port(kind="pooler_port"),
                 "PgBouncer, transaction": herd.port(kind="pooler_port"), "HAProxy": haproxy_port}
        subprocess.run(tool("pgbench", "-iq", "-s5", herd.app_dsn()), check=True, capture_output=True)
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


def one_switchover(herd: GatewayHerd, sessions: int, report: bool) -> tuple[float, float]:
    """The slowest statement of a pool that runs 100 transactions a second, and how long the whole switchover takes."""
    herd.wait_for_voters()
    log = pathlib.Path(herd.parent, "pgbench")
    shutil.rmtree(log, ignore_errors=True)
    log.mkdir()
    load = tool("pgbench", "-nN", "-Mprepared", f"-c{sessions}", "-R100", "-T600", "-P1", "-l", herd.app_dsn(more="sslmode=require"))
    with subprocess.Popen(load, cwd=log, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) as process, herd.session() as other:
        assert process.stderr
        next(line for line in process.stderr if re.match(r"progress: .* s, [1-9]", line))
        if report:
            other.send(wire.query("select pg_sleep(6)"))
        time.sleep(2)
        began = time.monotonic()
        herd.ctl("switchover", "--force")
        took = time.monotonic() - began
        time.sleep(2 + sessions / 100)  # for the idle sessions
        process.send_signal(signal.SIGALRM)  # as at the end of -T
        errors = process.communicate()[1]
    if process.returncode:
        sys.exit(f"a session of pgbench ended with an error:\n{errors}")
    transactions = [line.split() for file in log.iterdir() for line in file.read_text().splitlines()]
    return max(int(fields[2]) - int(fields[6]) for fields in transactions) / 1e6, took  # without the lag behind the schedule


def switchovers(runs: int, most: int) -> None:
    with cluster(members=3, parameters={"max_connections": most + 50}, gateway={"max_clients": most + 50}) as herd:
        idle_memory(herd, min(most, 500))
        subprocess.run(tool("pgbench", "-iq", "-s10", herd.app_dsn()), check=True, capture_output=True)
        print(f"\nSwitchovers under 100 transactions a second with TLS, s; median (range) of {runs} runs")
        print(f"{'sessions':<22}{'slowest statement':>24}{'whole switchover':>24}")
        for sessions, report in ((1, False), (10, True), (100, False), (most, False)):
            columns = zip(*(one_switchover(herd, sessions, report) for _ in range(runs)), strict=True)
            title = f"{sessions}, beside a report" if report else str(sessions)
            print(f"{title:<22}" + "".join(f"{spread(list(column), 2):>24}" for column in columns), flush=True)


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
    parser.add_argument("--sessions", type=int, default=500, help="of the largest pool in a switchover")
    parser.add_argument("--only", choices=["throughput", "switchover", "host-lost"])
    options = parser.parse_args()
    if options.only in (None, "throughput") and not shutil.which("haproxy"):
        sys.exit("HAProxy is not installed: apt install haproxy")
    with programs.using(**programs.parse(os.environ.get("PGHERD_PROGRAMS", ""))):
        if options.only in (None, "throughput"):
            throughput(options.runs, options.seconds)
        if options.only in (None, "switchover"):
            switchovers(options.runs, options.sessions)
        if options.only in (None, "host-lost"):
            host_lost(options.runs)
    print(f"machine: {os.cpu_count()} cores")


if __name__ == "__main__":
    main()
