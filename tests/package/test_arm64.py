"""The image for arm64, in which pgherd, PostgreSQL, PgBouncer and pgBackRest are all emulated. Before it: ./dev image arm64"""
import json
import subprocess
import tarfile

import pytest

from herdtest import emulator, workload_images
from herdtest.fresh_debian import fresh_debian
from herdtest.waiting import wait_for

pytestmark = pytest.mark.long


@pytest.fixture
def shell(tmp_path):
    with tarfile.open(workload_images.file("arm64")) as image:
        image.extractall(tmp_path)
    (tmp_path / "root/dev").mkdir(parents=True)
    for layer in json.loads((tmp_path / "manifest.json").read_text())[0]["Layers"]:
        subprocess.run(["tar", "--extract", "--numeric-owner", "--file", layer, "--directory", "root"], cwd=tmp_path, check=True)
    with emulator.arm64(), fresh_debian(str(tmp_path / "root")) as system:
        yield lambda script: system.run(script, "postgres")


def test_a_cluster_switches_over_and_restores_a_backup(shell):
    def sql(statement):
        return shell(f'pgherd ctl psql -XAtqc "{statement}"')

    def leader():
        return {row["Role"]: row["Member"] for row in json.loads(shell("pgherd ctl list -f json"))}["Leader"]

    shell("pgherd up --detach --timeout 600")
    # Three emulated members can keep two cores busy for longer than the lease of `up`, which stops the primary.
    shell("pgherd ctl edit-config --force --set ttl=30 --set retry_timeout=10")
    wait_for("ctl status without trouble", lambda: shell("pgherd ctl status"), 300)
    assert "aarch64" in sql("select version()")
    sql("create table orders as select 'Käse' as name from generate_series(1, 1000)")
    former = leader()
    shell("pgherd ctl switchover --force")
    assert leader() != former

    shell("pgherd ctl backup")
    sql("select pg_create_restore_point('before_the_mistake')")
    sql("drop table orders")
    shell("pgherd ctl restore --force --to before_the_mistake")
    assert sql("select min(name), count(*) from orders") == "Käse|1000"
    wait_for("ctl status without trouble", lambda: shell("pgherd ctl status"), 300)
