"""Rolling restarts, `ctl operations` and the verdict of GET /checks, on one cluster of `pgherd up` whose servers speak German."""
import contextlib
import json
import os
import subprocess
import urllib.request

import pytest

from herdtest import paths
from herdtest.backed_up import cluster, folder
from herdtest.waiting import wait_for

pytestmark = pytest.mark.journey

GERMAN = "de_DE.UTF-8"


def has_translations(herd):
    """Debian's builds have them, but conda-forge's do not."""
    return any(os.path.exists(f"{root}/share/locale/de/LC_MESSAGES/postgres-{herd.sql('show server_version_num')[:2]}.mo")
               for root in ("/usr", os.path.dirname(paths.postgres_bin())))


@pytest.fixture(scope="module")
def herd():
    with folder() as locales, pytest.MonkeyPatch.context() as environment:
        subprocess.run(["localedef", "--inputfile=de_DE", "--charmap=UTF-8", locales / GERMAN], check=True)
        environment.setenv("LOCPATH", str(locales))
        with cluster(members=3, pooler=True, parameters={"lc_messages": GERMAN}) as started:
            if has_translations(started):
                with pytest.raises(ValueError, match="FEHLER:  Division durch Null"):
                    started.sql("select 1 / 0")
            yield started


def everywhere(herd, parameter):
    return {herd.psql(herd.dsn(members=[name]), f"show {parameter}") for name in herd.ports}


def operations(herd):
    return json.loads(herd.ctl("operations", "--format", "json"))


def checks_seen_by(herd, member):
    with urllib.request.urlopen(f"http://127.0.0.1:{herd.ports[member]['rest_port']}/checks", timeout=10) as answer:
        return json.load(answer)


@contextlib.contextmanager
def one_unnoticed_switchover(herd):
    wait_for("a healthy cluster", lambda: "not checked yet" not in herd.ctl("status"))
    leader = herd.wait_healthy()
    timeline = herd.seen_by(leader)["timeline"]
    writer = herd.writes(herd.dsn("pooler_port"))
    writer.wait_for_a_write()
    yield
    successor = herd.wait_healthy()
    assert successor != leader and herd.seen_by(successor)["timeline"] == timeline + 1
    writer.wait_for_a_write()
    report = writer.finish()
    assert (report["errors"], report["lost"], report["unknown"]) == ({}, 0, 0), report["last_error"]


def test_a_rolling_restart_by_command_costs_one_switchover(herd):
    with one_unnoticed_switchover(herd):
        herd.ctl("edit-config", "--force", "-p", "max_files_per_process=900")
        wait_for("the warning", lambda: "WARNING  restart pending for max_files_per_process" in herd.ctl("status"))
        steps = herd.ctl("restart", "--rolling", "--force").splitlines()
        assert [step.split()[0] for step in steps[:3]] == ["restart", "restart", "switch"]
        assert everywhere(herd, "max_files_per_process") == {"900"}


def test_an_automatic_rolling_restart_costs_one_switchover(herd):
    with one_unnoticed_switchover(herd):
        herd.ctl("edit-config", "--force", "-s", "pgherd.restart_when_needed=true", "-p", "max_connections=150")
        wait_for("the operation", lambda: "rolling-restart" in [row["Kind"] for row in operations(herd)], every=0.1)
        wait_for("the new limit on all members", lambda: everywhere(herd, "max_connections") == {"150"}, 120)


def test_an_operation_is_listed_and_can_be_followed_by_another_client(herd):
    herd.sql("create table kept as select 1 as n")
    herd.ctl("backup")
    herd.sql("select pg_create_restore_point('before')", "drop table kept")
    first = herd.begin_ctl("restore", "--to", "before", "--force")
    restore = wait_for("the restore", lambda: next((row for row in operations(herd) if row["Kind"] == "restore"), None), every=0.1)
    first.kill()
    first.communicate()
    assert "the cluster was restored to before" in herd.ctl("operations", "--follow", restore["ID"])
    herd.wait_healthy()
    assert herd.sql("table kept") == "1"
    ordered = [(row["Kind"], row["State"]) for row in operations(herd) if not row["ID"].startswith("automatic")]
    assert ordered == [("backup", "done"), ("restore", "done")]
    late = herd.try_ctl("cancel", "--id", restore["ID"])
    assert late.returncode != 0 and "already finished" in late.stderr


def test_a_member_is_cloned_and_a_backup_is_verified(herd):
    leader = herd.wait_healthy()
    herd.ctl("reinit", next(name for name in herd.ports if name != leader), "--force", "--wait")
    herd.wait_healthy()
    assert "verified; the test restore took" in herd.ctl("verify")


def test_every_member_gives_the_same_verdict_as_ctl(herd):
    herd.configure(pgherd__databases={"shop": {"extensions": ["no_such_extension"]}})

    def failed(rows, name):
        return [(row[name[0]], row[name[1]]) for row in rows if row[name[2]] == "FAILED"]

    def agreed():
        by_ctl = failed(json.loads(herd.try_ctl("status", "--format", "json").stdout), ("Duty", "Text", "Result"))
        by_members = [failed(checks_seen_by(herd, name)["checks"], ("check", "text", "result")) for name in herd.ports]
        return by_members == [by_ctl] * 3 and by_ctl
    (check, text), = wait_for("the same failure everywhere", agreed)
    assert check == "accounts" and "no_such_extension" in text
    assert all(checks_seen_by(herd, name)["backup"]["backups"] for name in herd.ports)
