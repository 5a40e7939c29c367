"""The guide docs/install/packages.md on a fresh Debian 12, followed by an ordinary user.

Before it: ./dev package && ./dev python -m herdtest.fresh_debian"""
import json
import shutil
import subprocess

import pytest

from herdtest import paths
from herdtest.fresh_debian import OTHER_PACKAGES, commands_with_cmake, fresh_debian, package
from herdtest.waiting import wait_for

pytestmark = pytest.mark.long
USER = "ada"
HERD = f"home/{USER}/.pgherd/default"


@pytest.fixture
def debian():
    with fresh_debian() as system:
        system.run(f"useradd --create-home {USER}")
        yield system


def install_package(debian):
    shutil.copy(package(), debian.files / "tmp")
    debian.run("cd /tmp; apt install --yes ./pgherd_*.deb")


def through_pooler(debian, sql):
    port = json.loads((debian.files / HERD / "cluster.json").read_text())["members"][0]["pooler_port"]
    return debian.run(f'psql -XAtqw -v ON_ERROR_STOP=1 "host=127.0.0.1 port={port} user=postgres passfile=/{HERD}/pgpass" -c "{sql}"', USER)


def wait_until_well(debian):
    wait_for("ctl status without trouble", lambda: debian.run("pgherd ctl status", USER), 180)


def start_cluster(debian):
    # With an init system, Debian's packages would have started these, on the ports that `up` tries first.
    debian.run("service postgresql start; service pgbouncer start")
    debian.run("pgherd up --detach --timeout 300", USER)
    wait_until_well(debian)


def check_that_a_backup_restores(debian):
    through_pooler(debian, "create table orders as select generate_series(1, 1000) as id")
    debian.run("pgherd ctl backup", USER)
    through_pooler(debian, "select pg_create_restore_point('before_the_mistake')")
    through_pooler(debian, "drop table orders")
    debian.run("pgherd ctl restore --force --to before_the_mistake", USER)
    assert wait_for("the restored table", lambda: through_pooler(debian, "select count(*) from orders"), 120) == "1000"


def processes(debian, role):
    """The user's processes that have this program or subcommand, each with the file that it runs.

    A backend looks like its postmaster until it has read its client's first message, so children are left out."""
    found, parents = {}, {}
    for folder in (debian.files / "proc").glob("[0-9]*"):
        try:
            words = (folder / "cmdline").read_text().split("\0")
            if any(word.endswith(role) for word in words[:2]) and any(HERD in word for word in words):
                parents[int(folder.name)] = int((folder / "stat").read_text().rpartition(")")[2].split()[1])
                found[int(folder.name)] = (folder / "exe").stat().st_ino
        except (FileNotFoundError, ProcessLookupError):
            continue
    return {pid: file for pid, file in found.items() if parents[pid] not in parents}


def test_lintian_finds_neither_an_error_nor_a_warning():
    done = subprocess.run(["lintian", "--allow-root", "--fail-on", "error,warning", package()], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr


def test_the_package_gives_a_cluster_with_a_pooler_and_a_backup_that_restores(debian):
    install_package(debian)
    start_cluster(debian)
    check_that_a_backup_restores(debian)
    debian.run("pgherd down --purge", USER)


def test_a_cluster_outlives_an_upgrade_and_the_removal_of_the_package(debian):
    def lasting():
        return [processes(debian, role) for role in ("bin/postgres", "pgbouncer", "agent")]

    install_package(debian)
    start_cluster(debian)
    before = lasting()
    assert all(len(each) >= 3 for each in before), before
    [old] = set(before[-1].values())
    debian.run("cd /tmp; dpkg-deb --raw-extract pgherd_*.deb newer; sed -i 's/^Version: .*/&+1/' newer/DEBIAN/control\n"
               "dpkg-deb -Znone --build newer newer.deb; apt install --yes ./newer.deb")
    new = (debian.files / "usr/bin/pgherd").stat().st_ino
    assert new != old

    # A guard speaks only to a brain of its own build. A steward is started by its path.
    for role, program in (("brain", old), ("steward", new)):
        killed = processes(debian, role)
        assert list(killed.values()) == [old] * 3
        debian.run(f"kill -9 {' '.join(map(str, killed))}")
        wait_for(f"new ones of {role}", lambda role=role, killed=killed: len(processes(debian, role).keys() - killed.keys()) == 3)
        assert set(processes(debian, role).values()) == {program}
        wait_until_well(debian)
    assert lasting() == before
    through_pooler(debian, "create table orders as select 1 as id")

    debian.run("mkdir /etc/pgherd; echo mine >/etc/pgherd/agent.yml; apt purge --yes pgherd")
    assert through_pooler(debian, "insert into orders values (2); select sum(id) from orders") == "3"
    assert lasting() == before
    assert debian.run("cat /etc/pgherd/agent.yml") == "mine"


def test_the_package_works_beside_patroni_and_pebble_and_with_systemd_zsh_and_fish(debian):
    debian.run(f"apt install --yes --no-install-recommends {' '.join(OTHER_PACKAGES)}")
    install_package(debian)
    assert debian.run("dpkg-query --show --showformat '${db:Status-Abbrev}' patroni pebble pgherd") == "ii ii ii"
    assert debian.run("systemd-analyze verify --man=no pgherd.service") == ""
    assert debian.run("systemctl is-enabled pgherd || true") == "disabled"

    def fish(line):
        return [row.split("\t")[0] for row in debian.run(f"fish -c 'complete -C \"{line}\"'", USER).splitlines()]

    assert fish("pgherd ctl --dir x switcho") == ["switchover"]
    assert fish("pgherd render --for ") == ["kubernetes", "systemd"]
    # zsh completes only on a terminal.
    (debian.files / "tmp/typing").write_text("""
        zmodload zsh/zpty
        zpty shell zsh -f
        zpty -w shell 'autoload -U compinit; compinit -D; pgherd() { print -r -- "$@" >/tmp/completed; exit }'
        zpty -w shell $'pgherd ct\\tlis\\t--forma\\tjs\\t'
        while zpty -r shell line; do :; done""")
    assert debian.run("zsh /tmp/typing; cat /tmp/completed", USER) == "ctl list --format json"


def test_cmake_install_of_a_clone_gives_the_same_cluster(debian, tmp_path):
    subprocess.run(["git", "clone", "--quiet", "--bare", "--depth=1", f"file://{paths.ROOT}", tmp_path / "bare"], check=True)
    shutil.copytree(tmp_path / "bare", debian.files / "srv/pgherd.git")
    debian.run(f"chown -R {USER} /srv/pgherd.git; echo 'APT::Get::Assume-Yes true;' >/etc/apt/apt.conf.d/yes")
    for command in commands_with_cmake():
        line = command.removeprefix("sudo ").replace("URL", "file:///srv/pgherd.git")
        debian.run(f"cd ~{USER}; {line}", "root" if command.startswith("sudo ") else USER, patience=6000)
    assert debian.run("command -v pgherd ccache || true", USER) == "/usr/local/bin/pgherd"
    debian.run("rm -r pgherd; test -s /usr/local/share/man/man1/pgherd-ctl.1; test ! -e /usr/include/gtest", USER)
    start_cluster(debian)
    check_that_a_backup_restores(debian)
    debian.run("pgherd down --purge", USER)
