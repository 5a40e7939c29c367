"""Day 2 with a cluster of `up`: psql, logs, a member that is replaced, fewer members, and the live view."""
import contextlib
import json
import os
import re
import signal
import subprocess
from pathlib import Path

import pytest

from herdtest import paths
from herdtest.local import LocalHerd, pgherd
from herdtest.terminal import Terminal
from herdtest.waiting import wait_for


def spec(herd, **keys):
    path = Path(herd.parent, "spec.yml")
    path.write_text(json.dumps({"monitoring": False, "users": {"shop": {}}, **keys}))
    return str(path)


@pytest.fixture(scope="module")
def herd():
    with contextlib.closing(LocalHerd()) as made:
        made.start(spec(made))
        yield made


@pytest.fixture
def own_herd():
    with contextlib.closing(LocalHerd()) as made:
        yield made


def ctl(herd, *words, text=""):
    return pgherd("ctl", "--dir", herd.directory, *words, check=False, text=text)


def sql(herd, statement, *words):
    return herd.ctl("psql", "-XAtqwc", statement, *words).strip()


def lead_by(herd, name):
    wait_for("a synchronous candidate", lambda: herd.healthy() and herd.members()[name]["Role"] != "Replica")
    if herd.wait_healthy() != name:
        herd.ctl("switchover", "--force", "--candidate", name)


def down(herd):
    pgherd("down", "--dir", herd.directory)


def test_psql_reaches_the_member_that_was_asked_for_with_psqls_own_arguments(herd):
    herd.wait_healthy()
    assert sql(herd, "select current_user, pg_is_in_recovery()") == "postgres|f"
    assert sql(herd, "select pg_is_in_recovery()", "--role", "replica") == "t"
    assert sql(herd, "show port", "-m", "member-2") == str(herd.ports["member-2"]["port"])
    wait_for("the user of the spec", lambda: sql(herd, "select current_user", "-U", "shop") == "shop")
    assert ctl(herd, "psql", "-Xv", "ON_ERROR_STOP=1", text="select 1/0;").returncode == 3
    assert '"nobody" is not a member' in ctl(herd, "psql", "-m", "nobody").stderr


def test_psql_has_the_password_in_neither_arguments_nor_variables(herd):
    seen = sql(herd, r"\! cat /proc/$PPID/cmdline /proc/$PPID/environ")
    assert "PGPASSFILE" in seen and Path(herd.directory, "superuser.password").read_text().strip() not in seen


def test_logs_have_all_services_and_follow_one(herd):
    wanted = {f"member-2 {service}" for service in ("agent", "postgres", "steward", "gateway", "pooler")}
    wait_for("all five", lambda: {line.split("|")[0].strip() for line in herd.ctl("logs", "member-2", "-n", "all").splitlines()} == wanted)
    assert len(herd.ctl("logs", "-n", "7").splitlines()) == 7
    for words in (["nobody"], ["-s", "nobody"], ["-n", "nobody"]):
        refused = ctl(herd, "logs", *words)
        assert refused.returncode == 2 and '"nobody"' in refused.stderr
    following = [paths.PGHERD, "ctl", "--dir", herd.directory, "logs", "-s", "postgres", "-n", "1", "--follow"]
    with subprocess.Popen(["timeout", "120", *following], stdout=subprocess.PIPE, text=True) as process:
        process.stdout.readline()
        ctl(herd, "psql", "-m", "member-3", "-c", "select lately")
        assert next(line for line in process.stdout if "lately" in line).startswith("member-3 postgres | ")
        process.terminate()


def test_a_member_with_a_damaged_directory_is_replaced_but_never_the_leader(herd):
    leader = herd.wait_healthy()
    assert "switchover" in ctl(herd, "replace", leader, "--force").stderr
    broken = next(name for name in herd.ports if name != leader)
    sql(herd, "create table kept as select 1")
    data = Path(herd.directory, broken, "data")
    (data / "PG_VERSION").unlink()
    assert ctl(herd, "replace", broken).returncode != 0 and not data.with_suffix(".failed").exists()
    herd.ctl("replace", broken, "--force")
    assert sql(herd, "table kept", "-m", broken) == "1"
    assert (data.with_suffix(".failed") / "base").is_dir()


