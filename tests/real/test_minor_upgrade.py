"""New programs of PostgreSQL under a running cluster: they are noticed, and brought in with one switchover when somebody wishes it."""
import contextlib
import os
import pathlib
import signal

import pytest

from herdtest import minors, processes
from herdtest.local import LocalHerd
from herdtest.minors import EARLIER, LATER
from herdtest.waiting import wait_for

REASON = {"server_version": {"old_value": EARLIER, "new_value": LATER}}


class LinkedHerd(LocalHerd):
    """Its members find their programs through a link."""

    def start(self, *document):
        self.link = pathlib.Path(self.parent, "bin")
        self.install(minors.postgres_bin(EARLIER))
        return super().start(*document, "--postgres-bin", str(self.link))

    def install(self, programs):
        self.link.with_name("next").symlink_to(programs)
        os.rename(self.link.with_name("next"), self.link)

    def give_own_programs(self, name, version):
        config = pathlib.Path(self.directory, name, "agent.yml")
        config.write_text(config.read_text().replace(str(self.link), minors.postgres_bin(version)))
        processes.send(self.brain(name), signal.SIGHUP)

    def pending(self):
        return {name for name in self.ports if "server_version" in self.seen_by(name).get("pending_restart_reason", {})}

    def versions(self):
        return {self.psql(self.dsn(members=[name]), "show server_version") for name in self.ports}

    def postmasters(self):
        return {name: self.postmaster(name) for name in self.ports}

    def timeline(self):
        return self.seen_by(self.wait_healthy())["timeline"]

    def write_through_the_poolers(self):
        for name in self.ports:
            wait_for(f"the pooler of {name}", lambda name=name: self.psql(self.dsn("pooler_port", [name]), "select 1"))
        return self.writes(self.dsn("pooler_port"))


@pytest.fixture
def herd(monkeypatch):
    monkeypatch.delenv("POSTGRES_BIN", raising=False)
    with contextlib.closing(LinkedHerd()) as herd:
        yield herd


def assert_nothing_noticed(writer):
    writer.wait_for_a_write()
    report = writer.finish()
    assert (report["errors"], report["lost"], report["unknown"]) == ({}, 0, 0), report["last_error"]


def test_new_programs_wait_for_the_command_which_needs_one_switchover(herd):
    leader = herd.begin(members=3, pooler=True).leader()
    writer = herd.write_through_the_poolers()
    before, timeline = herd.postmasters(), herd.timeline()

    herd.give_own_programs(leader, LATER)
    wait_for("the leader to notice its bin_dir", lambda: herd.pending() == {leader})
    refused = herd.try_ctl("upgrade", "--force")
    assert refused.returncode == 1 and f"{LATER} is installed on the leader {leader}, but not yet on" in refused.stderr

    herd.install(minors.postgres_bin(LATER))
    shown = f"server_version: {EARLIER}->{LATER}"
    wait_for("the list to show it", lambda: [row.get("Pending restart reason") for row in herd.members().values()] == [shown] * 3)
    assert herd.seen_by(leader)["pending_restart_reason"] == REASON
    assert f'patroni_pending_restart{{scope="shop",name="{leader}"}} 1\n' in herd.get("metrics")
    assert f"PostgreSQL {EARLIER} is running, but {LATER} is installed" in wait_for("a cluster that is well", lambda: herd.ctl("status"))
    steps = herd.ctl("upgrade", "--check").splitlines()[1:]
    assert [step.split()[0] for step in steps] == ["restart", "restart", "switch"] and f"as {leader} has to" in steps[-1]
    assert herd.try_ctl("upgrade").returncode != 0, "nobody has answered the question"
    assert herd.postmasters() == before

    assert herd.ctl("upgrade", "--force").endswith(f"All members run PostgreSQL {LATER}.\n")
    assert herd.versions() == {LATER} and not herd.pending()
    assert herd.wait_healthy() != leader and herd.timeline() == timeline + 1
    assert_nothing_noticed(writer)


@pytest.mark.long
def test_a_single_member_restarts_in_place_also_right_after_the_installation(herd):
    writer = herd.begin(pooler=True).write_through_the_poolers()
    assert herd.ctl("upgrade", "--force").startswith("No other minor version is installed")
    herd.install(minors.postgres_bin(LATER))
    assert "restart member-1 in place" in herd.ctl("upgrade", "--force")
    assert herd.versions() == {LATER} and herd.timeline() == 1
    assert_nothing_noticed(writer)


@pytest.mark.long
def test_the_members_upgrade_themselves_if_the_spec_wishes_restarts(herd):
    writer = herd.begin(members=3, pooler=True, restart_when_needed=True).write_through_the_poolers()
    timeline = herd.timeline()
    herd.install(minors.postgres_bin(LATER))
    wait_for("the new version on all members", lambda: herd.versions() == {LATER}, 300, every=1)
    assert herd.timeline() == timeline + 1
    assert_nothing_noticed(writer)


@pytest.mark.long
def test_programs_that_do_not_start_cost_one_standby_and_no_primary(herd):
    leader = herd.begin(members=3).leader()
    before = herd.postmasters()
    broken = pathlib.Path(herd.parent, "broken")
    broken.mkdir()
    for program in pathlib.Path(minors.postgres_bin(LATER)).iterdir():
        if program.name != "postgres":
            (broken / program.name).symlink_to(program)
    (broken / "postgres").write_text(f'#!/bin/sh\ncase "$*" in *--config-file=*--port=*) exit 1;; esac\n'
                                     f'exec {minors.postgres_bin(LATER)}/postgres "$@"\n')
    (broken / "postgres").chmod(0o755)
    herd.install(broken)
    wait_for("all members to notice", lambda: len(herd.pending()) == 3)

    stopped = herd.try_ctl("upgrade", "--force")
    assert stopped.returncode == 1 and "the upgrade stopped because it could not restart" in stopped.stderr
    untouched = [name for name, pid in before.items() if os.path.exists(f"/proc/{pid}")]
    assert leader in untouched and len(untouched) == 2

    herd.install(minors.postgres_bin(LATER))
    herd.wait_healthy(180)
    herd.ctl("upgrade", "--force")
    assert herd.versions() == {LATER}
