"""The steps of docs/install/systemd.md, from the package and under a real systemd."""
import json

from herdtest import booted
from herdtest.waiting import wait_for

SPEC = {"name": "shop", "members": 3, "databases": {"shop": {"owner": "shop"}}, "users": {"shop": {}}}
PREPARE = """
apt install ./pgherd_*.deb
pg_dropcluster --stop 15 main
systemctl disable --now pgbouncer prometheus-postgres-exporter
"""
RENDER = """
pgherd render shop.yml --for systemd --etcd 10.0.0.1:2379 --into machines \
    --machine db1=10.0.0.11 --machine db2=10.0.0.12 --machine db3=10.0.0.13
"""
START = """
chown -R postgres: /etc/pgherd/secrets /etc/pgherd/tls
systemctl enable --now pgherd
"""


def settled_leader(site):
    def leader():
        rows = json.loads(site.machines["db1"].run("pgherd ctl -c /etc/pgherd/agent.yml list --format json").stdout)
        whole = sorted((row["Role"], row["State"]) for row in rows) == [("Leader", "running"), *[("Quorum Standby", "streaming")] * 2]
        return whole and next(site.machines[row["Member"]] for row in rows if row["Role"] == "Leader")
    return wait_for("a leader and two voters", leader, 120)


def test_a_reboot_of_the_leader_loses_no_commit():
    with booted.site() as site:
        site.make_etcd().start()
        machines = site.boot("db1", "db2", "db3")
        booted.on_each(machines, lambda machine: machine.run(PREPARE))
        first = machines[0]
        first.write("shop.yml", json.dumps(SPEC))
        first.run(RENDER)
        for machine in machines:
            files = first.run(f"tar -c -C machines/{machine.name} etc | base64").stdout
            machine.run("base64 -d | tar -x -C / --no-overwrite-dir", input=files)
        booted.on_each(machines, lambda machine: machine.run(START))
        leader = settled_leader(site)
        password = first.run("cat machines/passwords/shop").stdout.strip()
        dsn = f"host=10.0.0.11,10.0.0.12,10.0.0.13 port=7432 user=shop dbname=shop password='{password}' connect_timeout=2"
        wait_for("the login", lambda: site.psql(dsn, "select 1"))
        writer = site.start_writer(dsn)
        writer.wait_for_a_write()

        leader.reboot()

        settled_leader(site)
        writer.wait_for_a_write()
        report = writer.finish()
        assert (report["lost"], report["duplicated"]) == (0, 0), report
