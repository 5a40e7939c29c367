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
