"""One PostgresCluster on three nodes: how soon it is Ready, a change is at work, and a lost node is replaced. See docs/benchmarks.md."""
import argparse
import collections
import os
import statistics
import subprocess
import tempfile
import time
from collections.abc import Callable

import operated
from herdtest import paths
from operated import Operated, query_as
from testbed.cluster import Cluster
from testbed.waiting import wait_for

# For so long after a promotion, a new leader is not replaced before its lease has ended.
SPARED = 10


def seconds_until(act: Callable[[], object], done: Callable[[], object]) -> float:
    began = time.monotonic()
    act()
    while not done():
        if time.monotonic() > began + 120:
            raise TimeoutError("it is not at work after two minutes")
        time.sleep(0.02)
    return time.monotonic() - began


def logs_in(pg: Operated, user: str) -> bool:
    try:
        return bool(query_as(pg, pg.login(user), "select 1"))
    except OSError:  # there is no Secret yet
        return False


def gap_of_lost_node(pg: Operated) -> float:
    pg.wait_whole()
    time.sleep(SPARED)
    leader = pg.wait_leader()
    node = pg.node_of(leader)
    writer = pg.writer(patience="500ms")
    try:
        node.kill()
        writer.wait_for_a_write()
        report = writer.finish()
    finally:
        writer.kill()
    node.start()
    if report["lost"]:
        raise RuntimeError(f"acknowledged writes were lost: {report}")
    return float(report["longest_gap_s"])


def measure(kube: Cluster, name: str, folder: str) -> dict[str, float]:
    kube.kubectl("create", "namespace", name)
    operated.restrict(kube, name)
    pg = Operated(kube, name, folder, "shop")
    figures = {
        "`kubectl apply` until Ready": seconds_until(lambda: pg.apply(operated.SHOP), lambda: pg.kubectl(
            "wait", "--for=condition=Ready", "--timeout=120s", "pgc/shop")),
        "A changed parameter is at work": seconds_until(lambda: pg.patch(parameters={"work_mem": "8MB"}),
                                                        lambda: pg.psql("show work_mem") == "8MB"),
        "A new user logs in": seconds_until(lambda: pg.patch(users={"new": {}}), lambda: logs_in(pg, "new"))}
    for replicas, label in ((1, "with the operator"), (0, "with the operator stopped")):
        operated.scale_operator(kube, replicas)
        figures[f"Gap when the primary's node is lost, {label}"] = gap_of_lost_node(pg)
    operated.scale_operator(kube, 1)
    kube.kubectl("delete", "namespace", name, "--wait=false")
    wait_for("the end of the pods", lambda: not pg.pods(), 200)
    return figures


def main() -> None:
    parser = argparse.ArgumentParser(prog="./dev bench operator --with-nodes", description=__doc__)
    parser.add_argument("--runs", type=int, default=5, help="each with a new cluster (default %(default)s)")
    options = parser.parse_args()
    subprocess.run([os.path.join(paths.ROOT, "deploy", "image", "build")], check=True)
    results = collections.defaultdict(list)
    kube = Cluster(os.path.join(paths.ROOT, "build", "kube-bench-operator"))
    try:
        kube.start(nodes=3)
        kube.load(os.path.join(paths.ROOT, "build", "image", "pgherd.tar"))
        operated.install(kube)
        for run in range(options.runs):
            with tempfile.TemporaryDirectory() as folder:
                for what, figure in measure(kube, f"run-{run}", folder).items():
                    results[what].append(figure)
    finally:
        kube.stop()
    print(f"\nload average {os.getloadavg()[1]:.1f}\n\n| | Seconds |\n|---|---:|")
    for what, figures in results.items():
        print(f"| {what} | {statistics.median(figures):.2f} ({min(figures):.2f}–{max(figures):.2f}) |")


if __name__ == "__main__":
    main()
