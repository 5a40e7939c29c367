"""An agent's file as people write it: for a server that exists already, with misspelt keys, and with any characters in its names."""
import contextlib
import json
import os
import pathlib
import re
import shlex
import shutil
import subprocess

import pytest

from herdtest import paths, patroni, witness
from herdtest.cluster import Cluster
from herdtest.waiting import wait_for


@contextlib.contextmanager
def edited(member):
    config = json.loads(pathlib.Path(member.config_file).read_text())
    yield config
    member.write_configuration(config)


def agent(member, *words):
    return subprocess.run([paths.PGHERD, "agent", *words, member.config_file], check=False, capture_output=True, text=True, timeout=30)


def files_below(*directories):
    return {path: path.stat().st_mtime_ns for directory in directories for path in pathlib.Path(directory).rglob("*")}


@pytest.fixture
def single():
    with contextlib.closing(Cluster(store="sqlite", names=("a",))) as cluster:
        yield cluster


def test_a_cluster_of_debian_is_left_untouched_until_it_can_keep_its_settings(single, monkeypatch):
    member = single["a"]
    version = subprocess.check_output([f"{paths.postgres_bin()}/postgres", "-V"], text=True).split()[2].split(".")[0]
    if not os.path.exists(f"/usr/lib/postgresql/{version}/bin/initdb"):
        pytest.skip("pg_createcluster knows only Debian's builds")
    monkeypatch.setenv("PG_CLUSTER_CONF_ROOT", f"{member.directory}/etc")
    etc = pathlib.Path(member.directory, "etc", version, "shop")
    subprocess.run(["pg_createcluster", version, "shop", "-d", member.data_dir, "-s", member.directory, "-l", f"{member.directory}/log",
                    "-o", "ssl=off", "--", "--no-sync"], check=True, capture_output=True)
    (etc / "conf.d" / "tuning.conf").write_text("work_mem = 77MB\nmax_connections = 150\n")
    rules = (etc / "pg_hba.conf").read_text()
    with edited(member) as config:
        del config["postgresql"]["pg_hba"]
    before = files_below(etc, member.disk)

    for done in (agent(member, "--validate-config"), agent(member)):
        assert done.returncode == 1 and f"set postgresql.config_dir to {etc}" in done.stderr and "max_connections" in done.stderr, done
    with edited(member) as config:
        config["postgresql"]["config_dir"] = str(etc)
    done = agent(member)
    assert done.returncode == 1 and "tuning.conf:2 sets max_connections to 150" in done.stderr, done
    assert files_below(etc, member.disk) == before

    with edited(member) as config:
        config["bootstrap"]["dcs"]["postgresql"]["parameters"] = {"max_connections": 150}
    assert "start.conf is set to auto" in agent(member, "--validate-config").stdout
    member.start()
    single.wait_leader()
    ask = ["psql", "-XAt", single.dsn(), "-c", "show work_mem", "-c", "show max_connections", "-c", "show transaction_read_only"]
    answer = wait_for("the configured password to count", lambda: subprocess.run(ask, check=False, capture_output=True).stdout, 30)
    assert answer.split() == [b"77MB", b"150", b"off"]
    wait_for("pg_hba.conf to be as before", lambda: (etc / "pg_hba.conf").read_text() == rules, 30)
    assert "needs_operator" not in member.status()


def test_settings_come_back_from_patronis_copies_and_the_socket_from_the_dynamic_configuration(single):
    member = single["a"]
    subprocess.run([f"{paths.postgres_bin()}/initdb", "-N", "-A", "trust", member.data_dir], check=True, user="postgres", cwd="/")
    pathlib.Path(member.data_dir, "postgresql.base.conf.backup").write_text("work_mem = 77MB\n")
    with edited(member) as config:
        config["postgresql"] |= {"config_dir": f"{member.directory}/run", "use_unix_socket": True}
        config["bootstrap"]["dcs"]["postgresql"]["parameters"] = config["postgresql"].pop("parameters")
    member.start()
    single.wait_leader()
    assert member.sql("show work_mem") == "77MB"


def test_a_misspelt_key_fails_the_check_but_does_not_stop_an_agent(single):
    member = single["a"]
    with edited(member) as config:
        config["bootstrap"]["dcs"]["synchronus_mode"] = True
        config["watchdg"] = {"mode": "off"}
        config["postgresql"]["parameters"]["max_connections"] = 200
    done = agent(member, "--validate-config")
    assert done.returncode == 1 and 'did you mean "synchronous_mode"?' in done.stderr, done
    assert "max_connections has no effect" in done.stdout and "is valid" not in done.stdout
    member.start()
    single.wait_leader()


def test_an_invalid_nice_increment_is_refused(single, monkeypatch):
    for value in "-1", "20", "low":
        monkeypatch.setenv("PGHERD_NICE_INCREMENT", value)
        for done in agent(single["a"], "--validate-config"), agent(single["a"]):
            assert (done.returncode, done.stderr) == (1, f'pgherd agent: PGHERD_NICE_INCREMENT: expected 0 to 19, got "{value}"\n')


