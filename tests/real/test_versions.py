"""The newest PostgreSQL, PgBouncer, pgBackRest, exporter and etcd, each in one short step. PGHERD_PROGRAMS=newest is for any test.

The long form takes the cluster's steps with every major version of PostgreSQL."""
import glob
import json
import os
import pathlib
import re
import signal
import subprocess
import urllib.request

import pytest

from herdtest import processes, programs, soaks
from herdtest.cluster import Cluster
from herdtest.local import LocalHerd
from herdtest.waiting import wait_for


def is_version(name, end, found):
    return bool(re.match(rf"{re.escape(programs.version(name, end))}(\D|$)", found))


def version_of(program):
    word = "version" if program.endswith("pgbackrest") else "--version"
    said = subprocess.run([program, word], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=True).stdout
    return re.search(r"\d+(\.\d+)+", said).group()


def fetch(url):
    with urllib.request.urlopen(url, timeout=20) as answer:
        return answer.read().decode()


@pytest.mark.programs(pgbouncer=programs.ENDS)
def test_a_test_can_ask_for_both_ends_of_a_program(chosen_programs):
    assert is_version("pgbouncer", chosen_programs["pgbouncer"], version_of("/usr/sbin/pgbouncer"))


def test_the_oldest_come_back_after_the_newest():
    with programs.using(**programs.parse("oldest")):
        with programs.using(**programs.parse("newest")):
            pass
        for name, program in programs.TABLE.items():
            path = os.path.join(program.path, program.oldest, "bin", "postgres") if name == "postgres" else program.path
            assert is_version(name, "oldest", version_of(path)), name


@pytest.mark.parametrize("text, complaint", [("latest", "there are oldest, newest"), ("postgres=13", "14, 15, 16, 17, 18"),
                                             ("pgpool=newest", "there is no program 'pgpool'")])
def test_a_version_that_there_is_not_is_refused(text, complaint):
    with pytest.raises(ValueError, match=complaint), programs.using(**programs.parse(text)):
        pass


@pytest.mark.programs(etcd="newest", postgres="newest")
def test_an_agent_leads_on_the_newest_etcd():
    cluster = Cluster(names=("a",))
    try:
        cluster.start()
        said = json.loads(cluster.etcd.host.call(lambda: fetch(f"http://{cluster.etcd.endpoint}/version")))
        assert is_version("etcd", "newest", said["etcdserver"])
        assert cluster["a"].request("PATCH", "/config", {"postgresql": {"parameters": {"work_mem": "7MB"}}})[0] == 200
        assert cluster.etcd.record(f"/service/{cluster.scope}/config")["postgresql"]["parameters"]["work_mem"] == "7MB"
        wait_for("the new setting", lambda: cluster["a"].sql("show work_mem") == "7MB", 30)
    finally:
        cluster.close()


@pytest.fixture(scope="module", params=soaks.length(["newest"], programs.POSTGRES_MAJORS))
def postgres(request):
    return request.param


@pytest.fixture(scope="module")
def herd(postgres):
    with programs.using(**programs.parse(f"newest,postgres={postgres}")):
        herd = LocalHerd()
        try:
            document = pathlib.Path(herd.parent, "cluster.yml")
            document.write_text(json.dumps({"members": 2, "monitoring": {"enabled": True}}))
            herd.start(str(document))
            herd.wait_healthy()
            yield herd
        finally:
            herd.close()


def running(herd, name):
    """The cluster's processes with this name, of which the kernel keeps 15 letters."""
    supervisor = processes.parent(herd.agent_processes("member-1")[0])
    return [pid for pid in processes.descendants(supervisor) if pathlib.Path(f"/proc/{pid}/comm").read_text().strip() == name[:15]]


def wait_for_the_primary_behind_each_pooler(herd):
    for name in herd.ports:
        wait_for(f"the pooler of {name}", lambda name=name: herd.psql(herd.dsn("pooler_port", [name]), "select pg_is_in_recovery()") == "f")


def test_up_runs_that_postgresql(herd, postgres):
    assert is_version("postgres", postgres, herd.psql(herd.dsn(), "show server_version").split()[0])


def test_the_newest_pooler_answers_and_is_started_again_when_it_dies(herd):
    wait_for_the_primary_behind_each_pooler(herd)
    before = wait_for("the poolers' processes", lambda: running(herd, "pgbouncer"), 10)
    for pid in before:
        assert is_version("pgbouncer", "newest", version_of(f"/proc/{pid}/exe"))
        processes.send(pid, signal.SIGKILL)
    processes.wait_gone(before)
    wait_for_the_primary_behind_each_pooler(herd)


def test_the_newest_pooler_is_scraped(herd):
    port = herd.ports[herd.wait_healthy()]["metrics_port"] + 1
    wait_for("PgBouncer's metrics", lambda: "\npgbouncer_up 1\n" in fetch(f"http://127.0.0.1:{port}/metrics"))


def test_the_newest_exporter_is_started(herd):
    for pid in wait_for("the exporters' processes", lambda: running(herd, "prometheus-postgres-exporter")):
        assert is_version("exporter", "newest", version_of(f"/proc/{pid}/exe"))


def test_the_newest_exporter_is_scraped(herd):
    port = herd.ports[herd.wait_healthy()]["metrics_port"]
    wait_for("PostgreSQL's metrics", lambda: "\npg_exporter_last_scrape_error 0\n" in fetch(f"http://127.0.0.1:{port}/metrics"))


def test_the_poolers_follow_a_switchover(herd):
    former = herd.wait_healthy()
    wait_for_the_primary_behind_each_pooler(herd)
    herd.ctl("switchover", "--force")
    wait_for("another leader", lambda: herd.healthy() not in (None, former))
    wait_for_the_primary_behind_each_pooler(herd)


def test_the_newest_pgbackrest_makes_a_backup_that_is_verified(herd):
    herd.wait_healthy()
    assert "is complete" in herd.ctl("backup")
    [catalog] = glob.glob(os.path.join(herd.directory, "**", "backup.info"), recursive=True)
    assert is_version("pgbackrest", "newest", re.search(r'backrest-version="(.*)"', pathlib.Path(catalog).read_text()).group(1))
    assert "verified; the test restore took" in herd.ctl("verify")


def test_a_restore_undoes_a_mistake(herd):
    primary = herd.dsn(more="target_session_attrs=read-write")
    for statement in ("create table kept as select generate_series(1, 100)", "select pg_create_restore_point('before')", "drop table kept"):
        herd.psql(primary, statement)
    herd.ctl("restore", "--force", "--to", "before")
    herd.wait_healthy()
    for name in herd.ports:
        wait_for(f"the table on {name}", lambda name=name: herd.psql(herd.dsn(members=[name]), "select count(*) from kept") == "100")


def test_a_failover_loses_no_write_through_the_pooler(herd):
    former = herd.wait_healthy()
    [standby] = set(herd.ports) - {former}
    wait_for("a synchronous standby", lambda: herd.members()[standby]["Role"] in ("Sync Standby", "Quorum Standby"))
    wait_for_the_primary_behind_each_pooler(herd)
    writer = herd.writes(herd.dsn("pooler_port", [standby]))
    with herd.without(former):
        wait_for("the standby to lead", lambda: herd.members()[standby]["Role"] == "Leader", 60)
        writer.wait_for_a_write()
    assert herd.wait_healthy() == standby
    report = writer.finish()
    assert report["lost"] == report["duplicated"] == 0, report
