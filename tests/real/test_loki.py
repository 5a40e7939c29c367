"""The logs of a cluster in a real Loki, as docs/operate/monitoring.md sets that up. Each alert gets its real cause."""
import contextlib
import os
import pathlib
import re
import signal

import pytest
import yaml

from herdtest import faults, loki, paths
from herdtest.local import LocalHerd
from herdtest.waiting import wait_for

pytestmark = pytest.mark.given("LOKI_PROGRAM")


@pytest.fixture(scope="module", params=["standard error", "jsonlog"])
def destination(request):
    return request.param


@pytest.fixture(scope="module")
def server(destination, tmp_path_factory):
    made = loki.Loki(tmp_path_factory.mktemp(destination.replace(" ", "-")))
    made.start()
    yield made
    made.stop()


@pytest.fixture(scope="module")
def herd(destination, server):
    guide = pathlib.Path(paths.ROOT, "docs/operate/monitoring.md").read_text()
    collector = {"logging_collector": True, "log_destination": "jsonlog"} if destination == "jsonlog" else {}
    with contextlib.closing(LocalHerd()) as herd:
        herd.begin(parameters={"max_wal_size": "32MB", "min_wal_size": "32MB", **collector})
        layer = re.search(r"log-targets:\n.*\n", guide)[0].replace("http://loki:3100", server.url)
        pathlib.Path(herd.directory, "layers/002-logs.yaml").write_text(layer)
        herd.stop()
        herd.start()
        if not collector:  # as in a container or a systemd unit
            file = pathlib.Path(herd.directory, "member-1/agent.yml")
            file.write_text(yaml.safe_dump(yaml.safe_load(file.read_text()) | {"log": {}}))
            herd.ctl("reload", "--force")
            herd.ctl("restart", "--force")
        herd.wait_healthy()
        yield herd


def test_each_line_arrives_once_although_loki_was_away(server, herd):
    def log(numbers):
        herd.sql(f"do $$ begin for n in {numbers} loop raise log 'line % ü', n; end loop; end $$")

    def arrived():
        return [int(re.search(r"line (\d+) ü", line)[1]) for line in server.lines('{scope="shop"} |~ `line \\d+ ü`')]
    log("1..100")
    wait_for("the first lines", lambda: 100 in arrived())
    server.stop()
    log("101..600")
    server.start()
    wait_for("the last line", lambda: 600 in arrived(), 90)
    assert arrived() == list(range(1, 601))


def refuse_logins(herd):
    for _ in range(21):
        with pytest.raises(ValueError, match="password authentication failed"):
            herd.psql(herd.dsn(more="password=wrong"), "select")


def write_much_wal(herd):
    for _ in range(20):
        herd.sql("select pg_logical_emit_message(true, 'a', 'b')", "select pg_switch_wal()", "select pg_sleep(0.3)")


def damage_a_page(herd):
    path = herd.sql("create table damaged as select 1", "checkpoint", "select pg_relation_filepath('damaged')")
    herd.data(path).write_bytes(b"x" * 8192)
    herd.ctl("restart", "--force")
    with pytest.raises(ValueError, match="invalid page"):
        herd.sql("table damaged")


def kill_a_session(herd):
    os.kill(int(herd.sql("select pid from pg_stat_activity where backend_type = 'walwriter'")), signal.SIGKILL)


def lock_the_control_file(herd):
    file = herd.data("global/pg_control")
    file.chmod(0o400)
    with pytest.raises(ValueError, match="closed the connection|terminating connection|checkpoint request failed"):
        herd.sql("checkpoint")
    file.chmod(0o600)


def freeze_the_agent(herd):
    postmaster = herd.postmaster("member-1")
    with faults.stopped([herd.brain("member-1")]):
        wait_for("the guard", lambda: not os.path.exists(f"/proc/{postmaster}"), 60)


CAUSES = {"PgherdLogFailedLogins": refuse_logins, "PgherdLogCheckpointsTooFrequent": write_much_wal, "PgherdLogCorruption": damage_a_page,
          "PgherdLogOutOfMemory": kill_a_session, "PgherdLogPanic": lock_the_control_file, "PgherdLogGuardFenced": freeze_the_agent}


def test_every_alert_has_a_cause():
    groups = yaml.safe_load(pathlib.Path(paths.ROOT, "deploy/monitoring/logs.yml").read_text())["groups"]
    assert {rule["alert"] for group in groups for rule in group["rules"]} == set(CAUSES)


@pytest.mark.parametrize("alert", CAUSES)
def test_the_ruler_fires_an_alert_after_its_cause(server, herd, alert):
    wait_for("a primary", lambda: herd.sql("select pg_is_in_recovery()") == "f", 60)
    assert alert not in server.alerts()
    CAUSES[alert](herd)
    summary = wait_for("the alert", lambda: server.alerts()[alert], 30)
    assert "shop" in summary or "member-1" in summary
