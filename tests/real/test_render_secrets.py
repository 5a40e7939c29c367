"""`pgherd render --for systemd` with an etcd that wants TLS and a login: the secrets work, and only their owner reads them."""
import pathlib
import shutil
import subprocess
import tempfile

import pytest

from herdtest import paths, processes
from herdtest.etcd import Etcd
from herdtest.guarded_etcd import ETCD_PASSWORD, start_guarded
from herdtest.local import pgherd
from herdtest.machines import Machine
from herdtest.net import Net
from herdtest.waiting import wait_for

SHOP_PASSWORD = "of-shop"


@pytest.fixture(scope="module")
def machine():
    folder = pathlib.Path(tempfile.mkdtemp(prefix="pgherd-render-"))
    folder.chmod(0o755)
    net = Net(["etcd", "db1"])
    etcd, running = Etcd(net["etcd"], str(folder / "etcd")), None
    try:
        options = start_guarded(etcd, folder)
        (folder / "password").write_text(SHOP_PASSWORD + "\n")
        (folder / "shop.yml").write_text("{members: 1, pooler: off, monitoring: off, users: {shop: {password_file: password}}}")
        pgherd("render", "shop.yml", "--for", "systemd", *options, "--machine", f"db1={net['db1'].address}", "--into", "machines",
               cwd=folder)
        running = Machine(net["db1"], str(folder))
        yield running
    finally:
        if running:
            print(running.log())
            processes.end(running.process, 60)
        etcd.stop()
        net.close()
        shutil.rmtree(folder, ignore_errors=True)


def test_no_secret_is_in_a_file_that_others_can_read(machine):
    files = [path for path in pathlib.Path(machine.root).rglob("*") if path.is_file()]
    for secret in "SCRAM-SHA-256$", ETCD_PASSWORD, "PRIVATE KEY":
        assert {path.stat().st_mode & 0o777 for path in files if secret in path.read_text()} == {0o600}, secret


def test_the_member_logs_in_to_etcd_and_its_users_have_their_passwords(machine):
    dsn = f"host={machine.host.address} user=shop dbname=postgres"
    wait_for("the login", lambda: machine.run("psql", "-XAtw", dsn, "-c", "select 1", PGPASSWORD=SHOP_PASSWORD), 90)
    assert "Leader" in machine.run("pgherd", "ctl", "-c", "/etc/pgherd/agent.yml", "list")


def test_the_modes_do_not_depend_on_the_umask(tmp_path):
    def modes(umask):
        into = tmp_path / str(umask)
        command = [paths.PGHERD, "render", "--for", "systemd", "--etcd", "etcd", "--into", into]
        subprocess.run([*command, *(f"--machine={name}={name}" for name in "abc")], umask=umask, check=True)
        return {path.relative_to(into): path.stat().st_mode for path in into.rglob("*")}

    assert modes(0o077) == modes(0o022)
