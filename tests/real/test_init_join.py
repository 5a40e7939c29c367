"""`pgherd init` and `pgherd join`, from the package and under a real systemd."""
from herdtest import booted, joined
from herdtest.waiting import wait_for


def refusal(machine, command):
    """The command must fail, and leave the machine as the packages made it."""
    done = machine.run(command, check=False)
    assert done.returncode in (1, 2), done
    machine.run("test ! -e /etc/pgherd; test ! -e /var/lib/pgherd; systemctl is-active postgresql@15-main; systemctl is-active etcd")
    return done.stderr


def killed_at(machine, command, step):
    with machine.start(command) as process:
        lines = []
        for line in process.stdout:
            lines.append(line)
            if line.startswith(step):
                process.kill()
                return
    raise AssertionError(f"it never printed {step!r}: {''.join(lines)}")


def test_join_names_each_obstacle_and_can_be_killed_at_each_step():
    with joined.cluster() as cluster:
        db1, db2, db3 = cluster.boot("db1", "db2", "db3")
        db1.write("german.yml", "databases: {shop: {locale: de_DE.UTF-8}}")
        assert 'locale "de_DE.UTF-8"' in refusal(db1, "pgherd init german.yml")
        cluster.init(db1)
        assert cluster.site.psql(cluster.dsn(), "select current_user") == "shop"
        assert "etcd" in cluster.run("pgherd supervisor services")
        assert "different --adopt" in db1.run("pgherd init --adopt 15/main", check=False).stderr
        assert cluster.check() == ("WARNING", "the cluster cannot survive the loss of a machine")
        revoked = cluster.token()
        cluster.token("--revoke")
        expired, token = cluster.token("--ttl 1s"), cluster.token()
        join = f"pgherd join {token}"

        assert "wrong or was revoked" in refusal(db2, f"pgherd join {revoked}")
        assert "wrong or was revoked" in refusal(db2, f"pgherd join {'x' * 32}{token[32:]}")
        assert "does not match the CA" in refusal(db2, f"pgherd join {token[:33]}{'0' * 32}{token[65:]}")
        assert "incomplete" in refusal(db2, f"pgherd join {token[:50]}")
        assert "already has machine db1" in refusal(db2, f"{join} --name DB1")
        wait_for("the token to expire", lambda: "expired at" in db2.run(f"pgherd join {expired} --check", check=False).stderr, 10)
        for request in ("8009/roster", "8009/roster -d {}", "8009/join -d {}"):
            assert db2.run(f"curl -sk -o /dev/null -w '%{{http_code}}' https://{db1.address}:{request}").stdout == "403"
        assert db2.run(f"curl -sk https://{db1.address}:2379/version", check=False).returncode

        db2.run("""cd /; sudo -u postgres psql -c 'create table precious ()'; etcdctl put precious 1
                   systemd-run --unit=squatter systemd-socket-activate -l 0.0.0.0:7432 true
                   mv /usr/sbin/pgbouncer /tmp; mount -t tmpfs -o size=10M small /mnt""")
        booted.sh(*db2.host.command(["nft", "table inet wall { chain in { type filter hook input priority 0; tcp dport 2380 drop; }; }"]))
        said = refusal(db2, f"FAKETIME_DONT_FAKE_MONOTONIC=1 faketime -f -1h {join} --data-dir /mnt/pgherd/data")
        assert "use --data-dir /mnt/pgherd/data" in refusal(db2, f"{join} --data-dir /mnt")
        for obstacle in ("15/main has data", "etcd.service is configured or in use", "port 7432", "apt install pgbouncer", "MB free",
                         "s behind", f"cannot connect to {db2.address}:2380"):
            assert obstacle in said
        assert "db2" not in cluster.run("pgherd machine list")
        db2.wipe()
        db2.install()

        with cluster.losing_nothing() as writer:
            db2.run("systemctl set-environment HTTPS_PROXY=http://127.0.0.1:9")
            cluster.join(db2, options="--data-dir /srv/pgherd/data")
            assert "different --data-dir" in db2.run(f"{join} --data-dir /srv/other", check=False).stderr
            assert cluster.etcd_members() == ["db1"]
            for step in ("Contacting", "Checking", "Registering", "Disabling Debian's empty", "Disabling Debian's unused"):
                killed_at(db3, join, step)
            # The next step is too short to be sure of hitting it, so its last file blocks the command.
            db3.run("mkdir -p /etc/pgherd/layers/002-machine.yaml.pgherd-new/obstacle")
            assert db3.run(join, check=False).returncode == 1
            db3.run("test -e /etc/pgherd/agent.yml; rm -r /etc/pgherd/layers/002-*")
            assert "db3 has not finished joining" in cluster.run("pgherd machine list")
            for step in ("Writing", "Starting", "Waiting"):
                killed_at(db3, join, step)
            db3.cut_power()
            writer.wait_for_a_write()
            db3.power_on()
            cluster.join(db3)
        assert cluster.etcd_members() == ["db1", "db2", "db3"]


def test_init_adopts_the_database_that_is_there_and_uses_an_external_etcd():
    with joined.cluster() as cluster:
        db1, db2 = cluster.boot("db1", "db2")
        db1.run("""cd /; sudo -u postgres psql -c "create user shop password 'kept'" -c 'create database shop owner shop'
                   sudo -u postgres psql shop -c 'set role shop; create table orders as select 42'""")
        options = "--adopt 15/main --etcd 10.0.0.1:2379"
        assert "--adopt 15/main" in refusal(db1, "pgherd init")
        assert "10.0.0.1:2379" in refusal(db1, f"pgherd init {options}")
        cluster.site.make_etcd().start()
        db1.write("shop.yml", str(joined.SPEC))
        db1.run(f"pgherd init shop.yml {options} --check; test ! -e /etc/pgherd")

        killed_at(db1, f"pgherd init shop.yml {options}", "Stopping and adopting")
        cluster.init(db1, options)
        db2.write("shop.yml", "name: shop")
        assert 'already has a cluster "shop"' in refusal(db2, "pgherd init shop.yml --etcd 10.0.0.1:2379")
        # As if another command had stopped the server a moment earlier.
        db2.write("/usr/local/bin/pg_ctlcluster", '#!/bin/sh\n/usr/bin/pg_ctlcluster "$@"\nexit 2\n')
        db2.run("chmod +x /usr/local/bin/pg_ctlcluster")
        cluster.join(db2)
        cluster.switch_to(db2)

        assert cluster.site.psql(f"host={db1.address} port=7432 user=shop password=kept", "table orders") == "42"
        assert cluster.check()[0] == "OK"
        assert [set(db2.run(f"ps -o nice= -C {name}").stdout.split()) for name in ("pgherd-brain", "postgres")] == [{"-10"}, {"0"}]
        stored = db1.run("etcdctl --endpoints 10.0.0.1:2379 get --prefix /").stdout
        assert "/pgherd-machines/shop/roster" in stored
        assert "PRIVATE KEY" not in stored


def test_pooler_settings_need_none_of_the_systems_cas():
    with joined.cluster(1, pooler={"settings": {"stats_period": 33}}) as cluster:
        cluster.run("test ! -e /etc/ssl/certs/ca-certificates.crt")
        cluster.run("grep -x 'stats_period = 33' /var/lib/pgherd/steward/pgbouncer.ini")
