"""Machines from `pgherd init` and `pgherd join` are rebooted, lose power and lose etcd, under writes."""
import json
import time

from herdtest import booted, joined
from herdtest.waiting import wait_for


def test_each_machine_is_rebooted_and_loses_power_and_then_all_do():
    with joined.cluster(3) as cluster, cluster.losing_nothing() as writer:
        for machine in cluster.machines:
            cluster.switch_to(machine)
            machine.reboot()
            assert cluster.leader() is not machine
        for machine in cluster.machines:
            cluster.switch_to(machine)
            machine.cut_power()
            writer.wait_for_a_write()
            if machine.name == "db1":
                expected = ("FAILED", "db1 is unreachable; the cluster cannot survive the loss of a machine")
                wait_for("the status to tell", lambda expected=expected: cluster.check() == expected)
                assert "lose its majority" in cluster.run("! pgherd machine remove db3 --force 2>&1")
            machine.power_on()
        cluster.wait_healthy()
        booted.on_each(cluster.machines, booted.Machine.cut_power)
        booted.on_each(cluster.machines, booted.Machine.power_on)
        cluster.wait_healthy()

        # The first machine must not start a second etcd cluster when its data is gone.
        cluster.run("systemctl stop pgherd; rm -r /var/lib/pgherd/etcd/*/data; systemctl start pgherd")
        cluster.wait_healthy()
        assert cluster.etcd_members() == ["db1", "db2", "db3"]


def test_certificates_and_the_ca_are_renewed_even_if_they_expire_while_machines_are_off():
    with joined.cluster(3, tls={"lifetime": "20s", "ca_lifetime": "60s"}) as cluster, cluster.losing_nothing():
        db1, _, db3 = cluster.machines
        db1.write("old-ca.crt", db3.run("cat /etc/pgherd/tls/ca.crt").stdout)
        db3.cut_power()
        wait_for("a CA that db3 has never seen",
                 lambda: db1.run("openssl verify -no_check_time -CAfile old-ca.crt /etc/pgherd/tls/server.crt", check=False).returncode,
                 120, every=1)
        db3.power_on()
        cluster.switch_to(db3)

        booted.on_each(cluster.machines, booted.Machine.cut_power)
        time.sleep(61)  # until every certificate and every CA has expired
        booted.on_each(cluster.machines, booted.Machine.power_on)
        cluster.wait_healthy()
        for port in (5432, 6432, 7432):
            db1.run(f"psql '{cluster.dsn(port, [db3])} sslmode=verify-full sslrootcert=/etc/pgherd/tls/ca.crt' -c ''")


def test_one_command_recovers_from_the_loss_of_the_majority():
    with joined.cluster(3) as cluster:
        db1, db2, db3 = cluster.machines
        assert "nothing to recover" in db1.run("pgherd machine recover --force", check=False).stderr
        cluster.run("pgherd ctl edit-config --force -p work_mem=7MB")
        cluster.switch_to(db2)
        with cluster.losing_nothing():
            booted.on_each([db1, db3], booted.Machine.cut_power)
            cluster.machines = [db2]
            wait_for("the advice", lambda: "pgherd machine recover" in cluster.run("pgherd machine list"))
            assert db2.run("pgherd machine recover", check=False).returncode, "it needs consent"
            db2.run("pgherd machine recover --force")

            # Together they would be a majority of the old etcd.
            booted.on_each([db1, db3], booted.Machine.power_on)
            for machine in (db1, db3):
                wait_for("its stop", lambda machine=machine: machine.run("systemctl is-active pgherd", check=False).stdout == "inactive\n")
                machine.run("pgherd machine reset --force; test -e /var/lib/pgherd/reset-*/data/PG_VERSION")
            cluster.join(db1, db3)
        assert cluster.etcd_members() == ["db1", "db2", "db3"]

        # Now only a standby remains.
        cluster.site.psql(cluster.dsn(), "create table kept as select 42")
        wait_for("db3 to have it", lambda: cluster.site.psql(cluster.dsn(5432, [db3]), "table kept"))
        booted.on_each([db1, db2], booted.Machine.cut_power)
        cluster.machines = [db3]
        assert "will be lost" in cluster.run("pgherd machine recover --force")
        assert cluster.site.psql(cluster.dsn(), "delete from kept returning *, current_setting('work_mem')").startswith("42|7MB")
        assert [row["Machine"] for row in json.loads(cluster.run("pgherd machine list -f json"))] == ["db3"]