def test_a_cluster_shrinks_away_from_its_leader_and_misses_nobody(herd):
    herd.configure(failsafe_mode=True)
    lead_by(herd, "member-3")
    sql(herd, "create table last as select 3")
    down(herd)
    assert "member-3 postgres" in herd.ctl("logs", "member-3", "-n", "all")
    said = herd.start(spec(herd, members=2))
    (removed,) = Path(herd.directory, "removed").glob("member-3-*")
    assert (removed / "data" / "PG_VERSION").exists() and str(removed.parent) in said
    assert list(herd.members()) == ["member-1", "member-2"]
    assert sql(herd, "insert into last values (2); select sum(l) from last t(l)") == "5"
    for name in herd.ports:
        wait_for("its slot to go", lambda name=name: "member_3" not in sql(herd, "select slot_name from pg_replication_slots", "-m", name))
    assert "member-3" not in sql(herd, "show synchronous_standby_names")
    wait_for("a good status", lambda: herd.ctl("status"))


@pytest.mark.long
def test_the_live_view_fits_80_by_24(herd):
    down(herd)
    with Terminal("up", "--dir", herd.directory, columns=80, lines=24) as terminal:
        terminal.expect("— healthy", 120)
        terminal.process.send_signal(signal.SIGINT)
        terminal.wait_for_exit(60)
        pictures = re.split(r"\033\[\d+F(?:\033\[[A-Z])+", terminal.seen)
    assert max(sum(max(1, -(-len(line) // 80)) for line in picture.splitlines()) for picture in pictures) < 24
    assert all(word in next(one for one in pictures if "— healthy" in one) for word in ("member-2", "connect:", "page:", "stop:"))


@pytest.mark.long
@pytest.mark.parametrize("synchronous", ["quorum", "on", "off"])
def test_a_cluster_that_was_killed_shrinks_to_one_member_with_all_commits_and_grows_again(own_herd, synchronous):
    herd = own_herd
    herd.start(spec(herd, synchronous={"on": True, "off": False}.get(synchronous, synchronous)))
    if synchronous == "on":
        herd.ctl("failover", "--force", "--candidate", next(name for name in ("member-3", "member-2") if name != herd.wait_healthy()))
    elif herd.wait_healthy() != "member-3":
        wait_for("a switchover", lambda: herd.ctl("switchover", "--force", "--candidate", "member-3"))
    herd.wait_healthy()
    sql(herd, "create table last as select 3")
    os.kill(int(Path(herd.directory, "up.lock").read_text().split()[0]), signal.SIGKILL)
    down(herd)
    herd.start("--members", "1")
    assert sql(herd, "insert into last values (1); select count(*) from last") == "2"
    wait_for("a good status", lambda: herd.ctl("status"))
    down(herd)
    herd.start("--members", "4")
    down(herd)
    herd.start(spec(herd))
    assert len(herd.ports) == 4, "a spec without `members` removes none"


@pytest.mark.long
def test_nobody_is_removed_unless_the_others_can_do_without(own_herd):
    herd = own_herd
    herd.start(spec(herd, members=2))
    herd.configure(synchronous_mode_strict=True)
    lead_by(herd, "member-2")
    down(herd)
    shrink = ["up", "--detach", "--dir", herd.directory, "--members", "1", "--timeout", "10"]
    assert "synchronous_mode_strict" in pgherd(*shrink, check=False).stderr
    herd.configure(synchronous_mode_strict=False)
    Path(herd.directory, "member-1", "data", "PG_VERSION").unlink()
    refused = pgherd(*shrink, check=False)
    assert refused.returncode == 1 and "no member was removed" in refused.stderr
    assert Path(herd.directory, "member-2", "data", "PG_VERSION").exists()
    assert len(json.loads(Path(herd.directory, "cluster.json").read_text())["members"]) == 2
