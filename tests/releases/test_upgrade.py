"""The newest release is replaced by today's program, member by member and under writes."""
import contextlib
import json

import pytest

import old_release
from herdtest import paths
from herdtest.cluster import Cluster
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
    with contextlib.closing(Cluster(dcs={"synchronous_mode": "quorum"}, agent=[released, "agent"])) as cluster:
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
