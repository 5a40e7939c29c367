"""Machines from `pgherd init` are cloned, move to other addresses, or have several."""
import json
import shutil

from herdtest import booted, joined
from herdtest.waiting import wait_for


def move(machine, address):
    machine.power_off()
    machine.host.address = machine.address = address
    machine.power_on()


def addresses(cluster):
    """By name. The list has the order in which the machines have joined."""
    return [row["Address"] for row in sorted(json.loads(cluster.run("pgherd machine list -f json")), key=lambda row: row["Machine"])]


def has_no_member(machine):
    """And says why."""
    return "does not have the address of" in machine.journal() and "agent" not in machine.run("ps -eo args").stdout


def test_a_clone_stays_out_until_it_is_declared_the_machine_and_then_the_original_does():
    with joined.cluster(3) as cluster, cluster.losing_nothing():
        db3 = cluster.machines[2]
        db3.power_off()
        [clone] = cluster.site.boot("db4")
        clone.cut_power()
        shutil.rmtree(cluster.site.folder / "db4/disk")
        booted.sh("cp", "-a", str(cluster.site.folder / "db3/disk"), str(cluster.site.folder / "db4/disk"))
        clone.power_on()
        wait_for("the refusal", lambda: has_no_member(clone))
        db3.power_on()
        cluster.wait_healthy()
        command = f"pgherd machine set-address db3={clone.address}"
        assert "is a clone" in clone.run(command, check=False).stderr
        assert "does not have the address" in db3.run(command, check=False).stderr

        db3.power_off()
        clone.run(command)
        cluster.machines[2] = clone
        assert addresses(cluster) == [machine.address for machine in cluster.machines]
        clone.run("pgherd ctl switchover --force --candidate db3")
        db3.power_on()
        wait_for("its stop", lambda: "was removed from its cluster" in db3.run("systemctl status pgherd", check=False).stdout)
        cluster.wait_healthy()
        assert cluster.site.psql(cluster.dsn(5432, [clone]), "select pg_is_in_recovery()") == "f"
        assert cluster.etcd_members() == ["db1", "db2", "db3"]


def test_a_machine_that_knows_of_no_other_does_not_start_without_its_address_either():
    with joined.cluster(1, pooler=False, monitoring=False) as cluster:
        [db1] = cluster.machines
        move(db1, "10.0.0.21")
        wait_for("the refusal", lambda: has_no_member(db1))
        db1.run("pgherd machine set-address db1=10.0.0.21")
        cluster.site.psql(cluster.dsn(), "create table written ()")


def test_all_machines_move_and_then_two_swap_their_addresses():
    with joined.cluster(3) as cluster:
        db1, db2, db3 = cluster.machines
        cluster.run("pgherd ctl edit-config --force -p work_mem=7MB")
        cluster.switch_to(db2)
        cluster.site.psql(cluster.dsn(), "create table kept as select 42")
        booted.on_each(cluster.machines, lambda machine: move(machine, machine.address.replace(".0.1", ".0.2")))
        command = "pgherd machine set-address " + " ".join(f"{machine}={machine.address}" for machine in cluster.machines)
        assert "db2, db3" in db1.run(command).stdout
        db1.reboot()
        booted.on_each([db2, db3], lambda machine: machine.run(command))
        cluster.wait_healthy()
        assert addresses(cluster) == ["10.0.0.21", "10.0.0.22", "10.0.0.23"]

        booted.on_each([db1, db3], booted.Machine.power_off)
        db1.host.address, db3.host.address = db1.address, db3.address = db3.address, db1.address
        booted.on_each([db1, db3], booted.Machine.power_on)
        for host in (db2.host, cluster.site.client):
            booted.sh("ip", "-n", host.namespace, "neighbour", "flush", "all")
        assert "would both have" in db1.run(f"pgherd machine set-address db1={db1.address}", check=False).stderr
        for machine in (db1, db3, db3):
            machine.run(f"pgherd machine set-address db1={db1.address} db3={db3.address}")
        cluster.switch_to(db3)
        assert cluster.check()[0] == "OK"
        verified = f"{cluster.dsn()} sslmode=verify-full sslrootcert=/etc/pgherd/tls/ca.crt"
        assert db1.run(f"psql '{verified}' -Atc \"select *, current_setting('work_mem') from kept\"").stdout == "42|7MB\n"


def test_the_status_tests_each_link_between_voters_whose_packets_leave_from_other_addresses():
    with joined.cluster(3) as cluster, cluster.losing_nothing() as writer:
        db1, db2, db3 = cluster.machines
        db3.host._drop("input", f"ip saddr {db2.address} tcp dport 2380")
        wait_for("the failure", lambda: cluster.check()[0] == "FAILED", every=1)
        assert cluster.check()[1].startswith("db2 cannot connect to etcd on db3")
        db3.host.heal()

        for machine, source in ((db2, "10.0.0.102"), (db3, "10.0.0.103")):
            machine.run(f"ip addr add {source}/32 dev eth0; ip route replace 10.0.0.0/24 dev eth0 src {source}; systemctl restart pgherd")
            cluster.wait_healthy()
        db1.cut_power()
        wait_for("a failover", lambda: cluster.leader() is not db1)
        writer.wait_for_a_write()
        db1.power_on()

        # What etcd does when its quota is used up.
        member = json.loads(cluster.run(f"{joined.ETCDCTL} member list -w json"))["members"][0]["ID"]
        alarm = json.dumps({"action": "ACTIVATE", "alarm": "NOSPACE", "memberID": str(member)})
        cluster.wait_healthy()
        db2.run(f"cd /var/lib/pgherd/machine/tls; curl -sSfk --http1.1 --cert server.crt --key server.key -d '{alarm}' "
                f"https://{db2.address}:2379/v3/maintenance/alarm")
        wait_for("the alarm", lambda: "has raised the alarm NOSPACE" in cluster.run("pgherd machine list"), every=1)
        cluster.run(f"{joined.ETCDCTL} alarm disarm")
