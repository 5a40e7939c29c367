"""Wrong parameters of PostgreSQL are refused or left out, and never cost the primary."""
import json
import subprocess

import pytest

from herdtest import paths
from herdtest.cluster import Cluster
from herdtest.waiting import wait_for


@pytest.fixture(scope="module")
def cluster():
    """Started from an old file: one parameter has a successor, one is gone."""
    cluster = Cluster(store="sqlite")
    try:
        for member in cluster.members:
            with open(member.config_file) as file:
                config = json.load(file)
            parameters = config["bootstrap"]["dcs"].setdefault("postgresql", {}).setdefault("parameters", {})
            parameters.update({"wal_keep_segments": 100, "vacuum_cleanup_index_scale_factor": 0.1})
            member.write_configuration(config)
        yield cluster.start()
    finally:
        cluster.close()


def edit(cluster, *words):
    return subprocess.run(cluster.ctl("edit-config", "--force", *words), capture_output=True, text=True, timeout=60)


def test_an_old_file_brings_up_a_server_with_the_successors_of_its_parameters(cluster):
    for member in cluster.members:
        assert member.sql("show wal_keep_size") == "1600MB"
        assert "vacuum_cleanup_index_scale_factor" in member.status()["parameters_not_in_force"]


@pytest.mark.parametrize("name, value, why", [
    ("vacuum_cleanup_index_scale_factor", "0.2", "no such parameter"), ("work_mem", "4 MiB", "Valid units")])
def test_a_wrong_parameter_is_refused_with_its_name_and_the_reason(cluster, name, value, why):
    before = cluster.leader().request("GET", "/config")[1]
    done = edit(cluster, "-p", f"{name}={value}")
    assert done.returncode != 0 and name in done.stderr and why in done.stderr, done.stderr
    patch = {"postgresql": {"parameters": {name: value}}}
    for member in cluster.members:
        status, answer = member.request("PATCH", "/config", patch)
        assert status == 400 and name in answer and why in answer, answer
    assert cluster.leader().request("GET", "/config")[1] == before


def test_a_wish_for_the_steward_that_is_not_understood_is_refused_with_key_and_reason(cluster):
    member = cluster.leader()
    before = json.loads(member.request("GET", "/config")[1])
    wrong = {"pgherd": {"pooler": {"drain": "soon"}}}
    for method, path, body in [("PATCH", "/config", wrong), ("PUT", "/config", before | wrong),
                               ("POST", "/config/check", before | wrong)]:
        status, answer = member.request(method, path, body)
        assert status == 400 and "pgherd.pooler.drain" in answer and "soon" in answer, answer
    assert json.loads(member.request("GET", "/config")[1]) == before


def test_members_that_need_a_restart_are_known_right_after_the_change(cluster):
    cluster.wait_healthy()
    started = {member.name: member.sql("select pg_postmaster_start_time()") for member in cluster.members}
    assert edit(cluster, "-p", "wal_buffers=6MB").returncode == 0
    done = subprocess.run(cluster.ctl("restart", "--pending", "--force"), capture_output=True, text=True, timeout=120)
    assert done.returncode == 0 and done.stdout.count("Success") == len(cluster.members), done
    for member in cluster.members:
        wait_for(f"{member.name} to run again", lambda member=member: member.status()["state"] in ("running", "streaming"), 30)
        assert member.sql("show wal_buffers") == "6MB" and member.sql("select pg_postmaster_start_time()") != started[member.name]


def test_a_parameter_that_fails_only_at_the_start_costs_one_restart(cluster):
    primary = cluster.leader()
    started = primary.sql("select pg_postmaster_start_time()")
    assert edit(cluster, "-p", "shared_buffers=1000GB", "-p", "work_mem=5MB").returncode == 0
    wait_for("the restart to be pending", lambda: "shared_buffers" in
             primary.status().get("pending_restart_reason", {}), 30)
    status, answer = primary.request("POST", "/restart", {})
    assert status == 503 and "previous settings" in answer, answer
    wait_for("the member to tell it", lambda: "shared_buffers" in primary.status().get("parameters_not_in_force", {}), 30)
    wait_for("the primary to run again", lambda: primary.status()["state"] == "running", 30)
    assert cluster.leader() is primary and primary.sql("select pg_postmaster_start_time()") != started
    assert primary.sql("show work_mem") == "5MB"


def test_the_check_of_a_file_names_what_the_agent_would_leave_out():
    cluster = Cluster(store="sqlite", names=("a",), dcs={"postgresql": {"parameters": {"work_mem": "4 MiB", "max_connections": 50}}})
    try:
        done = subprocess.run([paths.PGHERD, "agent", "--validate-config", cluster["a"].config_file], capture_output=True, text=True, timeout=60)
        assert done.returncode == 0, done.stderr
        assert "work_mem" in done.stdout and "max_connections" not in done.stdout
    finally:
        cluster.close()
