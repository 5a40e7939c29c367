"""pgherd as root in an ordinary container: from root's home, without CAP_SYS_PTRACE, and beside another PostgreSQL."""
import contextlib
import os
import pathlib
import shutil
import signal
import socket
import subprocess

import pytest

from herdtest import paths, processes
from herdtest.cluster import Cluster
from herdtest.local import LocalHerd
from herdtest.waiting import wait_for

pytestmark = pytest.mark.needs("root")


@pytest.mark.journey
def test_up_runs_from_a_directory_and_a_file_that_only_root_can_read(tmp_path, monkeypatch):
    monkeypatch.setattr(paths, "PGHERD", shutil.copy(paths.PGHERD, tmp_path))
    for path in (tmp_path, pathlib.Path(paths.PGHERD)):
        path.chmod(0o700)
    with contextlib.closing(LocalHerd()) as herd:
        herd.begin(gateway=True)
        assert herd.psql(herd.dsn("gateway_port"), "select 1") == "1"
        postmaster = herd.postmaster("member-1")
        herd.stop()
        assert not processes.alive(postmaster)


def test_up_creates_parent_directories_that_postgres_can_enter_despite_the_umask():
    with contextlib.closing(LocalHerd()) as herd:
        herd.directory = os.path.join(herd.parent, "new", "newer", "herd")
        umask = os.umask(0o077)
        try:
            herd.begin()
        finally:
            os.umask(umask)
        assert herd.sql("select 1") == "1"


@pytest.mark.needs("namespaces")
def test_up_does_not_suggest_the_directory_that_it_has_refused():
    script = 'mount -t tmpfs -o mode=755 none /var/lib && mkdir -m 750 /var/lib/pgherd && "$0" up --detach --dir /var/lib/pgherd/shop'
    done = subprocess.run(["unshare", "--mount", "sh", "-c", script, paths.PGHERD], capture_output=True, text=True, check=False)
    assert done.returncode != 0
    assert "cannot access /var/lib/pgherd; run chmod o+x /var/lib/pgherd" in done.stderr


@pytest.mark.needs("namespaces")  # for the port
def test_nothing_connects_to_the_default_port_while_initdb_runs():
    with socket.create_server(("127.0.0.1", 5432), backlog=100) as other_server, contextlib.closing(LocalHerd()) as herd:
        herd.start()
        other_server.setblocking(False)
        with pytest.raises(BlockingIOError):
            other_server.accept()


def without_ptrace():
    agent = ["setpriv", "--bounding-set", "-sys_ptrace", "--inh-caps", "-sys_ptrace", paths.PGHERD, "agent"]
    return contextlib.closing(Cluster(names=("a",), store="sqlite", agent=agent))


def named(name):
    """A command that has this name, and ends with its input."""
    return ["sh", "-c", f"printf {name} >/proc/$$/comm; read line"]


@pytest.mark.parametrize("command", [["postgres", "--version"], ["cat"], named("prometheus-postgres-exporter"), named("postgres_exporter")],
                         ids=["never reaped", "number reused", "by Debian's exporter", "by the upstream exporter"])
def test_a_server_that_has_ended_does_not_hold_up_the_next(command):
    path = {"PATH": f"{paths.postgres_bin()}:/usr/bin"}
    with (without_ptrace() as cluster,
          subprocess.Popen(command, user="postgres", cwd="/", env=path, stdin=subprocess.PIPE) as other):
        member = cluster.start().leader()
        lock_file = pathlib.Path(member.data_dir, "postmaster.pid")
        other_lines = lock_file.read_text().partition("\n")[2]
        member.stop()
        lock_file.write_text(f"{other.pid}\n{other_lines}")
        cluster.start(30)


def test_an_agent_that_cannot_look_into_a_server_leaves_its_lock_file():
    with without_ptrace() as cluster:
        member = cluster.start().leader()
        member.request("PATCH", "/config", {"pause": True})
        wait_for("the pause", lambda: member.status().get("pause"))
        processes.send(member.guard, signal.SIGTERM)
        member.process.wait()
        member.start()
        wait_for("the end of the pause", lambda: member.request("PATCH", "/config?force=true", {"pause": False})[0] == 200)
        wait_for("a start that fails", lambda: member.status()["state"] == "start failed", every=0.1)
        assert processes.alive(member.postmaster)
