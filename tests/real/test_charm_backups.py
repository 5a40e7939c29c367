"""A new cluster from a bucket that Canonical's charm has written. The charm's own part is played by PostgreSQL and pgBackRest with the
settings and names that it gives them."""
import json
import os
import re
import shutil
import subprocess

import pytest

from herdtest import programs
from herdtest.by_hand import ByHand
from herdtest.local import LocalHerd
from herdtest.s3 import S3Server

STANZA = "prod.patroni-postgresql-k8s"
PATH = "/charmed"
PGBACKREST = shutil.which("pgbackrest")


class Charmed(ByHand):
    """One unit, and its bucket."""

    def __init__(self):
        super().__init__("pgdata", superuser="operator")
        os.chmod(self.directory, 0o755)  # the new cluster reads the keys of the bucket
        self.bucket = S3Server(os.path.join(self.directory, "s3")).start()
        self.configuration = self.bucket.write("pgbackrest.conf", self.settings())

    def settings(self):
        """As the charm writes them. pgBackRest 2.45 of Debian 12 has repo1-block for trials only, in another format."""
        repository = self.bucket.repository()
        version = re.findall(r"\d+", self.run(PGBACKREST, "version"))
        blocks = "repo1-block=y" if int(version[1]) >= 46 else ""
        return f"""[global]
backup-standby=n
log-path={self.directory}
lock-path={self.directory}/lock
compress-type=zst
repo1-retention-full-type=time
repo1-retention-full=9999999
repo1-retention-history=365
repo1-type=s3
repo1-path={PATH}
repo1-s3-region={repository["region"]}
repo1-s3-endpoint={repository["endpoint"]}
repo1-s3-bucket={repository["bucket"]}
repo1-s3-uri-style=path
repo1-storage-ca-file={repository["ca_file"]}
repo1-s3-key=backup
repo1-s3-key-secret=the-right-secret
repo1-bundle=y
{blocks}
start-fast=y
[{STANZA}]
pg1-path={self.data("pgdata")}
pg1-port={self.ports["pgdata"]}
pg1-socket-path={self.directory}
pg1-user=backup
"""

    def pgbackrest(self, *words):
        return self.run(PGBACKREST, f"--config={self.configuration}", f"--stanza={STANZA}", *words)

    def note(self, name, text):
        """The charm keeps notes of its own between the objects of pgBackRest."""
        with programs.using(pgbackrest="oldest"):  # the newest has no repo-put
            subprocess.run([PGBACKREST, f"--config={self.configuration}", "repo-put", name], input=text, text=True, check=True)

    def live(self):
        """A backup, and what happens after it."""
        self.run("initdb", "-D", self.data("pgdata"), "-U", "operator", "-k", "-N", "--encoding=UTF8", "--locale=C",
                 "--auth-local=trust", "--auth-host=md5")
        with open(os.path.join(self.data("pgdata"), "postgresql.conf"), "a") as file:
            archive = f"pgbackrest --config={self.configuration} --stanza={STANZA} archive-push %p"
            file.write(f"archive_mode = on\narchive_command = '{archive}'\nwal_level = logical\nmax_connections = 210\n")
        self.start("pgdata")
        self.sql("pgdata", "create role backup superuser login; create role replication replication login password 'theirs'")
        self.sql("pgdata", "create table orders as select 1 as n")
        self.pgbackrest("stanza-create")
        self.pgbackrest("--type=full", "backup")
        self.note("model-uuid.txt", "5b5a1ae2-2f49-4a3f-8a4b-2a1f1b6f7a11")
        self.note(f"backup/{STANZA}/latest", "Date Backup Requested: 2026-12-22T01:00:00Z\nModel Name: prod")
        self.sql("pgdata", "insert into orders values (2)")
        self.sql("pgdata", "select pg_create_restore_point('before_the_mistake')")
        self.sql("pgdata", "delete from orders")
        self.stop("pgdata")  # archives what there is

    def close(self):
        self.bucket.stop()
        super().close()


@pytest.fixture
def charmed():
    charmed = Charmed()
    try:
        charmed.live()
        yield charmed
    finally:
        charmed.close()


def test_a_new_cluster_begins_with_a_bucket_of_the_charm(charmed):
    herd = LocalHerd()
    try:
        document = os.path.join(herd.parent, "cluster.yml")
        with open(document, "w") as file:
            json.dump({"name": "shop", "members": 2, "backup": {
                "origin": {"to": "before_the_mistake", "cluster": STANZA},
                "repositories": {"s3": {**charmed.bucket.repository(), "path": PATH}}}}, file)
        herd.start(document)
        herd.wait_healthy()
        assert herd.psql(herd.dsn(), "select count(*) from orders") == "2"
        assert herd.psql(herd.dsn(), "select rolsuper from pg_roles where rolname = 'operator'") == "t"
        assert "is complete" in herd.ctl("backup")  # into the same bucket, beside those of the charm
    finally:
        herd.close()
