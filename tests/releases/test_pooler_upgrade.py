"""The stewards of 0.1.0, whose poolers need a function in each database, are replaced one by one.

After each step users log in through every pooler."""
import contextlib
import json
import pathlib

import pytest

import old_release
from herdtest import paths, programs
from herdtest.tenants import TenantHerd
from herdtest.waiting import wait_for
from stored import releases

pytestmark = pytest.mark.long


def replace_steward(herd, member):
    layer = pathlib.Path(herd.parent, "layer.yaml")
    command = f"{paths.PGHERD} steward {herd.directory}/{member}/agent.yml"
    layer.write_text(json.dumps({"services": {f"{member}-steward": {"override": "merge", "command": command}}}))
    herd.run("supervisor", "add", f"new-{member}", str(layer))
    herd.run("supervisor", "restart", f"{member}-steward")
    ini = pathlib.Path(herd.directory, member, "steward/pgbouncer.ini")
    wait_for(f"today's pooler on {member}", lambda: "auth_hba_file" in ini.read_text())


@pytest.mark.programs(pgbouncer=programs.ENDS)
def test_each_pooler_serves_beside_stewards_of_both_builds(monkeypatch):
    with contextlib.closing(TenantHerd()) as herd:
        with monkeypatch.context() as released:
            released.setattr(paths, "PGHERD", old_release.program(releases()[0]))
            herd.begin(members=3, databases={"shop": {"owner": "shop"}}, users={"shop": {}}).wait_served("shop", "shop")
        monkeypatch.setenv("PEBBLE_SOCKET", f"{herd.directory}/supervisor.socket")
        leader = herd.leader()
        first, last = (member for member in herd.ports if member != leader)
        for member in (first, leader, last):
            if member == last:
                wait_for("that the function stays", lambda: last in herd.duty("pooler_login")["text"])
                assert herd.sql("select to_regproc('pgherd.login')", database="shop") == "pgherd.login"
            replace_steward(herd, member)
            herd.wait_served("shop", "shop")
        for database in ("postgres", "shop"):
            wait_for(database, lambda database=database: herd.sql("select to_regnamespace('pgherd')", database=database) == "", 120)
        herd.wait_served("shop", "shop")
