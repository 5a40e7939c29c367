"""The operator with few and with many clusters, without nodes. --with-nodes measures one cluster that runs. See docs/benchmarks.md."""
import argparse
import os
import pathlib
import re
import sys
import time
from collections.abc import Callable

from herdtest import paths
from nodeless import HOME, RELEASE, Namespace, Operator, is_applied, kubernetes_without_nodes
from testbed.cluster import Cluster
from testbed.waiting import wait_for

PATIENCE = 900
CLUSTERS = "postgresclusters"
SPEC = {"members": 3, "databases": {"shop": {"owner": "shop"}}, "users": {"shop": {}, "reporting": {"reads": ["shop"]}}}
VERBS = {"reads": ["get", "list", "watch"], "writes": ["create", "update", "patch", "delete", "deletecollection"]}
# The pauses between passes over a cluster without members grow to a minute within this time.
CALMING = 60
MOST_MEGABYTES = 30
# Ten times the clusters may take so many times ten times as long, since single runs scatter.
TOLERANCE = 1.5


def count_requests(kube: Cluster) -> None:
    """The API server counts requests for each FlowSchema. These two match the operator's account, and keep its usual priority."""
    for name, verbs in VERBS.items():
        rule = {"subjects": [{"kind": "ServiceAccount", "serviceAccount": {"namespace": HOME, "name": RELEASE}}],
                "resourceRules": [{"verbs": verbs, "apiGroups": ["*"], "resources": ["*"], "namespaces": ["*"], "clusterScope": True}]}
        kube.api.create("/apis/flowcontrol.apiserver.k8s.io/v1/flowschemas", {
            "metadata": {"name": f"operator-{name}"},
            "spec": {"matchingPrecedence": 500, "priorityLevelConfiguration": {"name": "workload-low"}, "rules": [rule]}})


def requests(place: Namespace) -> dict[str, int]:
    counts = dict(re.findall(r'(?m)^apiserver_flowcontrol_dispatched_requests_total\{flow_schema="operator-(\w+)".*\} (\S+)$',
                             place.api.get("/metrics")))
    return {name: int(float(counts[name])) for name in VERBS}


def megabytes(pid: int, field: str) -> float:
    return int(re.findall(rf"{field}:\s+(\d+) kB", pathlib.Path(f"/proc/{pid}/status").read_text())[0]) / 1024


def cpu_seconds(pid: int) -> float:
    return sum(int(path.read_text().split()[0]) for path in pathlib.Path(f"/proc/{pid}/task").glob("*/schedstat")) / 1e9


def until_applied(place: Namespace, count: int, act: Callable[[str], object]) -> float:
    began = time.monotonic()
    for number in range(count):
        act(f"shop{number}")
    wait_for("all clusters", lambda: all(map(is_applied, place.all(CLUSTERS).values())), PATIENCE, every=0.05)
    return time.monotonic() - began


def measure(kube: Cluster, count: int, quiet: float, gateway: bool) -> dict[str, float]:
    place = Namespace(kube, f"clusters-{count}")
    with Operator(kube) as operator:
        pid = operator.process.pid
        # So the operator's start is not part of the times.
        place.create_cluster("first", {"hibernated": True})
        place.wait_until_applied("first")
        place.delete(CLUSTERS, "first")

        none, cpu = requests(place), cpu_seconds(pid)
        created = until_applied(place, count, lambda name: place.create_cluster(name, SPEC | {"gateway": {"enabled": gateway}}))
        creation = {"Creation, s": created, "Creation: the operator's CPU, s": cpu_seconds(pid) - cpu,
                    **{f"Creation: {name} for each cluster": (total - none[name]) / count for name, total in requests(place).items()}}
        wait_for("every pod in a status", lambda: all(one["status"]["members"] == SPEC["members"] for one in place.all(CLUSTERS).values()),
                 PATIENCE)
        time.sleep(CALMING)
        unchanged = requests(place)
        changed = until_applied(place, count, lambda name: place.merge(CLUSTERS, name, spec={"parameters": {"work_mem": "8MB"}}))
        time.sleep(CALMING)
        before, cpu = requests(place), cpu_seconds(pid)
        time.sleep(quiet)
        after = requests(place)
        figures = {**creation, "One change to all, s": changed,
                   **{f"One change: {name} for each cluster": (before[name] - unchanged[name]) / count for name in VERBS},
                   "Peak RSS, MB": megabytes(pid, "VmHWM"), "Final RSS, MB": megabytes(pid, "VmRSS"),
                   "Quiet: CPU, ms": 1000 * (cpu_seconds(pid) - cpu),
                   **{f"Quiet: {name}": after[name] - before[name] for name in VERBS}}
    place.api.delete(place.path(CLUSTERS))
    wait_for("the pods to go", lambda: not place.all("pods"), PATIENCE)
    return figures


def misses(results: dict[int, dict[str, float]]) -> list[str]:
    few, many = min(results), max(results)
    aims = {f"under {MOST_MEGABYTES} MB": all(one["Peak RSS, MB"] < MOST_MEGABYTES for one in results.values()),
            "no write while it is quiet": not any(one["Quiet: writes"] for one in results.values()),
            "times that grow no faster than the number of clusters": all(
                results[many][what] / many <= TOLERANCE * results[few][what] / few for what in ("Creation, s", "One change to all, s"))}
    return [aim for aim, met in aims.items() if not met]


def main() -> int:
    parser = argparse.ArgumentParser(prog="./dev bench operator", description=__doc__)
    parser.add_argument("--clusters", type=int, nargs="+", default=[10, 100], metavar="N", help="how many (default: 10 100)")
    parser.add_argument("--quiet", type=float, default=60, help="seconds without a change (default %(default)s)")
    parser.add_argument("--gateway", action=argparse.BooleanOptionalAction, default=True, help="whether the clusters have one")
    options = parser.parse_args()
    if min(options.clusters) < 1 or options.quiet <= 0:
        parser.error("--clusters and --quiet take positive numbers")
    with kubernetes_without_nodes(os.path.join(paths.ROOT, "build", "kube-bench-operator")) as kube:
        count_requests(kube)
        results = {count: measure(kube, count, options.quiet, options.gateway) for count in sorted(set(options.clusters))}
    print(f"\nload average {os.getloadavg()[1]:.1f}\n\n| Clusters | {' | '.join(map(str, results))} |\n|---{'|---:' * len(results)}|")
    for what in results[min(results)]:
        cells = (format(one[what], "d" if isinstance(one[what], int) else ".1f") for one in results.values())
        print(f"| {what} | {' | '.join(cells)} |")
    missed = misses(results)
    print(f"\nmissed: {'; '.join(missed)}" if missed else "\nall aims are met")
    return 1 if missed else 0


if __name__ == "__main__":
    sys.exit(main())
