"""The pods of a standby cluster are replaced as those of any other, although it has no primary."""
import json

import pytest

import agents
from pg import Pg
from testbed.waiting import wait_for

pytestmark = pytest.mark.skipif(not agents.is_judged(), reason="only pgherd has this rollout")


def test_a_rollout_replaces_every_pod_of_a_standby_cluster(kube, namespace, tmp_path):
    pg = Pg(kube, namespace, str(tmp_path))
    pg.apply()
    pg.kubectl("exec", pg.wait_whole(), "--", "pgherd", "ctl", "edit-config", "--force", "--set",
               "standby_cluster=" + json.dumps({"restore_command": "cp /tmp/%f %p"}))

    def follows():
        states = sorted((status["role"], status.get("replication_state", "")) for status in pg.statuses().values() if status)
        return states == [("replica", "streaming"), ("replica", "streaming"), ("standby_leader", "in archive recovery")]

    def identities():
        return {pod["metadata"]["uid"] for pod in pg.pods().values()}

    wait_for("a standby cluster", follows, 90, hint=pg.story)
    before = identities()
    pg.kubectl("rollout", "restart", "statefulset", pg.name)
    wait_for("three new pods", lambda: not identities() & before and follows(), 180, hint=pg.story)
