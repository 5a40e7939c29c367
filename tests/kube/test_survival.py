"""A cluster from the quickstart manifest, a client that writes all the time through its Service, and everything that can go wrong.

Each fault must end with nothing lost and the cluster at full strength by itself. What was measured is printed as a table at the
end of the run: the longest time without an acknowledged write, what was lost, and the time from the end of the harm to full strength."""
import contextlib
import json
import os
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

import agents
from herdtest import soaks
from pg import Pg
from testbed.waiting import wait_for

# Failover by quorum leaves a new leader alone for the length of a lease, and the test before may just have made one.
TTL = 8
# A lease is renewed every quarter of its time, so it cannot end sooner than this after its holder's last sign of life.
REST_OF_A_LEASE = TTL * 3 / 4
QUORUM_FAILOVER = "take-over-from-a-silent-leader"  # the rule
# Kubernetes waits this many seconds for a silent node, and longer for a pod that stops. A failover must not wait for either.
NODE_GRACE = 40
# An outage outlasts several leases, and one of Patroni's.
OUTAGE = float(os.environ.get("KUBE_OUTAGE", soaks.length(4 * TTL, 300)))


@pytest.fixture(scope="module")
def pg(kube, namespace, tmp_path_factory, record_table):
    cluster = Pg(kube, namespace, str(tmp_path_factory.mktemp("survival")))
    if agents.image():
        kube.load(agents.image())
    begun = time.monotonic()
    cluster.apply(agents.manifest())
    cluster.wait_whole(180)
    record_table("kubectl apply to full strength", None, None, time.monotonic() - begun, "")
    return cluster


class Harm:
    """One fault: a writer before, during and after it."""

    def __init__(self, pg, what, record, patience=180, after=1):
        self.pg, self.what, self.record, self.patience, self.after = pg, what, record, patience, after
        self.since, self.note = None, ""

    def __enter__(self):
        self.leader = self.pg.wait_whole()
        self.timeline = self.pg.timeline()
        self.takeovers = self._takeovers()
        self.writer = self.pg.writer()
        time.sleep(self.after)  # some writes before the fault
        self.begun = self.since = time.monotonic()
        return self

    def _takeovers(self):
        standbys = [name for name in self.pg.addresses if name != self.leader] if agents.is_judged() else []
        return {name: self.pg.times_decided(name, QUORUM_FAILOVER) for name in standbys}

    def _promotions(self):
        """By the primary's history file, because a promotion may skip a timeline number."""
        timeline = self.pg.timeline()
        if timeline == self.timeline:
            return 0
        self.pg.wait_service()
        history = self.pg.psql(f"select pg_read_file('pg_wal/{timeline:08X}.history')")
        return sum(int(line.split()[0]) >= self.timeline for line in history.splitlines() if line.strip())

    def wait_other_leader(self):
        self.pg.wait_other_leader(self.leader)
        self.note = f", another leader after {time.monotonic() - self.begun:.1f} s"

    def wait_for_a_write(self):
        """Clients reach the new leader while the old one is still away."""
        if agents.is_judged():
            self.writer.wait_for_a_write(NODE_GRACE)

    def over(self):
        """From now on the cluster has what it needs."""
        self.since = time.monotonic()

    def __exit__(self, kind, error, trace):
        if error:
            self.writer.kill()
            return
        try:
            new = self.pg.wait_whole(self.patience)
            whole = time.monotonic() - self.since
            time.sleep(1)  # some writes after it
        except BaseException:
            self.writer.kill()
            raise
        report = self.writer.finish()
        self.terms, self.gap = self._promotions(), report["longest_gap_s"]
        self.record(self.what, self.gap, report["lost"], whole, f"{self.leader} → {new}, {self.terms} promotions{self.note}")
        if agents.is_judged():
            assert report["acknowledged"] > 50
            assert report["duplicated"] == 0, report
            assert report["lost"] == 0, self.pg.story()

    def still_led(self):
        """Nobody else leads. A busy leader may not answer in time."""
        assert not agents.is_judged() or self.pg.leader() in (self.leader, None), self.pg.story()

    def expect_quorum_failover(self):
        """The new leader has taken the lock while the lease lasted, and clients did not wait for Kubernetes."""
        self.expect(gap=NODE_GRACE)
        if agents.is_judged():
            new = self.pg.wait_leader()
            assert self._takeovers()[new] > self.takeovers[new], self.pg.last_change()

    def expect_handover(self, terms=None):
        """The former leader has shut down cleanly and released the lock, so nobody waited for its lease."""
        self.expect(gap=NODE_GRACE, terms=terms)
        if agents.is_judged():
            change = self.pg.last_change()
            assert change["from"] == self.leader and change["cause"] in ("switchover", "agent-stopped", "stopped-in-order"), change
            self.expect_no_wait_for_the_lease()

    def expect_no_wait_for_the_lease(self):
        if agents.is_judged():
            change = self.pg.last_change()
            assert sum(phase["seconds"] for phase in change["phases"] if phase["name"] == "notice") < REST_OF_A_LEASE, change

    def expect(self, gap, terms=None):
        """No write waited for `gap` seconds, and there were at most `terms` promotions. `./dev bench kube` measures the speed."""
        if agents.is_judged():
            assert self.gap < gap, self.pg.story()
            assert terms is None or self.terms <= terms, f"{self.pg.last_change()}{self.pg.story()}"


