"""The store of `pgherd up` lies on the members' disk. While that disk is busy, a writer of the store keeps its lock for seconds."""
import contextlib
import fcntl
import os
import time

from herdtest.local import LocalHerd
from herdtest.waiting import wait_for

TTL = 5


def test_the_primary_goes_on_while_the_store_stalls_for_longer_than_the_lease():
    with contextlib.closing(LocalHerd()) as herd:
        herd.start()
        leader = herd.wait_healthy()
        wait_for("a cluster that is well", lambda: herd.ctl("status"))
        postmaster = herd.postmaster(leader)
        primary = herd.dsn(members=[leader])
        writer = herd.writes(primary)
        with open(os.path.join(herd.directory, "store.db-lock")) as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            time.sleep(2 * TTL)
            assert herd.psql(primary, "CREATE TABLE meanwhile (); SELECT pg_is_in_recovery()") == "f"
        assert herd.wait_healthy() == leader
        wait_for("a cluster that is well", lambda: herd.ctl("status"))
        report = writer.finish()
        assert (herd.postmaster(leader), report["errors"], report["lost"]) == (postmaster, {}, 0)
