"""Each way in which a pooler can stop serving shows in `ctl status`.

Each way has a cluster of its own, and all wait side by side. The long form also holds them to the minute that the manual promises."""
import contextlib
import pathlib
import signal
import subprocess
import time

import pytest

from herdtest import libpq, paths, processes, soaks
from herdtest.tenants import cluster
from herdtest.waiting import wait_for


def frozen(file):
    def freeze(herd, ends):
        ini = f"{herd.directory}/member-1/steward/{file}.ini"
        [pid] = [int(entry.name) for entry in pathlib.Path("/proc").glob("[0-9]*") if processes.command_line(int(entry.name))[1:] == [ini]]
        processes.send(pid, signal.SIGSTOP)
        ends.callback(processes.send, pid, signal.SIGCONT)
    return freeze


def paused_by_hand(herd, _):
    port = str(herd.ports["member-1"]["pooler_port"] + 1)
    subprocess.run([f"{paths.postgres_bin()}/psql", "-Xq", "-h", f"{herd.directory}/member-1/steward", "-p", port, "-U", "pgbouncer",
                    "-c", "PAUSE", "pgbouncer"], user="postgres", cwd="/", check=True)


def full_of_clients(herd, ends):
    for _ in range(2):
        ends.enter_context(wait_for("a place", lambda: libpq.Connection(herd.pooled("postgres", "postgres"))))
    herd.configure(pgherd__pooler__max_clients=1)


def refused_by_postgres(herd, _):
    herd.configure(postgresql__pg_hba=["local all all scram-sha-256", "host all +pgherd_pooler all reject",
                                       "host all all all scram-sha-256"])
    wait_for("the line", lambda: herd.sql("select count(*) from pg_hba_file_rules where auth_method = 'reject'") == "1")
    herd.sql("select pg_reload_conf()", "select pg_terminate_backend(pid) from pg_stat_activity where usename ~ '^pgherd_pooler'")


# What is done, and the duty that names it.
WAYS = {"frozen": (frozen("pgbouncer"), "pooler"),
        "the one for readers is paused": (paused_by_hand, "standby_pooler"),
        "full of clients": (full_of_clients, "pooler"),
        "refused by PostgreSQL": (refused_by_postgres, "pooler")}


@pytest.mark.programs(pgbouncer=soaks.versions("oldest"))
def test_each_way_shows():
    with contextlib.ExitStack() as ends:
        herds = {way: ends.enter_context(cluster()) for way in WAYS}
        began, seen = {}, {}
        for herd in herds.values():
            herd.wait_served()
            wait_for("that all is well", lambda herd=herd: "not checked yet" not in herd.ctl("status"))
        for way, herd in herds.items():
            began[way] = time.monotonic()
            WAYS[way][0](herd, ends)

        def all_are_seen():
            for way in set(WAYS) - set(seen):
                if herds[way].duty(WAYS[way][1])["state"] == "failing" and herds[way].try_ctl("status").returncode != 0:
                    seen[way] = time.monotonic() - began[way]
                    print(f"{way}: after {seen[way]:.0f} s: {herds[way].duty(WAYS[way][1])['text']}")
            return len(seen) == len(WAYS)
        with contextlib.suppress(AssertionError):
            wait_for("all ways", all_are_seen, 150, every=0.5)
    assert set(seen) == set(WAYS)
    assert not soaks.LONG or max(seen.values()) <= 60
