"""The newest release is replaced by today's program, member by member and under writes."""
import contextlib
import json
import pathlib

import pytest

import old_release
from herdtest import paths
from herdtest.cluster import SHORT_LEASE, Cluster
from herdtest.local import LocalHerd
from herdtest.namespaces import sh
from herdtest.waiting import wait_for
from stored import releases

pytestmark = pytest.mark.long


def build_of(program):
    """As `ctl list --extended` shows it."""
    words = sh(program, "version").split()
    return f"{words[1]}+{words[-1]}" if words[-2] == "commit" else "unknown"


def test_an_upgrade_member_by_member_loses_no_write():
    released = old_release.program(releases()[-1])
    old, new = build_of(released), build_of(paths.PGHERD)
    assert old != new
    with contextlib.closing(Cluster(lease=SHORT_LEASE, dcs={"synchronous_mode": "quorum"}, agent=[released, "agent"])) as cluster:
        builds = dict.fromkeys("abc", old)

        def listed(*words, program=paths.PGHERD):
            rows = json.loads(sh(*cluster.ctl("list", *words, "--format", "json", program=[program, "ctl"])))
            return {row["Member"]: row for row in rows}

        def settle():
            """Both programs see a healthy cluster that takes writes."""
            leader = cluster.wait_healthy()
            roles = {name: "Leader" if name == leader.name else "Quorum Standby" for name in builds}
            for program in (released, paths.PGHERD):
                wait_for(f"that {program} lists {roles}",
                         lambda program=program: {name: row["Role"] for name, row in listed(program=program).items()} == roles)
            assert {name: row["Build"] for name, row in listed("--extended").items()} == builds
            writer.wait_for_a_write()
            return leader

        def upgrade(member):
            member.stop()
            member.agent, builds[member.name] = [paths.PGHERD, "agent"], new
            member.start()
            return settle()

        def switch_over(member, program):
            sh(*cluster.ctl("switchover", "--force", "--candidate", member.name, program=[program, "ctl"]))
            assert settle() is member

        cluster.start()
        writer = cluster.writes()
        leader = settle()
        first, second = cluster.standbys()
        assert upgrade(first) is leader
        # There and back, as an administrator does who is in doubt: each build hands over to the other, and follows it.
        switch_over(first, released)
        switch_over(leader, paths.PGHERD)
        assert upgrade(second) is leader
        switch_over(second, paths.PGHERD)
        assert upgrade(leader) is second
        report = writer.finish()
    print(f"{report['acknowledged']} writes acknowledged, longest gap {report['longest_gap_s']:.2f} s")
    assert report["acknowledged"] > 0
    assert (report["lost"], report["duplicated"]) == (0, 0)


def replace_member(herd, member):
    layer = pathlib.Path(herd.parent, "layer.yaml")
    services = {f"{member}{suffix}": {"override": "merge", "command": f"{paths.PGHERD} {role} {herd.directory}/{member}/agent.yml"}
                for suffix, role in (("", "agent"), ("-steward", "steward"))}
    layer.write_text(json.dumps({"services": services}))
    herd.run("supervisor", "add", f"new-{member}", str(layer))
    herd.run("supervisor", "restart", *services)
    wait_for(f"today's build on {member}", lambda: build_of(paths.PGHERD) in [
        row["Build"] for row in json.loads(herd.ctl("list", "--extended", "--format", "json")) if row["Member"] == member])
    wait_for("a healthy cluster", lambda: herd.ctl("status"), 120)


def test_a_mixed_cluster_is_backed_up_and_restored_by_either_program(monkeypatch):
    released = old_release.program(releases()[-1])

    @contextlib.contextmanager
    def using(program):
        with monkeypatch.context() as patched:
            patched.setattr(paths, "PGHERD", program)
            yield

    @contextlib.contextmanager
    def losing_no_write():
        writer = herd.writes(herd.dsn(more="target_session_attrs=read-write"))
        writer.wait_for_a_write()
        yield
        writer.wait_for_a_write()
        report = writer.finish()
        assert (report["lost"], report["duplicated"]) == (0, 0)

    def back_up_and_restore(program, name):
        with losing_no_write(), using(program):
            herd.ctl("backup")
        herd.sql(f"create table {name} as select 1 as n", f"select pg_create_restore_point('{name}')", f"drop table {name}")
        with using(program):
            herd.restore(name)
            wait_for("a healthy cluster", lambda: herd.ctl("status"), 120)
        assert herd.sql(f"table {name}") == "1"

    with contextlib.closing(LocalHerd()) as herd:
        with using(released):
            herd.begin(members=3)
        monkeypatch.setenv("PEBBLE_SOCKET", f"{herd.directory}/supervisor.socket")
        leader = herd.leader()
        first, last = (member for member in herd.ports if member != leader)
        with losing_no_write():
            replace_member(herd, first)
        back_up_and_restore(paths.PGHERD, "former_leader")
        with losing_no_write():
            herd.ctl("switchover", "--force", "--candidate", first)
            replace_member(herd, leader)
        back_up_and_restore(released, "newer_leader")
        with losing_no_write():
            replace_member(herd, last)
        assert {(row["Kind"], row["State"]) for row in json.loads(herd.ctl("operations", "--format", "json"))
                if not row["ID"].startswith("automatic")} == {("backup", "done"), ("restore", "done")}
