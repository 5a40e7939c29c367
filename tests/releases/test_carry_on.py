"""Today's program carries on with the machine, the sites, the import and the operations that a release has left."""
import contextlib
import json
import lzma
import pathlib
import subprocess

import pytest

import surface
from herdtest import imports, joined
from herdtest.sites import wait_in_step
from herdtest.waiting import wait_for
from stored import ADD, ROWS, ImportSource, NamedCluster, UpCluster, begins_with, releases, releases_with, unpacked


@pytest.mark.parametrize("release", releases_with("machine"), ids=str)
def test_a_machine_starts_with_its_rows_passwords_and_roster_and_another_one_joins(release, tmp_path):
    with joined.cluster() as cluster:
        db1, db2 = cluster.boot("db1", "db2")
        db1.run("systemctl disable --now postgresql postgresql@15-main etcd pgbouncer prometheus-postgres-exporter")  # as `init` did
        files = lzma.decompress(release.archive("machine").read_bytes())
        subprocess.run([db1.shell, "tar --extract --directory /"], input=files, check=True)
        then = json.loads(db1.run("cat facts.json").stdout)
        db1.run("systemctl daemon-reload; systemctl start pgherd")
        cluster.machines.append(db1)
        cluster.wait_healthy()
        (tmp_path / "ca.crt").write_text(then["ca"])
        dsn = f"{then['dsn']} sslmode=verify-full sslrootcert={tmp_path}/ca.crt"
        for port in (5432, 6432, 7432):
            assert cluster.site.psql(f"{dsn} host=db.example hostaddr={db1.address} port={port}", ROWS) == then["rows"]
        assert begins_with(json.loads(cluster.run("pgherd machine list --format json")), then["machine list"])
        assert json.loads(cluster.run("pgherd ctl show-config --format json")) == then["ctl show-config"]

        # The token, the keys of the CA and the copies of files are in the roster.
        db2.run("pgherd join --token-file -", input=then["token"])
        cluster.machines.append(db2)
        assert db2.run("cat /var/lib/pgherd/machine/files/*").stdout == "of the directory\n"
        assert db2.run("cat /etc/pgherd/secrets/restapi-password").stdout.strip() == then["rest_password"]
        assert "pgherd.service on db2 has no sandbox" in cluster.check()[1]
        db1.run("pgherd machine rotate-keys --force")
        assert db2.run("cat /etc/pgherd/secrets/restapi-password").stdout.strip() != then["rest_password"]
        cluster.switch_to(db2)
        assert cluster.site.psql(f"{dsn} host={db2.address} port=5432 target_session_attrs=read-write", ROWS) == then["rows"]


@pytest.mark.parametrize("release", releases_with("sites"), ids=str)
def test_the_sites_replicate_and_switch_over(release):
    with unpacked(release, "sites") as then, contextlib.closing(NamedCluster("lyon")) as lyon, \
            contextlib.closing(NamedCluster("paris")) as paris:
        marker = pathlib.Path(paris.directory, "member-1/data/marker")
        marker.touch()
        paris.start()
        lyon.start()
        wait_in_step(paris, lyon)
        for site, told in ((paris, then["paris"]), (lyon, then["lyon"])):
            now = site.site()
            assert surface.fields("", told) <= surface.fields("", now)
            assert [now[key] for key in ("name", "primary", "term")] == [told[key] for key in ("name", "primary", "term")]
            wait_for("all rows", lambda site=site: site.as_application(ROWS, then["password"]) == then["rows"])
        assert marker.exists(), "the replica site was copied again"

        lyon.ctl("site", "switchover", "--force", "--to", "paris")
        rows = paris.as_application(f"{ADD}; {ROWS}", then["password"])
        wait_for("the new rows", lambda: lyon.as_application(ROWS, then["password"]) == rows != then["rows"])
        wait_in_step(paris, lyon)


@pytest.mark.parametrize("release", releases_with("import"), ids=str)
def test_an_import_goes_on_and_cuts_over(release):
    with unpacked(release, "import") as then, contextlib.closing(ImportSource()) as source, \
            contextlib.closing(NamedCluster("target")) as target:
        source.control("start")
        target.start()
        now = wait_for("the import's record", lambda: target.duty("import")["import"])
        assert surface.fields("", then["import"]) <= surface.fields("", now)
        assert now["id"] == then["import"]["id"]
        assert begins_with(target.json("operations"), [{key: row[key] for key in ("ID", "Kind", "Started")} for row in then["operations"]])
        target.ctl("import")
        target.ctl("import", "--cutover", "--force")
        assert target.sql("select oid from pg_database where datname = 'shop'") == then["copy"], "the database was copied again"
        application = imports.app_dsn(target.ports["member-1"]["gateway_port"])
        assert target.psql(application, ROWS) == then["rows"]
        assert (source.databases()["shop"], source.slots()) == (False, [])
        imports.assert_same_contents(source, target)
        target.psql(application, ADD)


@pytest.mark.parametrize("release", releases()[2:], ids=str)  # the first two kept no records of operations
def test_the_operations_are_listed_and_followed_and_new_ones_are_added(release):
    with unpacked(release) as facts, contextlib.closing(UpCluster()) as cluster:
        then = facts["up"]["operations"]
        assert [operation["Kind"] for operation in then] == ["backup", "backup", "verify"]
        cluster.start()
        wait_for("the operations of both members", lambda: begins_with(cluster.json("operations"), then))
        for operation in then:
            assert operation["Text"] in cluster.ctl("operations", "--follow", operation["ID"])
        cluster.ctl("backup")
        assert begins_with(cluster.json("operations"), [*then, {"Kind": "backup", "State": "done"}])
