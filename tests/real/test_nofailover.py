"""A standby that may not lead, such as a server for reports, does not keep the others from leading."""
import contextlib
import signal

import pytest

from herdtest import processes
from herdtest.cluster import SHORT_LEASE, Cluster
from herdtest.waiting import wait_for


def is_synchronous(member):
    status = member.status()
    return status.get("sync_standby") or status.get("quorum_standby")


@pytest.mark.parametrize("mode", [True, "quorum"])
def test_the_last_commit_is_fetched_from_a_standby_that_may_not_lead(mode):
    with contextlib.closing(Cluster(lease=SHORT_LEASE, store="sqlite", dcs={"synchronous_mode": mode},
                                    tags={"c": {"nofailover": True}})) as cluster:
        leader, standby, reports = cluster.members
        leader.start()
        cluster.wait_leader().sql("create table t (n int)")
        reports.start()
        wait_for("the only standby to be synchronous", lambda: is_synchronous(reports))
        standby.start()
        wait_for("the standby that may lead to be preferred", lambda: is_synchronous(standby))
        refusal = leader.request("POST", "/failover", {"candidate": reports.name})
        assert refusal == (412, "failover is not possible: no good candidates have been found")
        # Its stream ends, and no other can begin.
        processes.send(standby.postmaster, signal.SIGSTOP)
        if mode is True:
            leader.sql("select pg_terminate_backend(active_pid) from pg_replication_slots where slot_name = 'b'")
            wait_for("the other one to be synchronous again", lambda: is_synchronous(reports))
        else:
            processes.send(processes.Pid(leader.sql("select active_pid from pg_replication_slots where slot_name = 'b'")), signal.SIGSTOP)
        leader.sql("insert into t values (42)")
        leader.kill_all()
        processes.send(standby.postmaster, signal.SIGCONT)
        assert cluster.wait_leader(leader) is standby
        assert standby.sql("select n from t") == "42"
