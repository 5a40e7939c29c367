"""A member under its unit: taken ports, the status line, the OOM score, priorities, and the leader's shutdown."""
import contextlib
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys

import pytest

from herdtest import processes
from herdtest.machines import rendered_machines, settled_leader
from herdtest.manager import Manager
from herdtest.programs import install
from herdtest.waiting import wait_for

CTL = "pgherd ctl -c /etc/pgherd/agent.yml"
HOLD = """
import select, socket, sys
servers = [socket.create_server(("0.0.0.0", int(port))) for port in sys.argv[1:]]
print(flush=True)
while True:
    select.select(servers, [], [])[0][0].accept()[0].close()
"""


@pytest.fixture(scope="module")
def machines():
    with rendered_machines() as running:
        yield running


@contextlib.contextmanager
def holder(machine, *ports):
    """Runs as the member's user, so that the member can see which process it is."""
    command = ["setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups", sys.executable, "-c", HOLD, *map(str, ports)]
    with subprocess.Popen(machine.host.command(command), stdout=subprocess.PIPE) as process:
        try:
            assert process.stdout.readline()
            yield process
        finally:
            process.kill()


def wait_named(machine, process, *ports):
    def named():
        rows = json.loads(machine.run("sh", "-c", f"{CTL} status -f json; true"))
        texts = " ".join(row["Text"] for row in rows if row["Result"] == "FAILED")
        if not all(re.search(rf"port {port} is in use [^(]*\(pid {process.pid}\)", texts) for port in ports):
            raise ValueError(texts)
        return True
    wait_for(f"ports {ports} in the status", named)


def test_taken_ports_are_named_and_used_once_they_are_free(machines):
    leader = settled_leader(machines)
    machine = next(each for each in machines if each is not leader)
    others = 6432, 6433, 7433, 8432, 9127, 9187
    processes.end(machine.process, 60)
    with (contextlib.closing(Manager(os.path.join(machine.state, "notify"))) as manager, holder(machine, 8008) as rest,
          holder(machine, 5432) as postgres, holder(machine, *others) as other):
        machine.start(NOTIFY_SOCKET=manager.address)
        manager.wait_status("FAILED: service postgresql exited with code 1: .*port 8008 .*")
        wait_named(machine, rest, 8008)
        rest.kill()
        wait_named(machine, postgres, 5432)
        postgres.kill()
        wait_named(machine, other, *others)
        manager.wait_status(f"FAILED: service .*; {machine.host.name}: replica, streaming; FAILED: pooler: .*port 6432 .*")
        other.kill()
        manager.wait_status(f"{machine.host.name}: replica, streaming", 90)
    for port in 6432, 6433, 7433:
        assert machine.run("psql", "-XAtw", f"{machine.pooler_dsn()} port={port}", "-c", "select 1") == "1\n"
    assert "pgbackrest" in machine.run("ss", "-ltnp", "sport = 8432")


def test_backends_and_the_steward_do_not_keep_the_oom_score_of_the_unit(machines):
    leader = settled_leader(machines)
    machine = next(each for each in machines if each is not leader)
    processes.end(machine.process, 60)
    machine.start(PG_OOM_ADJUST_VALUE="997")  # Lowering the unit's own score would need a privilege.

    def scores():
        found = {" ".join(processes.command_line(pid)): pathlib.Path(f"/proc/{pid}/oom_score_adj").read_text()
                 for pid in processes.descendants(machine.process.pid)}
        return {word for word in ("bin/postgres ", "pgherd agent", "pgherd gateway", "checkpointer", "pgherd steward", "pgherd exporter")
                for command, score in found.items() if word in command and score == "997\n"}
    wait_for("the scores", lambda: scores() == {"checkpointer", "pgherd steward", "pgherd exporter"})


def test_postgresql_and_the_backup_server_yield_the_cpu_to_the_agent(machines):
    leader = settled_leader(machines)
    unit = next(each for each in machines if each is not leader).process.pid

    def increments():
        found = {" ".join(processes.command_line(pid)): os.getpriority(os.PRIO_PROCESS, pid) - os.getpriority(os.PRIO_PROCESS, unit)
                 for pid in processes.descendants(unit)}
        return {(word, increment) for word in ("pgherd agent", "checkpointer", "pgbackrest.conf server")
                for command, increment in found.items() if word in command}
    wait_for("the priorities", lambda: increments() == {("pgherd agent", 0), ("checkpointer", 10), ("pgbackrest.conf server", 10)})


def test_a_replaced_backup_server_is_restarted_although_it_runs_through_nice(machines):
    leader = settled_leader(machines)
    machine = next(each for each in machines if each is not leader)
    programs = pathlib.Path(machine.state, "programs")
    programs.mkdir()
    processes.end(machine.process, 60)
    install(shutil.which("pgbackrest"), programs / "pgbackrest")
    machine.start(PATH=f"{programs}:{os.environ['PATH']}")
    before = wait_for("the backup server", lambda: processes.backup_servers(machine.process.pid))
    install(shutil.which("pgbackrest"), programs / "pgbackrest")
    wait_for("a new backup server", lambda: (now := processes.backup_servers(machine.process.pid)) and now.isdisjoint(before), every=1)


def test_a_leader_that_shuts_down_does_not_wait_for_its_own_pooler(machines):
    leader = settled_leader(machines)
    leader.run(*CTL.split(), "edit-config", "--force", "-s", "pgherd.pooler.drain=1min")
    wait_for("all poolers", lambda: all(each.run("psql", "-XAtw", each.pooler_dsn(), "-c", "select 1") for each in machines))
    leader.process.terminate()
    assert leader.process.wait(50) == 0
    other = next(each for each in machines if each is not leader)
    assert other.run("psql", "-XAtw", other.pooler_dsn(), "-c", "select pg_is_in_recovery()") == "f\n"
