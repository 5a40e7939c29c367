"""The guides for adopting a server and for replacing a member, run as they are written."""
import contextlib
import json
import os

import pytest

from herdtest.guides import Site, blocks_of
from herdtest.waiting import wait_for

CTL = "pgherd ctl -c /etc/pgherd/agent.yml"
BIN = "/usr/lib/postgresql/15/bin"
SHOP = """
pg_createcluster 15 main -- --no-sync
printf '%s\\n' 'work_mem = 77MB' 'max_connections = 200' > /etc/postgresql/15/main/conf.d/tuning.conf
sed -i '1i host all intruder all reject' /etc/postgresql/15/main/pg_hba.conf
pg_ctlcluster 15 main start
runuser -u postgres -- psql -c "create user shop password 'secret'" -c "create user intruder password 'secret'" \\
    -c 'create database shop owner shop' -c '\\c shop' -c 'set role shop' -c 'create table orders as select 42 as id'
"""

pytestmark = [pytest.mark.skipif(not os.path.exists(BIN), reason="the guide is for Debian's PostgreSQL 15"),
              pytest.mark.programs(postgres="oldest")]


@pytest.fixture
def site():
    with contextlib.closing(Site(["db1", "db2", "db3"])) as made:
        yield made


def wait_for_roles(machine, **roles):
    def as_wanted():
        rows = json.loads(machine.run(f"{CTL} list --format json").stdout)
        return {row["Member"]: row["Role"] for row in rows if row["State"] in ("running", "streaming")} == roles
    wait_for(f"the roles {roles}", as_wanted, 120)


def as_client(machine, dsn, sql, check=True):
    return machine.run(f"PGPASSWORD=secret psql -XAt '{dsn} dbname=shop' -c '{sql}'", check)


def follow_the_guide(site):
    describe, check, adopt, second, switchover = blocks_of("docs/install/adopt.md")
    db1, db2 = site.boot("db1"), site.boot("db2")
    db1.run(SHOP)
    db2.run("pg_createcluster 15 main -- --no-sync")
    postmaster = db1.run("head -n 1 /var/lib/postgresql/15/main/postmaster.pid").stdout

    db1.run(describe.replace("max_connections: 200", ""))
    refused = db1.run(adopt, check=False)
    assert refused.returncode == 1 and "tuning.conf:2 sets max_connections to 200" in refused.stderr, refused
    db1.run(describe)
    print(db1.run(check).stdout)
    assert db1.run("head -n 1 /var/lib/postgresql/15/main/postmaster.pid").stdout == postmaster

    db1.run(adopt)
    assert db1.run("systemctl is-active postgresql@15-main", check=False).returncode != 0
    assert db1.run("grep -x disabled /etc/postgresql/15/main/start.conf").stdout
    wait_for_roles(db1, db1="Leader")
    db2.run(second)
    wait_for_roles(db2, db1="Leader", db2="Quorum Standby")
    assert db2.host.address in db2.run(switchover).stdout.split("inet_server_addr")[1]
    wait_for_roles(db2, db1="Quorum Standby", db2="Leader")
    return db1, db2


def test_debians_instance_becomes_a_cluster_that_keeps_its_data_settings_and_rules(site):
    db1, db2 = follow_the_guide(site)
    asked = "insert into orders values (43); select min(id), current_setting($$work_mem$$) from orders"
    assert as_client(db2, "host=127.0.0.1 user=shop", asked).stdout.split()[-1] == "42|77MB"
    assert "rejects" in as_client(db1, "host=10.0.0.12 user=intruder", "select", check=False).stderr
    wait_for("the pooler of db1 to lead to db2", lambda: as_client(db1, "host=127.0.0.1 port=6432 user=shop", asked), 60)
    wait_for("a good status", lambda: db1.run(f"{CTL} status"), 60)

    logs = db1.run(f"{CTL} logs --lines all")
    labels = {line.split("|")[0].strip() for line in logs.stdout.splitlines()}
    assert labels == {"db1 agent", "db1 postgres", "db1 steward", "db1 gateway", "db1 pooler", "db2 agent"}
    assert "Only the agent's log of db2" in logs.stderr
    site.etcd.stop()
    assert "db1 postgres" in db1.run(f"{CTL} logs db1 --service postgres").stdout


@pytest.mark.long
def test_a_broken_member_and_a_lost_machine_are_replaced(site):
    db1, db2 = follow_the_guide(site)
    broken, lost = blocks_of("docs/operate/members.md")
    assert "Run this command on its machine" in db2.run(broken, check=False).stderr
    db1.run("rm /var/lib/pgherd/data/global/pg_control")
    db1.run(broken)
    db1.run("test -d /var/lib/pgherd/data.failed/base")
    wait_for_roles(db2, db1="Quorum Standby", db2="Leader")

    db1.switch_off()
    db3 = site.boot("db3")
    db3.run(lost)
    wait_for("db1 at its new address", lambda: db3.host.address in db2.run(f"{CTL} dsn --member db1").stdout, 120)
    wait_for_roles(db2, db1="Quorum Standby", db2="Leader")
    db3.run(f"{CTL} switchover --force")
    assert as_client(db3, "host=127.0.0.1 user=shop", "table orders").stdout == "42\n"
    wait_for("a good status", lambda: db3.run(f"{CTL} status"), 60)


@pytest.mark.long
def test_an_instance_of_initdb_is_adopted_where_it_is(site):
    db1 = site.boot("db1")
    db1.run(f"""
        install -d -o postgres /var/lib/mine
        runuser -u postgres -- {BIN}/initdb --no-sync --auth=peer --auth-host=ident /var/lib/mine/data
        echo "work_mem = 77MB" >> /var/lib/mine/data/postgresql.conf
        runuser -u postgres -- {BIN}/pg_ctl -D /var/lib/mine/data -l /var/lib/mine/log start
        runuser -u postgres -- psql -c "alter user postgres password 'former'" """)
    db1.run(blocks_of("docs/install/adopt.md")[0] + "sed -i s,/var/lib/pgherd/data,/var/lib/mine/data, /etc/pgherd/agent.yml")
    adopt = f"{CTL} adopt /var/lib/mine/data --network 10.0.0.0/24 --force"
    db1.run(f"{adopt}; {adopt}; systemctl enable --now pgherd")
    wait_for("the setting", lambda: db1.run(f"{CTL} psql -XAtwc 'show work_mem'").stdout == "77MB\n", 120)
    wait_for("the report of the replaced password",
             lambda: "differs from the configured one" in db1.run(f"{CTL} status", check=False).stdout)
    db1.run(f"{CTL} reload --force")
    wait_for("a good status", lambda: db1.run(f"{CTL} status"))
    assert "already managed by pgherd or Patroni" in db1.run(adopt, check=False).stderr
