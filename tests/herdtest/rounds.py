"""Rounds of random faults beside a client that writes all the time, and what must hold after each round."""
import contextlib
import subprocess
import time

from . import faults, paths
from .cluster import SHORT_LEASE, Cluster
from .waiting import NOT_YET, wait_for

TTL = 5


def make_cluster(failover="quorum", parameters=None):
    return Cluster(lease=SHORT_LEASE,
                   dcs={"ttl": TTL, "synchronous_mode": "quorum", "failsafe_mode": True, "pgherd": {"failover": failover},
                        "postgresql": {"use_pg_rewind": True, "use_slots": True, "parameters": parameters or {}}})


def check(report):
    """Every acknowledged write is there once, and nothing else but writes whose outcome the client does not know."""
    assert report["checked"], report
    assert report["lost"] == 0 and report["duplicated"] == 0, report
    assert report["rows"] == report["acknowledged"] + report["unknown_present"], report


def verify_all(cluster):
    """What an earlier round has written must have outlived all later ones."""
    for writer in cluster.writers:
        done = cluster.client.command([paths.PGHERD, "writes", "--dsn", cluster.dsn(), "--verify", writer.report_file])
        subprocess.run(done, check=True, capture_output=True)


def wait_for_voters(cluster):
    wait_for("two voters", lambda: sum(bool(row.get("quorum_standby")) for row in cluster.statuses().values()) == 2, 60)


def draw(cluster, dice, count, kinds):
    """Up to `count` faults, each for another member, and the first one often for the leader."""
    leader = cluster.wait_healthy(180)
    victims = dice.sample(cluster.members, len(cluster.members))
    if dice.random() < 0.7:
        victims.sort(key=lambda member: member is not leader)
    return [(dice.choice(kinds), victim) for victim in victims[:dice.randint(1, count)]]


def inflict(cluster, dice, chosen, shortest=0):
    """The faults strike one after the other, and end together at least `shortest` seconds later."""
    leader = cluster.wait_healthy(180)
    writer = cluster.writes()
    time.sleep(dice.uniform(0.2, 1 + TTL))
    told, repairs = [], []
    with contextlib.ExitStack() as under_way:
        for fault, victim in chosen:
            told.append(f"{fault.__name__}({victim.name})")
            try:
                repairs.append(under_way.enter_context(fault(cluster, victim)))
            except (OSError, ValueError, subprocess.TimeoutExpired):  # the first fault may have ended what the second one aims at
                told[-1] += " missed"
            time.sleep(dice.uniform(0, 1))
        time.sleep(dice.uniform(shortest, max(shortest, 3 * TTL)))
    if repairs := [repair for repair in repairs if repair]:
        wait_for(f"the repairs after {told}", lambda: all([tried(repair) for repair in repairs]) and cluster.healthy(), 180)
    return finish(cluster, writer, leader, " + ".join(told))


def tried(repair):
    """One repair may be unable to do its work before another one has."""
    with contextlib.suppress(*NOT_YET):
        return repair()
    return False


def strike(cluster, dice, count):
    return inflict(cluster, dice, draw(cluster, dice, count, faults.FAULTS))


def finish(cluster, writer, leader, names):
    new = cluster.wait_healthy(180)
    writer.wait_for_a_write()
    report = writer.finish()
    try:
        check(report)
    except AssertionError as error:
        raise AssertionError(f"after {names}: {error}") from None
    return f"{names}: {leader.name} -> {new.name}, longest gap {report['longest_gap_s']:.2f} s, {report['acknowledged']} writes"


def kill_some(cluster, dice, pace, told):
    """Kills processes of some members, `pace` seconds apart on average. The members come back at once, or after their lease has ended."""
    with contextlib.ExitStack() as under_way:
        for victim in dice.sample(cluster.members, dice.randint(1, len(cluster.members))):
            fault, delay = dice.choice([faults.postmaster_killed, faults.brain_killed, faults.everything_killed]), dice.expovariate(1 / pace)
            time.sleep(delay)
            with contextlib.suppress(OSError, ValueError):  # the process does not run at this moment
                under_way.enter_context(fault(cluster, victim))
                told.append(f"{fault.__name__}({victim.name}) after {delay * 1000:.0f} ms")
        time.sleep(dice.choice([0, 0, TTL + 1]))


def interrupt(cluster, dice):
    """Kills in the middle of a change of the leader, and while members come back. These steps take milliseconds, so `strike` seldom hits one."""
    leader = cluster.wait_healthy(180)
    wait_for_voters(cluster)
    writer = cluster.writes()
    told = [f"switchover({leader.name})"]
    with faults.switchover_begun(cluster, leader):
        kill_some(cluster, dice, 0.05, told)
    if dice.random() < 0.5:
        kill_some(cluster, dice, 0.3, told)
    return finish(cluster, writer, leader, " + ".join(told))
