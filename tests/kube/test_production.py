"""From `./dev release` to examples/kubernetes/production.yaml, with images from a registry. The tests run in this order."""
import os
import pathlib
import re
import subprocess
import urllib.request

import pytest
import yaml

import agents
import operated
from herdtest import helm, paths
from herdtest.registry import Registry
from herdtest.s3 import S3Server
from operated import Operated, query_as
from testbed.network import CONTROL_PLANE, REGISTRY_PORT
from testbed.waiting import wait_for

pytestmark = pytest.mark.skipif(not agents.is_judged(), reason="only pgherd has an operator")
REGISTRY = f"{CONTROL_PLANE}:{REGISTRY_PORT}/team"
PINNED = rf"{re.escape(REGISTRY)}/pgherd:[\d.]+@sha256:\w{{64}}"


@pytest.fixture(scope="module")
def release(kube, tmp_path_factory):
    output = tmp_path_factory.mktemp("release")
    variables = {**os.environ, "PATH": f"{os.environ['PATH']}:{os.path.dirname(helm.program())}", "no_proxy": CONTROL_PLANE}
    with Registry(tmp_path_factory.mktemp("registry"), CONTROL_PLANE, REGISTRY_PORT, kube.command):
        subprocess.run(kube.command([f"{paths.ROOT}/deploy/release/publish", "--registry", REGISTRY, "--plain-http", "--output", output]),
                       env=variables, check=True)
        yield output


@pytest.fixture(scope="module")
def pg(kube, namespace, release, tmp_path_factory):
    operated.install(kube, str(release / "operator.yaml"))
    operated.restrict(kube, namespace)
    folder = str(tmp_path_factory.mktemp("production"))
    pg = Operated(kube, namespace, folder, "orders")
    pg.bucket = S3Server(folder, host=CONTROL_PLANE, inside=kube.command, tls=False).start()
    yield pg
    pg.bucket.stop()


def test_a_release_has_all_its_files_and_names_images_by_digest(kube, release):
    checked = subprocess.run(["sha256sum", "--check", "SHA256SUMS"], cwd=release, capture_output=True, text=True, check=True).stdout
    assert sorted(line.split(":")[0].rpartition(".")[2] for line in checked.splitlines()) == ["charm", "deb", "json", "tgz", "txt", "yaml"]
    [image] = (release / "images.txt").read_text().split()
    assert re.fullmatch(PINNED, image)
    assert set(re.findall(r"[^\s\"=]+/pgherd:[^\s\"]+", (release / "operator.yaml").read_text())) == {image}
    pull = [helm.program(), "show", "values", "--plain-http", f"oci://{REGISTRY}/charts/pgherd-operator"]
    assert f'image: "{image}"' in subprocess.run(kube.command(pull), capture_output=True, text=True, check=True).stdout


def test_the_example_becomes_ready_and_is_what_it_says(pg):
    pg.put_secret("orders-superuser", password="chosen")
    pg.put_secret("orders-s3", key="backup", secret="the-right-secret")
    pg.put_secret("orders-encryption", passphrase="long and random")
    example = pathlib.Path(paths.ROOT, "examples/kubernetes/production.yaml").read_text()
    pg.apply(example.replace("http://minio.storage.svc:9000", pg.bucket.url()))
    pg.wait_reason("Ready", deadline=400)
    status = pg.resource()["status"]
    assert re.fullmatch(PINNED, status["image"]) and "warnings" not in status
    assert query_as(pg, pg.login("orders"), "insert into jobs (queue) values ('mail')") == "INSERT 0 1"
    query = "select queue, '[1]'::vector, datcollate from jobs, pg_database where datname = 'orders'"
    assert query_as(pg, pg.login("reporting"), query) == "mail|[1]|en_US.UTF-8"
    assert yaml.safe_load(pg.ctl("show-config"))["synchronous_mode_strict"] is True

    address = pg.pod(pg.wait_leader())["status"]["podIP"]

    def scrape():
        with urllib.request.urlopen(f"http://{address}:9187/metrics", timeout=20) as answer:
            return answer.read().decode()
    wait_for("the query's metric", lambda: 'pg_query_jobs_waiting{queue="mail"} 1' in pg.kube.call(scrape))
    pg.ctl("backup")


def test_a_parameter_of_a_library_that_is_not_loaded_gets_a_warning(pg):
    pg.change(parameters={"auto_explain.log_min_duration": "1s"})
    assert pg.resource()["status"]["warnings"] == [
        "spec.parameters.auto_explain.log_min_duration: has no effect unless shared_preload_libraries includes auto_explain"]


def test_a_shared_volume_is_added_for_backups_and_a_new_cluster_comes_from_it(pg, kube, namespace, tmp_path):
    repository = {"path": "/backups/orders"}
    pg.patch(backup={"repositories": {"near": repository}})
    assert "not on a volume that all members share" in pg.wait_reason("InvalidSpec", "Synced")
    pg.apply(yaml.safe_dump({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "backups"}, "spec": {
        "accessModes": ["ReadWriteMany"], "storageClassName": "network", "resources": {"requests": {"storage": "1Gi"}}}}))
    mounted = {"spec": {"volumes": [{"name": "shared", "persistentVolumeClaim": {"claimName": "backups"}}],
                        "containers": [{"name": "postgresql", "volumeMounts": [{"name": "shared", "mountPath": "/backups"}]}]}}
    pg.patch(podTemplate=mounted)
    pg.wait_reason("Ready", deadline=400)
    pg.ctl("backup")
    copy = Operated(kube, namespace, str(tmp_path), "copy")
    copy.create(members=1, gateway={"enabled": False}, podTemplate=mounted, users={"orders": {}}, databases={"orders": {"owner": "orders"}},
                backup={"origin": {"to": "latest", "cluster": "orders", "repository": repository}})
    copy.wait_reason("Ready")
    assert query_as(copy, copy.login("orders"), "select queue from jobs") == "mail"
