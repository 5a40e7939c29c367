"""The keys of a cluster from `pgherd init` are replaced under writes, and a removed machine is locked out."""
import functools
import json

from herdtest import booted, joined
from herdtest.waiting import wait_for

HOME = "/var/lib/pgherd/machine"
BACKUP = {"repositories": {"r": {"path": "/srv/backups"}}}
# Each opens one door of the machine $host with the files of a machine, which are below $root.
CURL = f"curl -sSfk --http1.1 -m 5 --cert $root{HOME}/tls/server.crt --key $root{HOME}/tls/server.key"
PSQL = 'PGPASSWORD=$(cat $root/etc/pgherd/secrets/{}-password) psql -Xw "host=$host dbname=postgres {}" </dev/null'
LOGINS = {
    "machine service": f"{CURL} https://$host:8009/roster",
    "etcd": f"{CURL} https://$host:2379/version",
    "etcd's peer port": f"{CURL} https://$host:2380/version",
    "backup server": (f"openssl s_client -tls1_2 -connect $host:8432 -cert $root{HOME}/tls/server.crt -key $root{HOME}/tls/server.key "
                      "</dev/null"),
    "REST API": 'curl -sSfk -u "pgherd:$(cat $root/etc/pgherd/secrets/restapi-password)" -d "" https://$host:8008/reload',
    "superuser": PSQL.format("superuser", "user=postgres"),
    "replication": PSQL.format("replication", "user=replicator replication=true"),
    "rewind": PSQL.format("rewind", "user=rewind"),
}


def open_doors(machine, target, root=""):
    return {door for door, command in LOGINS.items()
            if not machine.run(f"root={root}; host={target.address}; {command}", check=False).returncode}


def stored(machine, name):
    return json.loads(machine.run(f"cat {HOME}/{name}.json").stdout)


def step_of(machine):
    return stored(machine, "roster").get("keys", {}).get("step")


def has_taken(machine, step, old_keys):
    """Whether the change is at this step, and the machine has the keys that belong to it."""
    if step_of(machine) != step:
        return False
    identity = stored(machine, "identity")
    return ("spare" in identity, identity["cluster"] == old_keys) == (step in ("trust", "use"), step == "trust")


def hold(machine):
    """It can write neither its keys nor its passwords, so the next step that changes them waits for it."""
    machine.run(f"mkdir -p {HOME}/identity.json.pgherd-new/x /etc/pgherd/secrets/restapi-password.pgherd-new/x")


def release(machine):
    machine.run(f"rm -r {HOME}/identity.json.pgherd-new /etc/pgherd/secrets/restapi-password.pgherd-new")


def superuser_password(machine):
    return machine.run("cat /etc/pgherd/secrets/superuser-password").stdout


def verifies(cluster, machine, ca_file):
    return not machine.run(f"psql '{cluster.dsn(7432, [machine])} sslmode=verify-full sslrootcert={ca_file}' -c ''", check=False).returncode


def test_all_keys_are_replaced_under_writes_although_the_leader_loses_power_at_each_step():
    with joined.cluster(3) as cluster, cluster.losing_nothing() as writer:
        db1, db2, db3 = cluster.machines
        db1.run("mkdir old; tar -C / -c var/lib/pgherd/machine etc/pgherd | tar -C old -x")
        old = stored(db1, "identity")["cluster"]
        assert open_doors(db1, db2, "old") == LOGINS.keys() - {"backup server"}
        held, other = db2, db3
        hold(held)
        with db1.start("pgherd machine rotate-keys --force") as command:
            wait_for("the request", lambda: step_of(db1))
            command.kill()
        for step in ("trust", "use", "revoke", "passwords"):
            wait_for(f"the step {step}", functools.partial(has_taken, other, step, old), 90)
            assert "the keys are being replaced" in wait_for("the status", cluster.check)[1]
            victim = wait_for("a leader", cluster.leader)
            victim.cut_power()
            writer.wait_for_a_write()
            victim.power_on()
            wait_for("both standbys", lambda: cluster.run("pgherd ctl list").count("streaming") == 2, 120, every=1)
            assert step_of(other) == step
            if step != "passwords":
                hold(other)
            release(held)
            held, other = other, held
        wait_for("the end", lambda: cluster.check() == ("WARNING", "the previous CA is still in use"), 120, every=1)
        cluster.wait_healthy()
        for machine in cluster.machines:
            assert open_doors(db1, machine, "old") == set()
            assert open_doors(db1, machine) == LOGINS.keys() - {"backup server"}
            assert stored(machine, "identity")["cluster"]["roster_key"] != old["roster_key"]

        db1.run("cp /etc/pgherd/tls/ca.crt both.crt")
        assert verifies(cluster, db1, "old/etc/pgherd/tls/ca.crt")
        db2.run("pgherd machine retire-ca --force")
        db2.cut_power()
        db2.power_on()
        cluster.switch_to(db1)
        wait_for("the warning to clear", lambda: cluster.check()[0] == "OK")
        assert verifies(cluster, db1, "both.crt")
        assert not verifies(cluster, db1, "old/etc/pgherd/tls/ca.crt")
        assert db1.run("openssl verify -CAfile /etc/pgherd/tls/ca.crt old/etc/pgherd/tls/server.crt", check=False).returncode
        assert db1.run("cmp /etc/pgherd/tls/server.key old/etc/pgherd/tls/server.key", check=False).returncode