@pytest.fixture
def harm(pg, record_table):
    def make(what, **options):
        return Harm(pg, what, record_table, **options)
    return make


def uid(pg, name):
    return pg.pod(name)["metadata"]["uid"]


def kill_container(pg, name):
    """All its processes at once; returns when Kubernetes has started another."""
    node, container = pg.container(name)
    node.ctr("tasks", "kill", "--all", "--signal=SIGKILL", container)
    wait_for("another container", lambda: pg.container(name)[1] != container, 60)


def test_the_primarys_pod_is_deleted(pg, harm):
    with harm("pod deleted") as fault:
        old = uid(pg, fault.leader)
        pg.kubectl("delete", "pod", fault.leader, "--wait=false")
        wait_for("another pod", lambda: uid(pg, fault.leader) != old, 200)
    fault.expect_handover()


def test_the_primarys_container_is_killed(pg, harm):
    with harm("pod killed", after=TTL) as fault:
        kill_container(pg, fault.leader)
    fault.expect(gap=NODE_GRACE)
    fault.expect_no_wait_for_the_lease()


def test_a_replicas_container_is_killed(pg, harm):
    with harm("replica killed") as fault:
        kill_container(pg, next(name for name in pg.addresses if name != fault.leader))
    fault.expect(gap=TTL, terms=0)


HOG = "set work_mem = '4GB'; select array_length(array_agg(repeat(md5(i::text), 32)), 1) from generate_series(1, 1000000) i"


def test_a_backend_of_the_primary_runs_out_of_memory(pg, harm):
    with harm("out of memory") as fault:
        kills = oom_kills()
        with memory_limited(*pg.container(fault.leader), spare=150 << 20), pytest.raises(subprocess.CalledProcessError) as failure:
            pg.psql(HOG)
        assert failure.value.returncode == 2, f"the connection was not lost: {failure.value.stderr}"
        assert oom_kills() > kills
        fault.over()


def oom_kills():
    with open("/proc/vmstat") as counters:
        return next(int(line.split()[1]) for line in counters if line.startswith("oom_kill "))


@contextlib.contextmanager
def memory_limited(node, container, spare):
    """Meanwhile the container may take only `spare` bytes more."""
    if os.path.isdir("/sys/fs/cgroup/memory"):  # version 1
        top, limit, unlimited, kinds = "/sys/fs/cgroup/memory", "memory.limit_in_bytes", "-1", ("total_rss", "total_shmem")
    else:
        top, limit, unlimited, kinds = "/sys/fs/cgroup", "memory.max", "max", ("anon", "shmem")
    [group] = node.run("find", f"{top}/{node.cgroup}", "-type", "d", "-name", f"*{container}").split()
    used = dict(line.split() for line in node.run("cat", f"{group}/memory.stat").splitlines())
    node.run("sh", "-c", f"echo {sum(int(used[kind]) for kind in kinds) + spare} > {group}/{limit}")
    try:
        yield
    finally:
        node.run("sh", "-c", f"echo {unlimited} > {group}/{limit}", check=False)  # the container may be gone


@pytest.mark.journey
def test_the_primarys_node_loses_power(pg, kube, harm, record_table):
    with harm("node killed", after=TTL) as fault, contextlib.ExitStack() as ends:
        node = pg.node_of(fault.leader)
        pooled = {}
        if agents.is_judged():
            # The Service may lead the second client to the pooler that is lost.
            survivor = next(address for name, address in pg.addresses.items() if name != fault.leader)
            pooled["a surviving pooler"] = pg.writer(f"host={survivor} port=6432", patience="60s")
            pooled["the poolers' Service"] = pg.writer(f"host={pg.service('pooler')}")
        for writer in pooled.values():
            ends.callback(writer.kill)
        node.kill()
        time.sleep(3)  # questions about the cluster would take processor time from the failover
        fault.wait_other_leader()
        if pooled:
            wait_for("the lost pod to leave the poolers' Service", lambda: fault.leader not in pg.endpoints("pooler"), 10)
        for through, writer in pooled.items():
            writer.wait_for_a_write()
            report = writer.finish()
            record_table(f"node killed, through {through}", report["longest_gap_s"], report["lost"], None, "")
            assert report["lost"] == 0
        fault.wait_for_a_write()
        node.start()
        fault.over()
    fault.expect_quorum_failover()


@pytest.mark.parametrize("how", ["cut", "cut_in", "cut_out"])
def test_the_primarys_node_is_cut_off(pg, kube, harm, how):
    with harm({"cut": "node cut off", "cut_in": "node hears nobody", "cut_out": "nobody hears the node"}[how], after=TTL) as fault:
        node = pg.node_of(fault.leader)
        getattr(node, how)()
        fault.wait_other_leader()
        fault.wait_for_a_write()
        node.heal()
        fault.over()
    fault.expect_quorum_failover()


