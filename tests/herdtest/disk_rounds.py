"""Rounds in which one member's disk is damaged beside a writer, and an administrator does what `ctl status` advises.

A round ends when the status exits with 0 and the damage is gone from the disk. All members must then have the same rows. No query
reads the damaged relation before that, so pgherd has to find the damage itself."""
import collections
import contextlib
import json
import subprocess
import time

from . import disk_faults, paths, processes
from .cluster import SHORT_LEASE, Cluster
from .rounds import TTL, finish
from .waiting import wait_for

DETECTION = 90  # seconds for which ctl status may exit with 0 while there is damage
PATIENCE = 45  # seconds for which the cluster is left to recover by itself from a failure that names no repair
CALM = 8  # seconds for which the status must pass after damage to the WAL
ROUND = 600  # seconds


def accused_in(failed):
    return {row["Member"] for row in failed if row["Duty"] == "integrity" and "ctl reinit" in row["Hint"]}


class DiskRounds:
    """A cluster with stewards, and the counts of what happened to it."""

    def __init__(self, dice, failover):
        self.dice, self.stewards, self.counts, self.blind = dice, {}, collections.Counter(), []
        parameters = {"checkpoint_timeout": "30s", "wal_keep_size": "16MB", "max_wal_size": "64MB", "min_wal_size": "32MB"}
        self.cluster = Cluster(lease=SHORT_LEASE, store="sqlite",
                               dcs={"ttl": 2 * TTL, "synchronous_mode": "quorum", "pgherd": {"failover": failover},
                                    "postgresql": {"use_pg_rewind": True, "use_slots": True, "parameters": parameters}})

    def start(self):
        for member in self.cluster.members:
            self.start_member(member)
        self.cluster.wait_healthy(180)
        disk_faults.prepare(self.cluster)

    def close(self):
        for steward in self.stewards.values():
            processes.end(steward, 5)
        self.cluster.close()

    def start_member(self, member):
        member.start()
        with open(member.log_file, "ab") as log:
            self.stewards[member.name] = subprocess.Popen([paths.PGHERD, "steward", member.config_file], stdin=subprocess.DEVNULL,
                                                          stdout=log, stderr=log, cwd=member.directory)

    @contextlib.contextmanager
    def down(self, member, state):
        if state != "running":
            processes.end(self.stewards.pop(member.name), 5)
            member.kill_all() if state == "killed" else member.stop()
        yield
        if state != "running":
            self.start_member(member)

    def ctl(self, *words):
        return subprocess.run(self.cluster.ctl(*words), stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=180, check=False)

    def failures(self):
        """The failed checks. Empty if ctl status exits with 0."""
        done = self.ctl("status", "--format", "json")
        if done.returncode == 0:
            return []
        failed = [{"Duty": "", "Member": "", **row} for row in json.loads(done.stdout or "[]") if row["Result"] == "FAILED"]
        return failed or [{"Member": "", "Duty": "", "Text": done.stderr, "Hint": ""}]

    def repair(self, member, why):
        if member is self.cluster.leader():
            return f"switchover {why}" if self.ctl("switchover", "--force").returncode == 0 else "refused switchover"
        if self.ctl("reinit", "--force", "--wait", member.name).returncode != 0:
            return "refused reinit"
        wait_for(f"the new copy on {member.name} to be checked", lambda: member.name not in accused_in(self.failures()), 120, every=2)
        return f"reinit {why}"

    def suspect_of(self, failed, victim):
        """A primary with damaged WAL shows as standbys that do not stream."""
        leader = self.cluster.leader()
        named = [member for member in self.cluster.members if member is not leader and any(row["Member"] == member.name for row in failed)]
        return named[0] if named and victim not in named else victim

    def administer(self, victim, persists, calm):
        """Until the status has passed for `calm` seconds. Gives the actions, and for how long it passed although the damage was there."""
        actions, blind, began = [], 0.0, time.monotonic()
        last_passed = last_failed = previous = began
        while True:
            damaged, failed, now = persists(), self.failures(), time.monotonic()
            assert now - began < ROUND, f"no recovery after {actions}: {failed}"
            assert accused_in(failed) <= {victim.name}, f"a false alarm, or the damage has spread: {failed}"
            if not failed:
                if not damaged and now - last_failed >= calm:
                    return actions, blind
                blind, last_passed = blind + damaged * (now - previous), now
                assert blind <= DETECTION, f"ctl status has exited with 0 for {DETECTION} s although {victim.name} is damaged"
            elif accused_in(failed):
                actions.append(self.repair(victim, "as advised"))
                last_passed = time.monotonic()
            elif now - last_passed > PATIENCE:
                print(f"     after {PATIENCE} s: " + " ".join(f"{row['Text']} {row['Hint']}" for row in failed), flush=True)
                actions.append(self.repair(self.suspect_of(failed, victim), "after a lasting failure"))
                last_passed = time.monotonic()
            previous = time.monotonic()
            last_failed = previous if failed else last_failed
            time.sleep(2)

    def recover(self, fault, victim, persists):
        """A running server may get by with a damaged WAL file until it leaves that file."""
        if fault not in disk_faults.WAL_FAULTS:
            return self.administer(victim, persists, 0)
        actions, _ = self.administer(victim, persists, CALM)
        with contextlib.suppress(ValueError):
            self.cluster.wait_leader().sql("select pg_switch_wal()")
        return actions + self.administer(victim, persists, CALM)[0], 0

    def compare(self, table):
        """With the writer stopped. The second digest is read through the index."""
        digests = (f"select md5(string_agg(t::text, '' order by t::text)) from {table} t union all "
                   "select md5(string_agg(t::text, '' order by t::text)) from ledger t union all "
                   "select md5(string_agg((select md5 from ledger where n = i), '' order by i)) from generate_series(1, 5000) i")
        position = self.cluster.wait_healthy(180).sql("select pg_current_wal_flush_lsn()")
        replayed = f"select not pg_is_in_recovery() or pg_last_wal_replay_lsn() >= '{position}'"
        wait_for("the standbys to catch up", lambda: all(member.sql(replayed) == "t" for member in self.cluster.members))
        found = {member.name: member.sql(digests, timeout=60) for member in self.cluster.members}
        assert len(set(found.values())) == 1, f"the members' data differs, and ctl status has exited with 0: {found}"

    def checkpoint(self):
        for member in [self.cluster.wait_healthy(180), *self.cluster.standbys()]:
            member.sql("checkpoint", timeout=60)

    def one_round(self, fault=None):
        cluster, dice = self.cluster, self.dice
        leader = cluster.wait_healthy(180)
        wait_for("ctl status to exit with 0", lambda: not self.failures(), 180, every=2)
        writer = cluster.writes(interval="50ms", duration=f"{2 * ROUND}s")
        time.sleep(dice.uniform(1, 10))
        self.checkpoint()
        fault = fault or dice.choice(disk_faults.DISK_FAULTS)
        victim = dice.choice([leader, dice.choice(cluster.standbys())])
        state = dice.choice(["killed", "stopped"] + ["running"] * (fault is not disk_faults.rolled_back))
        strike = fault(cluster, victim, dice)
        with self.down(victim, state):
            target, persists = strike()
        told = f"{fault.__name__}({victim.name}, {state} {'primary' if victim is leader else 'standby'}, {target})"
        try:
            actions, blind = self.recover(fault, victim, persists)
            told = finish(cluster, writer, leader, told)
            self.compare(writer.table)
        except (AssertionError, ValueError) as error:
            raise AssertionError(f"after {told}: {error}") from error
        self.counts.update([fault.__name__, *(actions or ["no action"])])
        self.blind.append(blind)
        return f"{told}; unnoticed for {blind:.0f} s; {', '.join(actions) or 'no action'}"

    def summary(self):
        return (f"{len(self.blind)} disk rounds: nothing lost, and the same rows on all members whenever a round ended\n"
                f"ctl status exited with 0 for at most {max(self.blind, default=0):.0f} s after the damage ({DETECTION} s are allowed)\n"
                + ", ".join(f"{name}: {count}" for name, count in sorted(self.counts.items())))