def test_patronis_own_ctl_gets_the_password_as_the_guide_says():
    guide = pathlib.Path(paths.ROOT, "docs/install/from-patroni.md").read_text()
    command = re.search(r"^PATRONI_RESTAPI_PASSWORD=.* list$", guide, re.M)[0]
    with contextlib.closing(Cluster(names=("a",))) as cluster:
        member = cluster["a"]
        with edited(member) as config:
            login = config["restapi"]["authentication"]
            login["password_file"] = f"{member.directory}/rest-password"
            pathlib.Path(login["password_file"]).write_text(login.pop("password") + "\n")
        member.start()
        cluster.wait_leader()
        command = command.replace("/etc/pgherd/agent.yml", member.config_file).replace("/etc/pgherd", member.directory)
        for program in (patroni.patronictl(), [paths.PGHERD, "ctl"]):
            reload = command.replace("patronictl", shlex.join(program)).removesuffix("list") + "reload test --force"
            done = subprocess.run(cluster.client.command(["sh", "-c", reload]), check=False, capture_output=True, text=True, timeout=60)
            assert "Reload request received" in done.stdout, done


def test_names_paths_and_passwords_stay_text_through_a_clone_and_a_rewind():
    odd = """it's "a" $pgherd$ `b`: \\c %p #"""
    dcs = {"ttl": 10, "retry_timeout": 3, "maximum_lag_on_failover": -1}
    with contextlib.closing(Cluster(store="sqlite", names=("a", "b"), dcs=dcs)) as cluster:
        archive = pathlib.Path(cluster.directory, "archive")
        archive.mkdir()
        shutil.chown(archive, "postgres")
        for member in cluster.members:
            member.data_dir = os.path.join(member.disk, odd)
            with edited(member) as config:
                postgres = config["postgresql"]
                postgres |= {"data_dir": member.data_dir, "pgpass": f"{member.data_dir} pass"}
                postgres["pg_hba"][-1] = "host replication all all scram-sha-256"
                postgres["parameters"] |= {"my.text": f"{odd}\nfsync = off", "archive_mode": "on", "archive_command": f"cp %p {archive}/%f",
                                           "restore_command": f"cp {archive}/%f %p"}
                for kind in ("replication", "rewind"):
                    postgres["authentication"][kind] = {"username": f"{kind} {odd}", "password": f" {odd}\\\r"}
        cluster.start()
        old, (new,) = cluster.leader(), cluster.standbys()
        assert new.sql("show my.text") == f"{odd}\nfsync = off"

        # The primary gets ahead of its standby, and keeps the WAL from before that in the archive only.
        new.stop()
        old.sql("create table lost ()")
        needed = old.sql("select pg_walfile_name(pg_current_wal_lsn())")
        old.sql("select pg_switch_wal()")
        old.sql("checkpoint")
        old.stop()
        pathlib.Path(old.data_dir, "pg_wal", needed).unlink()
        hidden = (archive / needed).rename(archive / "hidden")
        for later in archive.glob("0*"):
            later.unlink()
        new.start()
        cluster.wait_leader()
        hidden.rename(archive / needed)
        old.start()
        assert cluster.wait_healthy() is new
        assert old.sql("select to_regclass('lost') is null") == "t"
        assert not os.path.exists(f"{old.data_dir}.failed"), "it was cloned, not rewound"


def test_a_watchdog_that_is_not_usable_is_reported_by_the_leader_and_by_a_standby():
    with contextlib.closing(Cluster(store="sqlite", names="ab", user="postgres")) as cluster:
        device = pathlib.Path(cluster.directory, "watchdog")

        def configure(**watchdog):
            for member in cluster.members:
                with edited(member) as config:
                    config["watchdog"] = watchdog

        def status_says(text, result="WARNING", code=0):
            told = subprocess.run(cluster.ctl("status", "--format", "json"), capture_output=True, text=True, timeout=60, check=False)
            rows = [row for row in json.loads(told.stdout) if row["Result"] == result and text in row["Text"]]
            return told.returncode == code and sorted(row["Member"] for row in rows) == ["a", "b"]

        def reload():
            for member in cluster.members:
                assert member.request("POST", "/reload")[0] == 202

        configure(mode="automatic", device=str(device))
        cluster.start()
        wait_for("the missing device", lambda: status_says("softdog"), 15)
        device.touch(0o600)
        wait_for("the plain file", lambda: status_says("is not a watchdog"), 15)
        configure(mode="required", device=f"{device}1")
        reload()
        wait_for("the setting that needs a restart", lambda: status_says("Restart the agent", "FAILED", 1), 15)
        for member in cluster.members:
            assert re.search(r"^pgherd_needs_operator\S* 1$", member.request("GET", "/metrics")[1], re.MULTILINE)
        configure(mode="off")
        reload()
        wait_for("a status that is well", lambda: witness.status_is_well(cluster), 15)


def test_a_standby_without_its_required_watchdog_is_no_successor_until_it_is_restarted_without_one():
    with contextlib.closing(Cluster(store="sqlite", names="ab", user="postgres")) as cluster:
        a, b = cluster.members
        with edited(b) as config:
            config["watchdog"] = {"mode": "required", "device": f"{cluster.directory}/none"}
        a.start()
        cluster.wait_leader()
        b.start()
        cluster.wait_healthy()
        postmaster = a.postmaster
        told = subprocess.run(cluster.ctl("switchover", "--force"), capture_output=True, text=True, timeout=60, check=False)
        assert (told.returncode, a.postmaster) == (1, postmaster), told
        with edited(b) as config:
            config["watchdog"]["mode"] = "off"
        assert b.request("POST", "/reload")[0] == 202
        wait_for("the status to ask for a restart", lambda: "Restart the agent" in b.status()["needs_operator"], 15)
