"""Machines from `pgherd init` and `pgherd join` come and go, under writes."""
import json

from herdtest import joined
from herdtest.waiting import wait_for


def slots(cluster):
    return cluster.site.psql(cluster.dsn(), "select slot_name from pg_replication_slots order by 1").split()


def test_the_first_machine_is_replaced_and_the_cluster_grows_to_five_and_back():
    with joined.cluster(3) as cluster, cluster.losing_nothing() as writer:
        db1, db2, db3 = cluster.machines
        assert "is the leader" in db2.run("pgherd machine remove db1 --force", check=False).stderr
        assert "still belongs" in db1.run("pgherd machine reset --force", check=False).stderr
        db1.wipe()
        writer.wait_for_a_write()
        db1.install()
        token = db2.run("pgherd machine token").stdout
        assert "pgherd machine remove db1" in db1.run(f"pgherd join {token}", check=False).stderr
        cluster.remove(db1)
        cluster.join(db1)
        assert cluster.etcd_members() == ["db1", "db2", "db3"]

        db4, db5 = cluster.boot("db4", "db5")
        cluster.join(db4, db5)
        cluster.switch_to(db4)
        assert slots(cluster) == ["db1", "db2", "db3", "db5"]
        assert cluster.etcd_members() == ["db1", "db2", "db3"]

        cluster.remove(db2)
        cluster.machines.remove(db3)
        assert "others are replacing their keys" in db3.run("pgherd machine remove db3 --force").stdout
        wait_for("the new keys", lambda: cluster.check() == ("WARNING", "the previous CA is still in use"), 120, every=1)
        assert cluster.etcd_members() == ["db1", "db4", "db5"]
        wait_for("their slots to be dropped", lambda: slots(cluster) == ["db1", "db5"])
        db2.reboot()
        assert db2.run("systemctl is-active pgherd", check=False).stdout == "inactive\n"
        wait_for("the reason", lambda: "was removed from its cluster" in db2.run("systemctl status pgherd", check=False).stdout)

        # No etcd server is left of those that db4 and db5 were started with.
        cluster.switch_to(db1)
        db1.cut_power()
        wait_for("a failover", lambda: cluster.leader() is not db1)
        db1.power_on()


def test_two_members_fail_over_with_a_witness_and_share_the_secrets_of_a_changed_spec():
    with joined.cluster(2) as cluster, cluster.losing_nothing() as writer:
        db1, db2 = cluster.machines
        assert cluster.check()[0] == "WARNING"
        [witness] = cluster.boot("db3")
        cluster.join(witness, options="--witness")
        wait_for("the warning to clear", lambda: cluster.check()[0] == "OK")
        witness.run("pgherd ctl status; test ! -e /var/lib/pgherd/data; test ! -e /etc/pgherd/secrets/superuser-password")
        assert witness.run("pgherd ctl logs db3 -s machine").stdout.startswith("db3 machine | ")
        assert "no copy of the data" in witness.run("pgherd machine recover --force", check=False).stderr

        witness.run("cp /usr/bin/etcd /usr/bin/etcd.new; mv /usr/bin/etcd.new /usr/bin/etcd")
        wait_for("the warning", lambda: cluster.check() == ("WARNING", "restart pending on db3: a new binary is installed"), every=1)
        witness.run("systemctl restart pgherd")
        wait_for("the warning to clear", lambda: cluster.check()[0] == "OK", every=1)

        db1.cut_power()
        writer.wait_for_a_write()
        assert "no passwords" not in witness.run("! pgherd ctl status 2>&1").stdout
        assert "no passwords" in witness.run("! pgherd ctl pause 2>&1").stdout
        spec = json.dumps(joined.SPEC | {"users": {"shop": {}, "clerk": {"password_file": "/srv/bind"}},
                                         "ldap": {"bind_password_file": "/srv/bind"}})
        db2.write("shop.yml", spec)
        assert "/srv/bind" in db2.run("pgherd ctl apply shop.yml --force", check=False).stderr
        db2.run("umask 077; echo first >/srv/bind; pgherd ctl apply shop.yml --dry-run; test ! -e /var/lib/pgherd/machine/files")
        db2.run("pgherd ctl apply shop.yml --force")
        db1.power_on()
        cluster.wait_healthy()
        secret = "cat $(pgherd ctl show-config | awk '/bind_password_file/ {print $2}')"
        assert db1.run(secret).stdout == "first\n"

        db1.write("shop.yml", spec)
        unchanged = db1.run("pgherd ctl apply shop.yml --force")
        assert "Not changed" in unchanged.stdout
        assert "keeps its copy of /srv/bind" in unchanged.stderr
        db1.run("echo second >/srv/bind; pgherd ctl apply shop.yml --force")
        assert db2.run(secret).stdout == "second\n"

        cluster.remove(witness)
        cluster.remove(db1)
        assert cluster.etcd_members() == ["db2"]
