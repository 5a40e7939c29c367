"""Planned changes of the primary site under writes, beside Patroni's demote-cluster and promote-cluster. See docs/benchmarks.md."""
import argparse
import json
import statistics
import sys
import time
from collections.abc import Callable

from herdtest import patroni, sites
from herdtest.sites import FarSite, FarSites
from herdtest.waiting import wait_for

DCS = {"ttl": 30, "loop_wait": 10, "retry_timeout": 10, "synchronous_mode": True}
Figures = dict[str, object]


def hosts_of(site: FarSite) -> str:
    return ",".join(member.host.address for member in site.members)


def is_at_rest(primary: FarSite, replica: FarSite) -> bool:
    leader = primary.healthy()
    has_synchronous_standby = leader and leader.sql("select 1 from pg_stat_replication where sync_state = 'sync'")
    return bool(has_synchronous_standby) and replica.streams()


def change_often(pair: FarSites, changes: int, change: Callable[[FarSite, FarSite], object]) -> Figures:
    """The gap of a change is the longest time without an acknowledged write from its start until both sites are at rest again."""
    primary, replica = pair.both
    gaps, commands, lost, duplicated = [], [], 0, 0
    for _ in range(changes):
        writer = pair.writes(pair.paris)
        began = time.monotonic()
        change(primary, replica)
        commands.append(time.monotonic() - began)
        primary, replica = replica, primary
        wait_for("both sites to be at rest", lambda new=primary, old=replica: is_at_rest(new, old), 180)
        writer.wait_for_a_write()
        report = writer.finish()
        gaps.append(report["longest_gap_s"])
        lost, duplicated = lost + report["lost"], duplicated + report["duplicated"]
    return {"changes": changes, "median_gap_s": round(statistics.median(gaps), 2), "longest_gap_s": round(max(gaps), 2),
            "median_command_s": round(statistics.median(commands), 2), "lost": lost, "duplicated": duplicated}


def with_pgherd(changes: int, round_trip: float) -> Figures:
    with sites.far_pair(DCS, round_trip) as pair:
        pair.join()
        return change_often(pair, changes, lambda old, _: old.run("site", "switchover", "--force"))


def with_patroni(changes: int, round_trip: float) -> Figures:
    def change(old: FarSite, new: FarSite) -> None:
        old.run("demote-cluster", "--force", "--host", hosts_of(new), "--port", "5432", program=patroni.patronictl())
        new.run("promote-cluster", "--force", program=patroni.patronictl())

    with sites.far_pair(DCS, round_trip, agent=patroni.agent(), user="postgres") as pair:
        pair.paris.start(120)
        for member in pair.lyon.members:
            with open(member.config_file) as file:
                config = json.load(file)
            config["bootstrap"]["dcs"]["standby_cluster"] = {"host": hosts_of(pair.paris), "port": 5432}
            member.write_configuration(config)
            member.start()
        wait_for("the standby cluster", lambda: is_at_rest(*pair.both), 180)
        return change_often(pair, changes, change)


def main() -> int:
    agents = {"pgherd": with_pgherd, "patroni": with_patroni}
    parser = argparse.ArgumentParser(prog="./dev bench sites", description=__doc__)
    parser.add_argument("--changes", type=int, default=20, help="(default: 20)")
    parser.add_argument("--round-trip", type=float, default=40, help="between the sites, in milliseconds (default: 40)")
    parser.add_argument("--agents", nargs="+", choices=agents, default=list(agents))
    arguments = parser.parse_args()
    failed = False
    for agent in arguments.agents:
        figures = agents[agent](arguments.changes, arguments.round_trip / 1000)
        print(json.dumps({"agent": agent, **figures}), flush=True)
        failed = failed or (agent == "pgherd" and bool(figures["lost"] or figures["duplicated"]))
    return int(failed)


if __name__ == "__main__":
    sys.exit(main())
