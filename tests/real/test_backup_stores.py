"""Backups in each kind of repository, and with each way to log in that can be run without a cloud."""
import base64
import contextlib
import os
import pathlib
import subprocess

import pytest

from herdtest import backed_up
from herdtest.azurite import Azurite
from herdtest.cloud_mocks import AwsIdentity, Gcs
from herdtest.s3 import S3Server
from herdtest.sftp import SftpServer

pytestmark = pytest.mark.programs(pgbackrest="newest")


@contextlib.contextmanager
def minio(folder, tls=True):
    server = S3Server(str(folder), tls=tls).start()
    try:
        yield server
    finally:
        server.stop()


def backed_up_to(repository):
    return backed_up.cluster(backup={"repositories": {"far": repository}, "keep": "1d"})


def pgbackrest(herd, *words):
    configuration = pathlib.Path(herd.directory, "member-1", "steward", "pgbackrest.conf")
    return subprocess.run(["runuser", "-u", "postgres", "--", "pgbackrest",
                           f"--config={configuration}", *words], capture_output=True, text=True, check=True).stdout


def labels(herd):
    return [name for name in pgbackrest(herd, "repo-ls", "backup/shop").split() if name.startswith("2")]


def wait_trouble(herd, words):
    herd.look()
    herd.wait_report("backup", words)


@pytest.mark.parametrize("store", [Azurite, SftpServer, Gcs, lambda folder: minio(folder, tls=False)],
                         ids=["azure", "sftp", "gcs", "s3 without TLS"])
def test_backups_expire_and_a_point_in_time_is_restored(repository, store):
    with store(repository / "store") as server, backed_up_to(server.repository()) as herd:
        herd.wait_backed_up()
        [first] = labels(herd)
        herd.sql("create table kept as select generate_series(1, 1000) as n")
        herd.ctl("backup", "--type", "full")
        # The steward keeps backups for a day at least, so its configuration is used with a shorter retention.
        pgbackrest(herd, "--stanza=shop", "expire", "--repo1-retention-full-type=count", "--repo1-retention-full=1")
        assert first not in labels(herd) and len(labels(herd)) == 1

        herd.sql("insert into kept values (0)")
        moment = herd.now()
        herd.sql("delete from kept")
        herd.ctl("restore", "--force", "--to", moment)
        assert herd.sql("select count(*) from kept") == "1001"
        herd.ctl("backup")
        with backed_up.heir(server.repository(), "latest") as heir:
            assert heir.sql("select count(*) from kept") == "1001"


def test_azure_takes_a_shared_access_signature_and_a_wrong_key_is_named(repository):
    with Azurite(repository / "store") as server, backed_up_to(server.repository(sas=True)) as herd:
        herd.wait_backed_up()
        herd.configure(pgherd__backup__repositories__far__credentials="key")
        wait_trouble(herd, "does not contain an account key")
        server.write("sas", base64.b64encode(b"another key").decode())
        wait_trouble(herd, "rejects the credentials")


def test_an_sftp_server_with_another_host_key_is_refused(repository):
    with SftpServer(repository / "store") as server:
        server.trust(server.new_key("impostor"))
        with backed_up_to(server.repository()) as herd:
            wait_trouble(herd, "check `known_hosts_file`")
            assert not (server.folder / "backups").exists()
            server.trust(server.host_key)
            herd.look()
            herd.wait_backed_up()


@pytest.mark.parametrize("credentials", ["web_identity", "pod_identity"])
def test_s3_needs_no_static_keys(repository, monkeypatch, credentials):
    with minio(repository) as server, AwsIdentity(server, tls=credentials == "web_identity") as identity:
        for name, value in identity.variables().items():
            monkeypatch.setenv(name, value)
        keys = {name: value for name, value in server.repository().items() if name not in ("key_file", "secret_file")}
        own_sts = {"sts_endpoint": f"localhost:{identity.port}"} if identity.tls else {}
        with backed_up_to({**keys, "credentials": credentials, **own_sts}) as herd:
            herd.wait_backed_up().sql("create table kept as select 1 as n", "select pg_create_restore_point('kept')", "drop table kept")
            herd.ctl("restore", "--force", "--to", "kept")
            assert herd.sql("select n from kept") == "1"


@pytest.mark.parametrize("kind", ["kms", "customer"])
def test_s3_encrypts_the_objects(repository, kind):
    with minio(repository) as server:
        key = {"kms_key": "backups-key"} if kind == "kms" else {
            "customer_key_file": server.write("customer-key", base64.b64encode(os.urandom(32)).decode())}
        with backed_up_to({**server.repository(), **key}) as herd:
            herd.wait_backed_up().sql("create table kept as select 1 as n")
            herd.ctl("backup")
        stored = b"".join(path.read_bytes() for path in pathlib.Path(server.data).glob("backups/**/backup.info/**/*") if path.is_file())
        assert b"Server-Side-Encryption" in stored and b"backrest-format" not in stored
        with backed_up.heir({**server.repository(), **key}, "latest") as heir:
            assert heir.sql("select n from kept") == "1"