def test_a_removed_machine_opens_no_door_and_stops_although_it_missed_the_new_keys():
    with joined.cluster() as cluster:
        db1, db2, db3 = cluster.boot("db1", "db2", "db3")
        booted.on_each([db1, db2, db3], lambda machine: machine.run("install -d -o postgres /srv/backups"))
        cluster.init(db1, backup=BACKUP)
        token = cluster.token()
        cluster.join(db2, db3)
        wait_for("the backup servers", lambda: open_doors(db3, db1) == open_doors(db3, db2) == LOGINS.keys())
        session = db3.start(f"host={db2.address}; {LOGINS['superuser']} -c 'select pg_sleep(600)'")
        db3.run("systemctl stop pgherd")

        writer = cluster.site.start_writer(cluster.dsn(machines=[db1, db2]), interval="20ms", duration="30min")
        writer.wait_for_a_write()
        cluster.remove(db3)
        writer.wait_for_a_write()
        report = writer.finish()
        assert (report["lost"], report["duplicated"]) == (0, 0), report
        assert cluster.leader() is db1, "two voters have no majority while one restarts, and that must not cause a failover"
        assert "terminating connection" in session.communicate(timeout=10)[0]
        for machine in cluster.machines:
            assert open_doors(db3, machine) == set()

        before = db3.run(f"cat {HOME}/*.json").stdout
        db3.run("systemctl start pgherd", check=False)
        wait_for("its stop", lambda: "was removed from its cluster" in db3.run("systemctl status pgherd", check=False).stdout)
        assert db3.run(f"cat {HOME}/*.json").stdout == before
        db3.run("pgherd machine reset --force")
        assert "older than the cluster's keys" in db3.run(f"pgherd join {token}", check=False).stderr
        db2.run(f"pgherd join {token} --check")
        cluster.join(db3)
        wait_for("every door to open again", lambda: open_doors(db3, db1) == LOGINS.keys())


def test_a_password_from_elsewhere_is_refused_and_standbys_with_newer_passwords_than_a_lost_leader_take_over():
    with joined.cluster(3, pooler=False, monitoring=False) as cluster, cluster.losing_nothing() as writer:
        db1, db2, db3 = cluster.machines
        db3.run("cp -a /etc/pgherd/secrets /etc/pgherd/own; sed -i s,/secrets/rest,/own/rest, /etc/pgherd/agent.yml")
        db3.run("systemctl restart pgherd")
        cluster.wait_healthy()
        assert "/etc/pgherd/secrets/restapi-password" in db2.run("pgherd machine rotate-keys --force", check=False).stderr
        db3.run("sed -i s,/own/,/secrets/, /etc/pgherd/agent.yml; systemctl restart pgherd")
        cluster.wait_healthy()

        obstacle = "/etc/pgherd/secrets/replication-password.pgherd-new"
        db1.run(f"mkdir -p {obstacle}/x")
        with db2.start("pgherd machine rotate-keys --force") as command:
            wait_for("the standbys' new files", lambda: superuser_password(db2) == superuser_password(db3) != superuser_password(db1), 120)
            command.kill()
        booted.on_each(cluster.machines, booted.Machine.cut_power)
        booted.on_each([db2, db3], booted.Machine.power_on)
        writer.wait_for_a_write()
        db1.power_on()
        db1.run(f"rm -r {obstacle}")
        wait_for("the end", lambda: cluster.check() == ("WARNING", "the previous CA is still in use"), 120, every=1)


def test_clients_trust_a_cluster_that_is_rebuilt_from_its_backups_and_its_ca():
    prepare = "install -d -o postgres /srv/backups"
    with joined.cluster() as cluster:
        [db1] = cluster.boot("db1")
        db1.run(prepare)
        db1.write("shop.yml", json.dumps(joined.SPEC | {"backup": BACKUP}))
        connect = next(line for line in db1.run("pgherd init shop.yml").stdout.splitlines() if "psql" in line)
        db1.run(f"{connect} -c 'create table kept as select 42'")
        wait_for("a backup", lambda: db1.run("pgherd ctl backup"), 90, every=1)
        db1.run(f"systemctl stop pgherd; cp -r {HOME}/ca /etc/pgherd/passwords /etc/pgherd/tls/ca.crt /srv")
        kept = db1.run("tar -C /srv -c . | base64").stdout
        connect = connect.replace("/etc/pgherd/tls", "/srv").replace("/etc/pgherd", "/srv")

        db1.wipe()
        db1.install()
        db1.run(f"{prepare}; base64 -d | tar -C /srv -x", input=kept)
        db1.write("shop.yml", json.dumps(joined.SPEC | {"backup": BACKUP | {"origin": {"to": "latest"}}}))
        assert "/srv/ca.key" in db1.run("pgherd init shop.yml --ca-dir /srv", check=False).stderr
        said = db1.run("pgherd init shop.yml --ca-dir /srv/ca").stdout
        assert "/etc/pgherd/passwords" not in said
        db1.run("mkdir other; openssl req -x509 -newkey ed25519 -nodes -subj /CN=other -keyout other/ca.key -out other/ca.crt")
        assert "different --ca-dir" in db1.run("pgherd init shop.yml --ca-dir other", check=False).stderr
        assert db1.run(f"{connect} -Atc 'table kept'").stdout == "42\n"
