"""Clients of a surviving pooler, with no timeouts of their own, when the primary's host vanishes."""
import contextlib
from concurrent.futures import ThreadPoolExecutor

import pytest

from herdtest import libpq, soaks
from herdtest.machines import rendered_machines, settled_leader
from herdtest.waiting import wait_for

POOL = 3
# The limit for queries that the user has set. A pool that is full of stranded sessions must not keep anybody waiting.
SETTINGS = ["--set", f"pgherd.pooler.pool_size={POOL}", "--set", "pgherd.pooler.settings.query_timeout=90",
            "--set", "pgherd.pooler.settings.tcp_user_timeout=600000", "--set", "pgherd.pooler.settings.tcp_keepidle=600"]


def console(machine, command):
    return machine.run("setpriv", "--reuid=postgres", "psql", "-XAt", "-h", "/var/lib/pgherd/steward", "-p", "6432", "-U", "pgbouncer",
                       "-c", command, "pgbouncer")


def setting(machine, name):
    return next(line.split("|")[1] for line in console(machine, "show config").splitlines() if line.startswith(f"{name}|"))


@pytest.mark.programs(pgbouncer=soaks.versions("newest"))
def test_only_those_whose_transaction_was_under_way_get_an_error():
    with rendered_machines() as machines, contextlib.ExitStack() as ends, ThreadPoolExecutor(POOL + 1) as threads:
        leader = settled_leader(machines)
        pooler = next(machine for machine in machines if machine is not leader)
        pooler.run("pgherd", "ctl", "-c", "/etc/pgherd/agent.yml", "edit-config", "--force", *SETTINGS)
        wait_for("the settings", lambda: setting(pooler, "query_timeout") == "90" and setting(pooler, "default_pool_size") == str(POOL))

        def connect():
            return ends.enter_context(wait_for("a login", lambda: pooler.host.call(lambda: libpq.Connection(pooler.pooler_dsn()))))
        idle, waiting, *stranded = (connect() for _ in range(POOL + 2))
        for client in stranded:
            client.value("begin; select 1")
        leader.host.cut()
        try:
            statements = [threads.submit(client.value, "select 1") for client in stranded[1:]]
            served = threads.submit(waiting.value, "select pg_is_in_recovery()")
            for statement in statements:
                assert isinstance(statement.exception(60), libpq.Refused)
            assert served.result(60) == "f"
            wait_for("the end of the session that was idle in its transaction", stranded[0].has_news, 10)
        finally:
            leader.host.heal()
        wait_for("the user's limits",
                 lambda: setting(pooler, "query_timeout") == "90" and setting(pooler, "default_pool_size") == str(POOL))
        assert setting(pooler, "idle_transaction_timeout") == "0"
        assert idle.value("select 'served' from pg_sleep(1)") == "served"