def test_the_primarys_node_is_drained(pg, kube, harm):
    with harm("node drained") as fault:
        node = pg.node_of(fault.leader)
        old = uid(pg, fault.leader)
        kube.kubectl("drain", node.name, "--ignore-daemonsets", "--delete-emptydir-data", "--force", "--timeout=200s")
        fault.wait_other_leader()
        kube.kubectl("uncordon", node.name)
        fault.over()
        wait_for("the pod on its node again", lambda: uid(pg, fault.leader) != old, 60)
    fault.expect_handover()


def test_an_api_server_that_hangs_harms_nobody(pg, kube, harm):
    with harm(f"API server hangs for {OUTAGE / 2:.0f} s") as fault:
        kube.control_plane.freeze_api()
        until = time.monotonic() + OUTAGE / 2
        while time.monotonic() < until:
            time.sleep(1)
        kube.control_plane.thaw_api()
        fault.over()
    fault.expect(gap=3, terms=0)


def test_a_slow_etcd_harms_nobody(pg, kube, harm):
    with harm("etcd 0.5 s slower") as fault:
        kube.control_plane.slow_etcd(0.25)  # in both directions
        time.sleep(20)
        kube.control_plane.slow_etcd(0)
        fault.over()
    fault.expect(gap=6, terms=0)


def test_a_kubelet_that_restarts_harms_nobody(pg, kube, harm):
    with harm("kubelet restarted") as fault:
        node = pg.node_of(fault.leader)
        before = node.run("cat", "/run/kubelet.pid")
        node.restart_kubelet()
        wait_for("another kubelet", lambda: node.run("cat", "/run/kubelet.pid") != before, 20)
        fault.over()
    fault.expect(gap=3, terms=0)


def test_the_members_write_deleted_configmaps_again(pg, harm):
    def settings():
        found = pg.kubectl("get", "configmap", f"{pg.name}-config", "--ignore-not-found", "-o", "jsonpath={.metadata.annotations.config}")
        return json.loads(found or "{}")
    before = settings()
    assert before["synchronous_mode"] == "quorum"
    with harm("ConfigMaps deleted") as fault:
        pg.kubectl("delete", "configmap", f"--selector=cluster-name={pg.name}", "--wait=false")
        wait_for("the same settings", lambda: settings() == before, 60)
    fault.expect(gap=TTL)


def test_all_pods_are_deleted_at_once(pg, harm):
    with harm("all pods deleted") as fault:
        before = {name: uid(pg, name) for name in pg.addresses}
        pg.kubectl("delete", "pods", f"--selector=cluster-name={pg.name}", "--wait=false")
        wait_for("three new pods", lambda: {name: uid(pg, name) for name in pg.pods()}.keys() == before.keys()
                 and all(uid(pg, name) != old for name, old in before.items()), 200)
        fault.over()


def test_all_containers_are_killed_at_once(pg, harm):
    with harm("all pods killed"), ThreadPoolExecutor(pg.size) as pool:
        list(pool.map(lambda name: kill_container(pg, name), list(pg.addresses)))


def test_a_rolling_change_takes_one_switchover_at_most(pg, harm):
    with harm("rolling change", patience=300) as fault:
        before = {name: uid(pg, name) for name in pg.addresses}
        patch = {"spec": {"template": {"metadata": {"annotations": {"pgherd.dev/changed": str(time.time())}}}}}
        pg.kubectl("patch", "statefulset", pg.name, f"--patch={json.dumps(patch)}")
        wait_for("three new pods", lambda: all(uid(pg, name) != old for name, old in before.items()), 280, hint=pg.story)
        fault.over()
    fault.expect_handover(terms=1)


# These come last. After two outages of the API server, kube-proxy and the kubelets back off, and can miss changes for two minutes.


def test_an_outage_of_the_control_plane_harms_nobody(pg, kube, harm):
    with harm(f"API server away for {OUTAGE:.0f} s") as fault:
        replicas = pg.dsn("replicas")
        kube.control_plane.stop_api(etcd=True)
        until = time.monotonic() + OUTAGE
        while time.monotonic() < until:
            fault.still_led()
            time.sleep(1)
        assert not agents.is_judged() or replicas_answer(kube, replicas)
        kube.control_plane.start_api()
        fault.over()
    fault.expect(gap=3, terms=0)


def replicas_answer(kube, dsn):
    return subprocess.run(kube.command(["psql", "-XAtq", dsn, "-c", "select pg_is_in_recovery()"]),
                          capture_output=True, text=True, timeout=30).stdout.strip() == "t"


def test_a_dead_replica_does_not_defeat_the_failsafe(pg, kube, harm):
    with harm(f"API server away for {OUTAGE:.0f} s, a replica's node off") as fault:
        node = pg.node_of(next(name for name in pg.addresses if name != fault.leader))
        kube.control_plane.stop_api()
        node.kill()
        until = time.monotonic() + OUTAGE
        while time.monotonic() < until:
            fault.still_led()
            time.sleep(1)
        kube.control_plane.start_api()
        node.start()
        fault.over()
    fault.expect(gap=TTL, terms=0)
