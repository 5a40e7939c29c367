"""Secrets that only the first machine has reach those that join: the access to an external etcd, and the keys of a repository."""
from herdtest import guarded_etcd, joined
from herdtest.s3 import S3Server
from herdtest.waiting import wait_for


def test_a_joined_member_logs_in_to_etcd_and_restores_from_an_encrypted_repository(tmp_path, request):
    with joined.cluster() as cluster:
        db1, db2 = cluster.boot("db1", "db2")
        client = cluster.site.client
        options = guarded_etcd.start_guarded(cluster.site.make_etcd(), tmp_path)
        for name in guarded_etcd.FILES:
            db1.write(name, (tmp_path / name).read_text())
        s3 = S3Server(str(tmp_path / "s3"), client.address, client.command)
        request.addfinalizer(s3.stop)
        repository = s3.start().repository_on(db1, passphrase_file=s3.write("passphrase", "right"))
        cluster.init(db1, " ".join(options), backup={"repositories": {"s3": repository}})
        cluster.join(db2)
        cluster.switch_to(db2)

        db2.run("pgherd ctl backup")
        cluster.site.psql(cluster.dsn(), "create table orders as select 42")
        db2.run("""pgherd ctl psql -c "select pg_create_restore_point('before')" """)
        cluster.site.psql(cluster.dsn(), "drop table orders")
        db2.run("pgherd ctl restore --to before --force")
        cluster.wait_healthy()
        assert cluster.site.psql(cluster.dsn(), "table orders") == "42"

        assert "cannot be changed" in db1.run("echo wrong >passphrase_file; pgherd ctl apply shop.yml --force").stderr
        wait_for("the diagnosis", lambda: "cannot be decrypted" in cluster.run("pgherd ctl status || true"), 90, every=1)
        db1.run("echo right >passphrase_file; pgherd ctl apply shop.yml --force")
        cluster.wait_healthy()
