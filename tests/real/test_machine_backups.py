"""Backups on machines, which can vanish without closing their connections."""
import pytest

from herdtest import joined
from herdtest.s3 import S3Server
from herdtest.waiting import wait_for


def reads(primary, standby):
    """Takes a backup, and returns whether it read the standby. Backups read the primary until the standby is ready."""
    said = primary.run("pgherd ctl backup").stdout
    return f"from {standby}" in said and "from the primary" not in said


@pytest.fixture
def cluster(tmp_path, request):
    """db1 leads, and its backups read db2."""
    with joined.cluster() as cluster:
        db1, db2 = cluster.boot("db1", "db2")
        client, etcd = cluster.site.client, cluster.site.make_etcd()
        etcd.start()
        s3 = S3Server(str(tmp_path), client.address, client.command)
        request.addfinalizer(s3.stop)
        repository = s3.start().repository_on(db1)
        cluster.init(db1, f"--etcd {etcd.endpoint}", backup={"repositories": {"s3": repository}}, pooler=False, monitoring=False)
        cluster.join(db2)
        cluster.wait_healthy()
        wait_for("a backup from the standby", lambda: reads(db1, db2), 90)
        yield cluster


def stall_a_backup(db1):
    """Returns the `ctl backup` that runs on db1."""
    backup = db1.start("pgherd ctl backup --type full")
    db1.run("until pkill -STOP -f '[b]ackup:local'; do sleep 0.01; done")
    return backup


@pytest.mark.parametrize("fault", ["power cut", "freeze"])
def test_a_primary_that_vanishes_in_a_backup_does_not_block_the_backups_of_the_standby_that_it_read(cluster, fault):
    """Keepalives do not end the connections of a frozen machine, nor those with data in flight to a lost one."""
    db1, db2 = cluster.machines
    backup = stall_a_backup(db1)
    if fault == "freeze":
        db1.run("systemctl kill --signal=STOP pgherd")
    else:
        db1.cut_power()
    backup.kill()
    backup.communicate()
    wait_for("the promotion", lambda: cluster.site.psql(cluster.dsn(5432, [db2]), "select pg_is_in_recovery()") == "f", 60)
    assert "is complete" in db2.run("pgherd ctl backup").stdout


@pytest.fixture
def db3(cluster):
    cluster.join(*cluster.boot("db3"))
    cluster.wait_healthy()
    return cluster.machines[-1]


def test_a_primary_that_hangs_in_a_backup_does_not_block_the_backups_from_a_standby_that_stays_one(cluster, db3):
    db1, db2, _ = cluster.machines
    db2.run("echo 'tags: {nofailover: true}' >>/etc/pgherd/agent.yml; systemctl restart pgherd")
    wait_for("a backup from the standby", lambda: reads(db1, db2))
    backup = stall_a_backup(db1)
    db1.run("systemctl kill --signal=STOP pgherd")
    backup.kill()
    backup.communicate()
    wait_for("the promotion", lambda: cluster.site.psql(cluster.dsn(5432, [db3]), "select pg_is_in_recovery()") == "f")
    wait_for("a backup from the standby", lambda: reads(db3, db2))


def test_a_standby_lends_its_files_to_a_member_that_joined_after_it(cluster, db3):
    db1, db2, _ = cluster.machines
    cluster.switch_to(db3)
    db1.power_off()
    wait_for("a backup from the standby", lambda: reads(db3, db2))


def test_a_backup_starts_again_from_the_primary_if_the_standby_vanishes(cluster):
    db1, db2 = cluster.machines
    backup = stall_a_backup(db1)
    db2.cut_power()
    db1.run("pkill -CONT -f '[b]ackup:local'")
    output = backup.communicate(timeout=90)[0]
    assert "from the primary" in output and "is complete" in output


def test_a_steward_stops_the_backup_server_that_its_predecessor_has_left(cluster):
    db1, db2 = cluster.machines
    db2.run("pgherd supervisor stop steward")
    db1.run("pgherd ctl edit-config --yes --set pgherd.backup=null")
    db2.run("pgherd supervisor start steward")
    wait_for("the backup server to stop", lambda: not db2.run("ss -Hltn sport = 8432").stdout)
