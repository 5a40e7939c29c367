"""Debian 13, and the faults that only a machine with its own kernel has."""
import pathlib
import re

import pytest

from herdtest import booted, booted_root, joined, paths
from herdtest.virtual import VirtualMachine
from herdtest.waiting import wait_for

pytestmark = pytest.mark.long
UNIT = "/sys/fs/cgroup/system.slice/pgherd.service"
WATCHDOG = re.search(r"## Watchdog\n.*?```sh\n(.*?)```", pathlib.Path(paths.ROOT, "docs/operate/failover.md").read_text(), re.DOTALL)[1]


def test_init_and_join_set_up_the_etcd_of_debian_13_on_ipv6_alone():
    with booted.site(system=booted_root.debian_13, ipv6=True) as site:
        cluster = joined.Cluster(site)
        db1, db2, db3 = cluster.boot("db1", "db2", "db3")
        assert db1.run("ip -4 -brief address").stdout.split()[::3] == ["lo"]
        assert "3.5." in db1.run("etcd --version").stdout
        cluster.init(db1)
        cluster.join(db2, db3)
        cluster.wait_healthy()
        assert cluster.etcd_members() == ["db1", "db2", "db3"]
        with cluster.losing_nothing() as writer:
            cluster.switch_to(db2)
            db2.cut_power()
            writer.wait_for_a_write()
            db2.power_on()
        with cluster.losing_nothing():
            cluster.switch_to(db1)
            cluster.remove(db3)
            db3.wipe()
            db3.install()
            cluster.join(db3)
        assert cluster.etcd_members() == ["db1", "db2", "db3"]


@pytest.fixture(scope="module")
def cluster():
    """db1 is the virtual machine. It is too slow to be a voter, or to be promoted in time while poolers and exporters connect.

    A quorum failover need not wait for the watchdog, and may begin whenever db1 is slow to answer."""
    with booted.site(on_disk=True, system=booted_root.debian_13) as site:
        made, etcd = joined.Cluster(site), site.make_etcd()
        etcd.start()
        [db1] = site.boot("db1", kind=VirtualMachine)
        db1.install()
        db2, db3 = made.boot("db2", "db3")
        made.init(db2, f"--etcd {etcd.endpoint}", pooler=False, monitoring=False, failover="lease")
        made.join(db3, db1)
        made.wait_healthy()
        yield made


@pytest.fixture
def db1(cluster):
    cluster.switch_to(cluster.site.machines["db1"])
    return cluster.site.machines["db1"]


def use_up_the_memory(cluster, db1):
    """It must cost the query its session, but no commit and no service."""
    def services():
        return db1.run(f"cat {UNIT}/cgroup.procs | xargs ps -o pid=,args= -p | grep -E 'pgherd (supervisor|agent|gateway)'").stdout

    before = services()
    with cluster.losing_nothing():
        hog = "select array_length(array_agg(repeat('x', 1000000)), 1) from generate_series(1, 5000)"
        assert "connection to server was lost" in db1.run(f'pgherd ctl psql -c "{hog}"', check=False).stderr
    assert services() == before


def test_the_kernel_kills_a_query_that_exceeds_the_memory_of_the_unit(cluster, db1):
    db1.run("systemctl set-property --runtime pgherd MemoryMax=500M")
    use_up_the_memory(cluster, db1)
    db1.run("systemctl set-property --runtime pgherd MemoryMax=infinity")
    assert int(db1.run(f"sed -n 's/^oom_kill //p' {UNIT}/memory.events").stdout) > 0
    assert "was terminated by signal 9" in db1.run("journalctl -u pgherd").stdout


def test_a_query_that_uses_up_the_memory_of_the_machine_costs_no_commit(cluster, db1):
    """The machine may page until the lease expires, before the kernel kills anything."""
    use_up_the_memory(cluster, db1)


def test_the_watchdog_resets_a_frozen_primary_before_another_one_is_promoted(cluster, db1):
    def is_promoted(machine):
        return cluster.site.psql(dsns[machine], "select pg_is_in_recovery()") == "f"

    dsns = {machine: cluster.dsn(5432, [machine]) for machine in cluster.machines if machine is not db1}
    db1.run(WATCHDOG + "sync")
    cluster.switch_to(db1)
    assert db1.run("cat /sys/class/watchdog/watchdog0/state").stdout == "active\n"
    with cluster.losing_nothing():
        db1.run(f"for pid in $(cat {UNIT}/cgroup.procs); do [ ! /proc/$pid/exe -ef /usr/bin/pgherd ] || kill -STOP $pid; done")
        wait_for("another primary", lambda: any(map(is_promoted, dsns)), 90)
        assert "softdog: Initiating system reboot" in db1.console()
        wait_for("the end of QEMU", lambda: not db1.is_on())
        db1.power_on()
    assert db1.run("cat /sys/class/watchdog/watchdog0/state").stdout == "inactive\n"


def test_a_primary_that_hands_over_disarms_its_watchdog(cluster, db1):
    assert db1.run("cat /sys/class/watchdog/watchdog0/state").stdout == "active\n"
    db1.run("systemctl stop pgherd")
    assert db1.run("cat /sys/class/watchdog/watchdog0/state").stdout == "inactive\n"
