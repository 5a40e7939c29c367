"""A switchover between two sites with a round trip of 40 ms, and a fault at each of its steps.

A client at each site writes to whichever member accepts writes. If both sites ever did, one of them would lose commits."""
import contextlib
import itertools
import json
import os
import signal
import subprocess
import time

import pytest

from herdtest import processes, sites, soaks
from herdtest.waiting import wait_for

DCS = {"synchronous_mode": True, "synchronous_mode_strict": True, "pgherd": {}}
SENDER = "select sender_host from pg_stat_wal_receiver where status = 'streaming'"
# The rule that begins each step, and whether the old or the new leader decides by it.
STEPS = (("site-switchover-begins", "old"), ("other-site-catches-up", "old"), ("site-switchover", "old"),
         ("site-fences-its-members", "old"), ("site-hands-over", "old"), ("promote", "new"), ("start-as-a-standby-first", "old"))


class Change:
    def __init__(self, pair):
        self.pair = pair
        self.site = {"old": pair.wait_in_step()}
        self.site["new"] = pair.other(self.site["old"])
        self.leader = {which: site.lock_holder() for which, site in self.site.items()}

    @contextlib.contextmanager
    def at_step(self, rule, which):
        """The block begins within milliseconds of the step. The command has been killed by then."""
        with contextlib.ExitStack() as stack:
            logs = {member: stack.enter_context(open(member.log_file)) for member in self.site[which].members}
            for log in logs.values():
                log.seek(0, os.SEEK_END)
            command = stack.enter_context(subprocess.Popen(self.site["old"].ctl("site", "switchover", "--force")))
            stack.callback(command.kill)
            self.leader[which] = wait_for(f"the step {rule}", every=0.001, condition=lambda: next(
                (member for member, log in logs.items() if f"rule={rule}\n" in log.read()), None))
        yield


def kill_brain(change, which):
    processes.send(change.leader[which].brain, signal.SIGKILL)


def kill_postgres(change, which):
    with contextlib.suppress(OSError, ValueError):  # it is down at some steps
        processes.send(change.leader[which].postmaster, signal.SIGKILL)


def kill_member(change, which):
    change.leader[which].kill_all()
    change.leader[which].start()


def kill_store(change, which):
    store = change.site[which].etcd
    processes.send(store.process.pid, signal.SIGKILL)
    store.restart()


def cut_link(change, _):
    def way_on():
        both = change.site.values()
        return any(site.leader() for site in both) or all("site failover" in json.dumps(site.lock_holder().status()) for site in both)
    change.pair.link.cut()
    time.sleep(1)
    wait_for("a primary, or a status that names the way to one", way_on)
    change.pair.link.heal()


FAULTS = [*itertools.product((kill_brain, kill_member, kill_postgres, kill_store), ("old", "new")), (cut_link, "old")]


@pytest.mark.parametrize("steps", [STEPS[:4], STEPS[4:]], ids=["before the handover", "after it"])
def test_a_switchover_goes_on_after_a_fault_at_any_step_and_loses_nothing(steps):
    rounds = list(itertools.product(steps, FAULTS))
    with sites.far_pair(DCS) as pair:
        pair.join()
        writers = [pair.writes(site, duration="2h") for site in pair.both]
        for step, (fault, which) in rounds if soaks.LONG else rounds[::4]:
            change, began = Change(pair), time.monotonic()
            with change.at_step(*step):
                fault(change, which)
            assert pair.wait_in_step() is change.site["new"]
            print(f"{step[0]}, {fault.__name__} at the {which} site: {time.monotonic() - began:.1f} s", flush=True)
            for writer in writers:
                writer.wait_for_a_write()
        for report in [writer.finish() for writer in writers]:
            assert (report["lost"], report["duplicated"]) == (0, 0), report


def test_a_site_that_was_cut_off_stops_its_writes_when_it_hears_of_the_failover():
    with sites.far_pair(DCS) as pair:
        pair.join()
        pair.paris.leader().sql("create table t as select 1 as n")
        wait_for("the table", lambda: pair.lyon.lock_holder().sql("table t"))
        pair.link.cut()
        wait_for("the silence", lambda: not pair.lyon.site()["reachable"])
        assert "If it is still running, it accepts writes" in pair.lyon.run("site", "failover", "--accept-loss")
        for row, site in enumerate(pair.both, 2):
            site.wait_healthy().sql(f"insert into t values ({row})")
        pair.link.heal()
        assert pair.wait_in_step() is pair.lyon
        for member in pair.paris.members:
            assert member.sql("select sum(n) from t") == "4"


# The site whose store has reached a step, and that step (src/agent/site/key_change.h). "old" is the site that asks.
KEY_STEPS = (("old", 1), ("new", 2), ("old", 2), ("new", 3))
KEY_FAULTS = ((kill_member, "old"), (kill_member, "new"), (cut_link, "old"))


def stored_key_step(site):
    return site.etcd.record(f"/service/{site.scope}/config")["site_state"].get("key_step", 0)


def test_the_key_is_replaced_after_a_fault_at_any_step_and_no_restored_store_brings_it_back():
    rounds = list(itertools.product(KEY_STEPS, KEY_FAULTS))
    with sites.far_pair(DCS, round_trip=0.2) as pair:
        pair.join()
        writer = pair.writes(pair.paris, duration="2h")
        directories = {member: os.stat(member.data_dir).st_ino for member in pair.lyon.members}
        pair.lyon.etcd.snapshot()
        keys = []
        for (reaches, step), (fault, which) in rounds if soaks.LONG else rounds[::2]:
            change = Change(pair)
            with subprocess.Popen(pair.paris.ctl("site", "rotate")) as command, contextlib.ExitStack() as stack:
                stack.callback(command.kill)
                wait_for(f"step {step}", lambda site=change.site[reaches], step=step: stored_key_step(site) >= 3 * len(keys) + step,
                         every=0.005)
            fault(change, which)
            wait_for("the new key", lambda: all(site.site().get("key_number") == len(keys) + 1 for site in pair.both), 90)
            keys.append(pair.paris.site()["key_fingerprint"])
            assert pair.lyon.site()["key_fingerprint"] == keys[-1]
            writer.wait_for_a_write()
        assert len(set(keys)) == len(keys)

        pair.lyon.etcd.restore()
        wait_for("the latest key in the store", lambda: stored_key_step(pair.lyon) == 3 * len(keys), 90)
        # The other member may have won the election. It still streams from the former leader for a moment.
        paris = {member.host.address for member in pair.paris.members}
        wait_for("a stream from paris", lambda: pair.lyon.lock_holder().sql(SENDER) in paris, 90)
        assert pair.wait_in_step() is pair.paris and pair.lyon.site()["key_fingerprint"] == keys[-1]
        assert directories == {member: os.stat(member.data_dir).st_ino for member in pair.lyon.members}
        report = writer.finish()
        assert (report["lost"], report["duplicated"]) == (0, 0), report
        pair.paris.leader().sql("create table t as select 1 as n")
        pair.lyon.run("site", "switchover", "--force")
        assert pair.lyon.leader().sql("table t") == "1"
