"""The Dockerfile's images, the one from an apt source, and one that must not be built. `herdtest.fetch dockerfile` builds the others."""
import json
import pathlib
import subprocess
import tarfile

import pytest

import agents
import operated
from herdtest import other_images, paths, workload_images
from herdtest.s3 import S3Server
from operated import Operated, query_as
from testbed.network import CONTROL_PLANE

pytestmark = [pytest.mark.long, pytest.mark.skipif(not agents.is_judged(), reason="only pgherd has these images")]
# By image: its extensions, a column that needs them, and a condition on it.
PLACES = {"dockerfile": (["vector"], "point(13.4, 52.5)", "place <@ circle '((13, 52), 1)'"),
          "on-base": (["postgis", "vector"], "'POINT(13.4 52.5)'::geography", "ST_DWithin(place, 'POINT(13 52)', 100000)")}


def test_nothing_but_the_files_of_a_base_is_inherited():
    shown = subprocess.run(["skopeo", "inspect", "--config", f"oci-archive:{workload_images.file('on-base')}"], capture_output=True,
                           check=True).stdout
    config = json.loads(shown)["config"]
    assert (list(config["Volumes"]), config.get("Cmd"), config["StopSignal"]) == (["/var/lib/postgresql"], None, "SIGTERM")
    assert not [variable for variable in config["Env"] if variable.startswith("PGDATA=")]


@pytest.mark.parametrize("image", PLACES)
def test_a_cluster_with_extensions_fails_over_and_restores(kube, namespace, tmp_path, image):
    extensions, place, is_near = PLACES[image]
    nearest = f"select name from places where {is_near} order by looks <-> '[1,0]' limit 1"
    kube.load(workload_images.file(image))
    operated.install(kube)
    operated.restrict(kube, namespace)
    pg = Operated(kube, namespace, str(tmp_path), image, size=2)
    bucket = S3Server(str(tmp_path), host=CONTROL_PLANE, inside=kube.command).start()
    try:
        pg.create(image=workload_images.name(image), members=2, users={"maps": {}},
                  databases={"maps": {"owner": "maps", "extensions": extensions}},
                  backup={"repositories": {"s3": operated.repository(pg, bucket)}})
        pg.wait_reason("Ready", deadline=400)
        login = pg.login("maps")
        assert query_as(pg, login, f"create table places as select 'Berlin' as name, {place} as place, "
                                   "'[1,2]'::vector as looks") == "SELECT 1"
        with pg.losing_no_write():
            former = pg.wait_leader()
            pg.node_of(former).kill()
            pg.wait_other_leader(former)
        pg.node_of(former).start()
        pg.wait_whole(240)
        pg.wait_reason("Ready")
        assert query_as(pg, login, nearest) == "Berlin"

        pg.ctl("backup")
        pg.psql("select pg_create_restore_point('before')")
        assert query_as(pg, login, "drop table places") == "DROP TABLE"
        pg.ctl("restore", "--force", "--to", "before")
        pg.wait_whole()
        pg.wait_route()
        assert query_as(pg, login, nearest) == "Berlin"
    finally:
        bucket.stop()


def test_a_version_that_the_apt_source_has_is_taken_from_there():
    bill = json.loads(pathlib.Path(workload_images.file("from-source")).with_suffix(".sbom.cdx.json").read_text())
    versions = {component["name"]: component["version"] for component in bill["components"]}
    assert versions["postgresql-17"].endswith(other_images.MARK) and not versions["postgresql-15"].endswith(other_images.MARK)
    assert "postgresql-17-pgvector" in versions


def test_an_image_whose_upgrade_fails_is_refused(tmp_path):
    with tarfile.open(workload_images.file("usual")) as image:
        image.extractall(tmp_path)
    layers = [str(tmp_path / name) for name in json.loads((tmp_path / "manifest.json").read_text())[0]["Layers"]]
    with tarfile.open(tmp_path / "fault.tar", "w") as fault:
        fault.add("/bin/false", "usr/lib/postgresql/17/bin/pg_restore")
    done = subprocess.run(["python3", "-c", "import sys, upgrades; upgrades.check(sys.argv[1:], 17)", *layers, tmp_path / "fault.tar"],
                          cwd=f"{paths.ROOT}/deploy/image", capture_output=True, text=True, check=False)
    assert done.returncode and "PostgreSQL 17 cannot upgrade a cluster of this image's PostgreSQL 15" in done.stderr, done
