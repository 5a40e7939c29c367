"""Drivers with their defaults, and pg_dump beside them, get no error through either port of the pooler while the primary changes.

The long form has five drivers and ten switchovers."""
import contextlib
import os
import pathlib
import subprocess

import pytest

from herdtest import drivers, paths, processes, programs, soaks
from herdtest.tenants import cluster
from herdtest.waiting import meanwhile, wait_for

WRITE = "insert into orders values ($1::int) returning id"
READ = "select $1::int from (select count(*) from orders) counted"


class Application:
    def __init__(self, herd, name, command, readers):
        self.name = f"{name} as a {'reader' if readers else 'writer'}"
        self.output = pathlib.Path(herd.parent, self.name)
        given = {"PGHOST": "127.0.0.1", "PGPORT": str(herd.ports["member-1"]["pooler_port"] + readers), "PGUSER": "shop",
                 "PGDATABASE": "shop", "PGPASSWORD": pathlib.Path(herd.directory, "passwords/shop").read_text().strip(),
                 "STATEMENT": READ if readers else WRITE}
        with self.output.open("w") as file:
            self.process = subprocess.Popen(command, env={**os.environ, **given}, stdout=file, stderr=subprocess.STDOUT)

    def rounds(self):
        assert self.process.poll() is None, f"{self.name}: {self.output.read_text()[-1500:]}"
        return self.output.read_text().count("\n")


def await_more_rounds(applications):
    """Enough of them for each driver to have prepared its statement."""
    for application, before in [(each, each.rounds()) for each in applications]:
        wait_for(application.name, lambda application=application, before=before: application.rounds() > before + 12, 120)


@pytest.mark.programs(pgbouncer="newest")
def test_no_client_gets_an_error():
    commands = {name: command() for name, command in (drivers.IN_PYTHON | soaks.length({}, drivers.OTHERS)).items()}
    with contextlib.ExitStack() as ends:
        # On a busy machine a dump takes longer than the default for transactions at a switchover.
        herd = ends.enter_context(cluster(members=3, pooler={"drain": "20s"}, databases={"shop": {"owner": "shop"}}, users={"shop": {}}))
        herd.wait_served("shop", "shop")
        herd.psql(herd.pooled("shop", "shop"), "create table orders (id int); create function one() returns int return 1")
        wait_for("the table on the standbys", lambda: herd.psql(herd.pooled("shop", "shop", readers=True), "select one()"))
        assert wait_for("a proof", lambda: str(herd.duty("pooler")["prepared_statements"])) == "True"
        applications = [Application(herd, name, command, readers) for name, command in commands.items() for readers in (False, True)]
        for application in applications:
            ends.callback(processes.end, application.process)
        dumps = []
        can_dump = int(programs.in_use("postgres")) < 18  # see docs/operate/pooling.md

        def dump_again_and_again(ended):
            while can_dump and not ended.wait(0.2):
                dsn = herd.pooled("shop", "shop", readers=len(dumps) % 2)
                dumps.append(subprocess.run([f"{paths.postgres_bin()}/pg_dump", dsn], capture_output=True, text=True, check=False))
        with meanwhile(dump_again_and_again):
            await_more_rounds(applications)
            for _ in range(soaks.length(3, 10)):
                leader = herd.wait_healthy()
                herd.ctl("switchover", "--force")
                wait_for("another leader", lambda leader=leader: herd.healthy() not in (None, leader))
                await_more_rounds(applications)
            wait_for("two dumps through each port", lambda: not can_dump or len(dumps) >= 4)
        assert [dump.stderr for dump in dumps if dump.returncode or "COPY public.orders" not in dump.stdout] == []
