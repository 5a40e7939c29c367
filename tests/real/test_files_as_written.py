"""Files as people write and save them, through the commands that read them."""
import json
import os
import pathlib
import subprocess

import pytest

from herdtest.cluster import Cluster
from herdtest.local import LocalHerd, pgherd
from herdtest.waiting import wait_for

DOUBTFUL = """\
databases:
  a: {owner: shpo}
  b: {extensions: [pg_trgmm, pg_trgm]}
users:
  postgres: {}
  s: {password_file: missing}
  t: {password_file: space}
backup: {time_zone: Europe/Berlni}
parameters:
  wal_level: minimal
  max_connections: 10
  hot_standby: off
  max_wal_senders: 20
"""
PASSWORDS = {"crlf": b"secret\r\n", "marked": "secret\n".encode("utf-8-sig"), "wide": "secret\r\n".encode("utf-16")}
AGENT = """\
scope: a
name: b
sqlite: {path: store.db}
restapi: {listen: "127.0.0.1:8008"}
postgresql: {data_dir: data, listen: "127.0.0.1:5432", authentication: {replication: {username: r, password_file: password}}}
"""


def test_check_warns_of_what_is_probably_not_meant(tmp_path):
    (tmp_path / "a.yml").write_text(DOUBTFUL)
    (tmp_path / "space").write_text("hunter2 \n")
    done = pgherd("check", "a.yml", cwd=tmp_path)
    assert [line.split(": ")[1] for line in done.stderr.splitlines()] == [f"a.yml:{line}" for line in (2, 3, 5, 6, 7, 8, 10, 11, 12)]
    assert 'did you mean "pg_trgm"' in done.stderr and "uses 25" in done.stderr and "hunter2" not in done.stderr


def test_a_password_from_a_pipe_is_read_only_once(tmp_path):
    (tmp_path / "a.yml").write_text("users: {a: {password_file: /dev/stdin}}\n")
    assert "warning" not in pgherd("render", "a.yml", "--for", "kubernetes", text="secret\n", cwd=tmp_path).stderr


def test_validation_refuses_a_repeated_key_in_an_agents_file(tmp_path):
    (tmp_path / "password").write_text("hunter2 \n", encoding="utf-16")
    (tmp_path / "a.yml").write_text(AGENT)
    assert "ends with a space" in pgherd("agent", "--validate-config", "a.yml", cwd=tmp_path).stderr
    (tmp_path / "a.yml").write_text(AGENT + "scope: c\n")
    done = pgherd("agent", "--validate-config", "a.yml", cwd=tmp_path, check=False)
    assert done.returncode == 1 and 'a.yml:6: duplicate key "scope": it overrides the value on line 1' in done.stderr


@pytest.fixture(scope="module")
def herd(tmp_path_factory):
    folder = tmp_path_factory.mktemp("spec")
    for name, content in PASSWORDS.items():
        (folder / name).write_bytes(content)
    spec = {"members": 1, "monitoring": False, "pooler": False, "parameters": {"max_connections": 10},
            "users": {name: {"password_file": name} for name in PASSWORDS}}
    (folder / "a.yml").write_text(json.dumps(spec, indent="\t"), encoding="utf-16")
    herd = LocalHerd()
    try:
        herd.start(str(folder / "a.yml"))
        yield herd
    finally:
        herd.close()


@pytest.mark.parametrize("user", PASSWORDS)
def test_a_password_is_the_same_however_its_file_is_saved(herd, user):
    with open(os.path.join(herd.directory, "pgpass")) as file:
        assert f":{user}:secret\n" in file.read()
    with open(os.path.join(herd.directory, "cluster.json")) as file:
        port = json.load(file)["members"][0]["port"]
    login = ["psql", "-XAtw", f"host=127.0.0.1 port={port} user={user} password=secret dbname=postgres", "-c", "select 1"]
    wait_for("a login", lambda: subprocess.run(login, check=False, capture_output=True, timeout=20).returncode == 0)


def test_the_status_names_a_parameter_that_is_overruled(herd):
    wait_for("the parameter", lambda: "max_connections" in pgherd("ctl", "--dir", herd.directory, "status", check=False).stdout)


@pytest.mark.parametrize("yaml, cause", [
    ("ttl: 30\nttl: 40\n", "duplicate key"),
    ("pgherd: {backup: {queue: 4}}", "write 4MB or 4GB"),
    ('postgresql: {pg_hba: ["local all all peer\\nhost all all all trust"]}', "line break"),
    ("#" * (3 << 20), "too large"),
], ids=["twice", "unit", "lines", "size"])
def test_edit_config_refuses_what_a_spec_is_refused_for(herd, yaml, cause):
    done = pgherd("ctl", "--dir", herd.directory, "edit-config", "--apply", "-", "--force", text=yaml, check=False)
    assert done.returncode == 2 and cause in done.stderr


def test_what_an_earlier_release_accepted_still_starts_and_can_be_changed():
    cluster = Cluster(names=("a",), store="sqlite", dcs={"pgherd": {"backup": {"queue": 4}}})
    try:
        member = cluster.members[0]
        file = pathlib.Path(member.config_file)
        file.write_text(file.read_text().replace("{", '{"name": "lost",', 1))
        cluster.start()
        assert 'duplicate key "name"' in member.log(lines=1000)
        assert member.request("PATCH", "/config", {"pgherd": {"users": {"shop": {}}}})[0] == 200
        assert member.request("PATCH", "/config", {"pgherd": {"users": {"pgbouncer": {}}}})[0] == 400
    finally:
        cluster.close()
