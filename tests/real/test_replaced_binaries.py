"""A security update replaces binaries and keeps their version numbers. The status names a command, and that command applies it."""
import contextlib
import pathlib
import re
import shutil
import subprocess

from herdtest import paths, processes
from herdtest.backed_up import folder, into
from herdtest.local import LocalHerd
from herdtest.programs import install
from herdtest.waiting import wait_for


def private_postgres(root):
    """PostgreSQL finds its other files relative to its binary."""
    def copy_of(option):
        directory = subprocess.check_output([f"{paths.postgres_bin()}/pg_config", option], text=True).strip()
        return shutil.copytree(directory, root / directory.lstrip("/"), ignore=shutil.ignore_patterns("bitcode"), dirs_exist_ok=True)
    copy_of("--sharedir")
    copy_of("--pkglibdir")
    return copy_of("--bindir")


def backup_server(herd):
    return min(processes.backup_servers(processes.parent(herd.stewards()[0])), default=None)


def test_replaced_binaries_are_reported_until_the_named_command_has_run(monkeypatch):
    with folder() as repository, contextlib.closing(LocalHerd()) as herd:
        def status():
            return herd.try_ctl("status").stdout

        programs = private_postgres(pathlib.Path(herd.parent, "root"))
        install(shutil.which("pgbouncer") or "/usr/sbin/pgbouncer", programs / "pgbouncer")
        install(shutil.which("pgbackrest"), programs / "pgbackrest")
        install(paths.PGHERD, programs / "pgherd")
        monkeypatch.setattr(paths, "PGHERD", str(programs / "pgherd"))
        monkeypatch.setenv("PATH", str(programs), prepend=":")
        monkeypatch.delenv("POSTGRES_BIN", raising=False)
        herd.write_document(members=2, pooler=True, backup=into(repository))
        herd.start(herd.document, "--postgres-bin", str(programs))
        assert "is installed" not in wait_for("a healthy cluster", lambda: herd.ctl("status"))

        herd.wait_backed_up()
        before = wait_for("the standby's backup server", lambda: backup_server(herd))
        for name in ("pgbackrest", "postgres", "pgbouncer"):
            install(programs / name, programs / name)
        wait_for("a new backup server", lambda: backup_server(herd) not in (before, None), 60, every=1)
        wait_for("PostgreSQL's warning", lambda: "(new build) is installed" in status())
        herd.ctl("upgrade", "--force")
        for name in herd.ports:
            hint = re.compile(f"`(PEBBLE_SOCKET=.* restart {name}-pooler {name}-standby-pooler)`")
            subprocess.run(wait_for("the poolers' warning", lambda hint=hint: hint.search(status()), every=1)[1], shell=True, check=True)
        wait_for("no warning", lambda: "is installed" not in herd.ctl("status"), every=1)
        assert herd.psql(herd.dsn("pooler_port"), "select 1") == "1"

        install(programs / "pgherd", programs / "pgherd")
        wait_for("pgherd's warning", lambda: f"`pgherd down --dir {herd.directory}`" in status(), 60, every=1)
