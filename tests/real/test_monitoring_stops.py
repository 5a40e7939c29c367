"""Each way in which an exporter can stop working shows in `ctl status` and in what the alerts read, though nobody scrapes.

The clusters wait side by side. The long form tries every way with both ends of postgres_exporter's versions, and holds them to the
minute that the manual promises."""
import contextlib
import dataclasses
import http.server
import os
import pathlib
import re
import signal
import threading
import time
import unittest.mock

import pytest

from herdtest import libpq, processes, programs, soaks
from herdtest.local import LocalHerd
from herdtest.waiting import meanwhile, wait_for

EXPORTER = programs.TABLE["exporter"].path
# With this query postgres_exporter has a metric twice, and answers 500.
CLASH = "pg_settings: {master: true, query: SELECT 1 AS max_connections, metrics: [max_connections: {usage: GAUGE, description: x}]}"


def own_exporters(herd, ports):
    supervisor = processes.parent(herd.agent_processes("member-1")[0])
    addresses = {f"--web.listen-address=127.0.0.1:{port}" for port in ports}
    return [pid for pid in processes.descendants(supervisor) if addresses & set(processes.command_line(pid))]


def ports_of(herd):
    return [herd.ports["member-1"]["metrics_port"] + offset for offset in (0, 1)]


def postgres_exporter(herd):
    return processes.descendants(*own_exporters(herd, ports_of(herd)[:1]))


def freeze(pids, ends):
    for pid in pids:
        processes.send(pid, signal.SIGSTOP)
        ends.callback(processes.send, pid, signal.SIGCONT)


def both_crash(herd, ends):
    supervisor = processes.parent(herd.agent_processes("member-1")[0])
    children = pathlib.Path(f"/proc/{supervisor}/task/{supervisor}/children")

    def kill_them(ended):
        while not ended.wait(0.05):
            processes.kill_all([int(pid) for pid in children.read_text().split() if processes.command_line(int(pid))[1:2] == ["exporter"]])
    ends.enter_context(meanwhile(kill_them))


def both_hang(herd, ends):
    freeze(own_exporters(herd, ports_of(herd)), ends)


def ports_taken(status):
    class Other(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            self.send_response(status)
            self.end_headers()
            self.wfile.write(b"pg_up 1\npgbouncer_up 1\n")

        def log_message(self, *_):
            pass

    def take(herd, ends):
        for port in ports_of(herd):
            def listen(port=port):
                processes.kill_all(own_exporters(herd, [port]))
                return http.server.HTTPServer(("127.0.0.1", port), Other)
            server = ends.enter_context(wait_for("the port", listen))
            threading.Thread(target=server.serve_forever).start()
            ends.callback(server.shutdown)
    return take


def logins_refused(herd, ends):
    herd.sql("alter role pgherd_monitor nologin")  # its sessions go on
    # The lock on the role keeps the steward from giving the login back.
    ends.enter_context(libpq.Connection(herd.dsn())).value("begin; alter role pgherd_monitor nologin; select 1")
    next(pathlib.Path(herd.directory, "member-1", "steward").glob(f".s.PGSQL.{herd.ports['member-1']['pooler_port']}")).chmod(0)


def server_out_of_reach(herd, _):
    herd.sql("alter database postgres connection limit 0",
             "select pg_terminate_backend(pid) from pg_stat_activity where usename = 'pgherd_monitor'")


def restarted_with(option):
    def restart(herd, _):
        pathlib.Path(herd.parent, "clash.yml").write_text(CLASH)
        pathlib.Path(herd.parent, "option").write_text(option.format(herd.parent))
        processes.kill_all(postgres_exporter(herd))
    return restart


def both(words):
    return f"PostgreSQL metrics at \\S+ are unavailable: .*{words}.*PgBouncer metrics at \\S+ are unavailable: .*{words}"


WAYS = {
    "both crash": (both_crash, both("is not running"), "oldest"),
    "both hang": (both_hang, both("is not responding"), "oldest"),
    "ports taken": (ports_taken(200), both("in use by another program"), "oldest"),
    "ports answer 500": (ports_taken(500), both("HTTP status 500"), None),
    "logins refused": (logins_refused, "pg_up is 0.*not permitted to log in.*pgbouncer_up is 0", "newest"),
    "pg_up is 0": (server_out_of_reach, "pg_up is 0.*too many connections", None),
    "postgres_exporter crashes": (restarted_with("--no-such-option"), "exporter failed: exited with exit code", "newest"),
    "postgres_exporter hangs": (lambda herd, ends: freeze(postgres_exporter(herd), ends), "exporter failed: no response", "oldest"),
    "postgres_exporter answers 500": (restarted_with("--extend.query-path={}/clash.yml"), "exporter failed: .*status 500", "newest"),
}
CASES = [(way, end) for way, (_, _, short) in WAYS.items() for end in programs.ENDS if soaks.LONG or end == short]


@dataclasses.dataclass
class Seen:
    after: float
    status: str
    metrics: str


def monitored_cluster(ends, end):
    """Its postgres_exporter also gets the option in the file `option`."""
    herd = LocalHerd()
    ends.callback(herd.close)
    program = programs.helpers(end) + EXPORTER
    pathlib.Path(herd.parent, "option").touch()
    wrapper = pathlib.Path(herd.parent, os.path.basename(EXPORTER))
    wrapper.write_text(f'#!/bin/sh\nexec {program} "$@" $(cat {herd.parent}/option)\n')
    wrapper.chmod(0o755)
    with unittest.mock.patch.dict(os.environ, PATH=f"{herd.parent}:{os.environ['PATH']}"):
        return herd.begin(pooler=True, monitoring=True)


@pytest.fixture(scope="module")
def seen():
    with contextlib.ExitStack() as ends:
        clusters = {case: monitored_cluster(ends, case[1]) for case in CASES}
        began, seen = {}, {}
        for herd in clusters.values():
            wait_for("good probes", lambda herd=herd: re.fullmatch(r"PostgreSQL metrics at \S+, PgBouncer metrics at \S+",
                                                                    herd.duty("metrics")["text"]))
        for case, herd in clusters.items():
            began[case] = time.monotonic()
            WAYS[case[0]][0](herd, ends)

        def all_are_seen():
            for case in set(CASES) - set(seen):
                herd = clusters[case]
                if re.search(WAYS[case[0]][1], herd.duty("metrics")["text"]) and (status := herd.try_ctl("status")).returncode != 0:
                    seen[case] = Seen(time.monotonic() - began[case], status.stdout, herd.get("metrics"))
            return len(seen) == len(CASES)
        with contextlib.suppress(AssertionError):
            wait_for("all ways", all_are_seen, 120, every=0.5)
        yield {case: seen.get(case) or herd.duty("metrics") for case, herd in clusters.items()}


@pytest.mark.parametrize("way, end", CASES)
def test_it_shows(seen, way, end):
    shown = seen[way, end]
    assert isinstance(shown, Seen), shown
    print(f"{way}, {end}: after {shown.after:.0f} s")
    assert re.search("metrics FAILED .*" + WAYS[way][1], " ".join(shown.status.split())), shown.status
    assert re.search(r'pgherd_steward_duty_failures\{.*duty="metrics".*\} [1-9]', shown.metrics)
    assert not soaks.LONG or shown.after <= 60
