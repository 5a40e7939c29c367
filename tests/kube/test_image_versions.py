"""The image of each major version, one with extensions of a user's choice, and a volume of the image that was made of Debian 12.

`./dev python -m herdtest.fetch images` builds them."""
import json
import urllib.request

import pytest

import agents
from herdtest import programs, workload_images
from testbed import images
from testbed.waiting import wait_for

pytestmark = [pytest.mark.long, pytest.mark.skipif(not agents.is_judged(), reason="only pgherd has these images")]

SETTINGS = {"bootstrap": {"dcs": {
    "postgresql": {"parameters": {"shared_preload_libraries": "pgaudit,pg_stat_statements"}},
    "pgherd": {"backup": {"repositories": {"near": {"path": "/var/lib/postgresql/backups"}}}}}}}
POOLER = "host=127.0.0.1 port=6432 user=postgres password=secret"


class Single:
    """One container with a volume that outlives it."""

    def __init__(self, kube, namespace, name):
        self.kube, self.namespace, self.name = kube, namespace, name

    def kubectl(self, *words, **options):
        return self.kube.kubectl(f"--namespace={self.namespace}", *words, **options)

    def start(self, kind, **steward):
        node = self.kube.nodes[0]  # Unpacking an image takes longer than all else here.
        images.load(workload_images.file(kind), [node])
        named = {"apiVersion": "v1", "metadata": {"name": self.name}}
        container = {"name": "postgres", "image": workload_images.name(kind), "imagePullPolicy": "IfNotPresent",
                     "env": [{"name": "POSTGRES_PASSWORD", "value": "secret"}],
                     "volumeMounts": [{"name": "data", "mountPath": "/var/lib/postgresql"},
                                      {"name": "settings", "mountPath": "/etc/pgherd/conf.d"}]}
        volumes = [{"name": "data", "persistentVolumeClaim": {"claimName": self.name}},
                   {"name": "settings", "configMap": {"name": self.name}}]
        self.kube.apply(json.dumps({"apiVersion": "v1", "kind": "List", "items": [
            {**named, "kind": "ConfigMap", "data": {"own.yml": json.dumps({**SETTINGS, "steward": steward})}},
            {**named, "kind": "PersistentVolumeClaim",
             "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}},
            {**named, "kind": "Pod", "spec": {"containers": [container], "volumes": volumes, "restartPolicy": "Never",
                                              "securityContext": {"fsGroup": 999},
                                              "nodeSelector": {"kubernetes.io/hostname": node.name}}}]}), f"--namespace={self.namespace}")
        return self

    def stop(self):
        self.kubectl("delete", "pod", self.name, "--ignore-not-found")

    def log(self):
        return self.kubectl("logs", "--tail=60", self.name, check=False)

    def run(self, *words, **options):
        return self.kubectl("exec", "--stdin", self.name, "--", *words, **{"input": "", **options}).strip()

    def sql(self, statements, dsn="user=postgres", **options):
        return self.run("psql", "-XAtqw", "-v", "ON_ERROR_STOP=1", dsn, "-c", statements, **options)

    def wait_ready(self):
        wait_for("the primary behind the pooler", lambda: self.sql("select pg_is_in_recovery()", POOLER, check=False) == "f", 180,
                 hint=self.log)
        return self

    def last_words(self):
        wait_for("the container's end", lambda: self.kubectl("get", "pod", self.name, "--output=jsonpath={.status.phase}") == "Failed",
                 120, hint=self.log)
        return self.log()

    def major(self):
        return self.sql("select current_setting('server_version_num')::int / 10000")


@pytest.fixture(scope="module", params=programs.IMAGE_MAJORS)
def usual(request, kube, namespace):
    single = Single(kube, namespace, f"postgres-{request.param}")
    try:
        yield single.start(request.param).wait_ready()
    finally:
        single.stop()


@pytest.fixture
def single(request, kube, namespace):
    single = Single(kube, namespace, request.node.name.replace("_", "-")[:50].strip("-"))
    yield single
    single.stop()


def test_a_new_cluster_has_the_newest_version_of_the_image(usual):
    assert usual.name == f"postgres-{usual.major()}"
    assert usual.sql("set time zone 'US/Eastern'; select timestamptz '2030-01-01 12:00+00'") == "2030-01-01 07:00:00-05"


def test_every_extension_can_be_created(usual):
    usual.sql("create database everything")
    names = usual.sql("select name from pg_available_extensions").split()
    assert {"pgaudit", "vector", "pg_stat_statements", "pgcrypto", "uuid-ossp", "xml2"} <= set(names)
    usual.sql("".join(f'create extension if not exists "{name}" cascade;' for name in names), "user=postgres dbname=everything")
    assert usual.sql("select count(*) > 0 from pg_stat_statements", "user=postgres dbname=everything") == "t"


def test_pgvector_finds_the_nearest_by_an_index(usual):
    assert usual.sql("""create extension vector;
        create table points as select n, array[n, n % 7, 1]::vector(3) as place from generate_series(1, 500) n;
        create index on points using hnsw (place vector_l2_ops);
        set enable_seqscan = off;
        select n from points order by place <-> '[42.1,0,1]' limit 1""") == "42"


def test_pgaudit_notes_statements_and_their_objects(usual):
    usual.sql("create extension pgaudit; create role auditor")
    said = usual.run("sh", "-c", "psql -Xq -v ON_ERROR_STOP=1 2>&1", input="""
        set pgaudit.log_client = on; set pgaudit.log_level = notice; set pgaudit.log_relation = on; set pgaudit.role = auditor;
        set pgaudit.log = 'ddl,write,role';
        create table noted (open int, secret int);
        grant select (secret) on noted to auditor;
        insert into noted values (1, 2);
        select open from noted;
        select secret from noted;
        drop table noted;""")
    entries = [line.partition("AUDIT: ")[2].split(",") for line in said.splitlines() if "AUDIT: " in line]
    assert [(entry[0], entry[4], entry[6]) for entry in entries] == [
        ("SESSION", "CREATE TABLE", "public.noted"), ("SESSION", "GRANT", ""), ("SESSION", "INSERT", "public.noted"),
        ("OBJECT", "SELECT", "public.noted"), ("SESSION", "DROP TABLE", "public.noted")], said


def test_the_pooler_keeps_prepared_statements(usual):
    said = usual.run("pgbench", "--no-vacuum", "--protocol=prepared", "--client=40", "--transactions=10", "--file=-", POOLER,
                     input="select 1;")
    assert "processed: 400/400" in said


def test_the_exporter_reads_this_version(usual):
    address = usual.kubectl("get", "pod", usual.name, "--output=jsonpath={.status.podIP}")

    def scrape():
        with urllib.request.urlopen(f"http://{address}:9187/metrics", timeout=20) as answer:
            text = answer.read().decode()
        return "\npg_up 1\n" in text and text.splitlines()
    lines = wait_for("PostgreSQL's metrics", lambda: usual.kube.call(scrape), 120, hint=usual.log)
    assert "pg_exporter_last_scrape_error 0" in lines
    assert not [line for line in lines if line.startswith("pg_scrape_collector_success") and line.endswith(" 0")]


def test_a_backup_is_restored(usual):
    usual.sql("create table kept as select 1 as n")
    usual.run("pgherd", "ctl", "backup")
    usual.sql("select pg_create_restore_point('before_the_mistake')")
    usual.sql("drop table kept")
    usual.run("pgherd", "ctl", "restore", "--force", "--to", "before_the_mistake")
    assert usual.wait_ready().sql("select n from kept") == "1"


def test_the_bill_of_materials_names_the_server_that_runs(usual):
    version = usual.sql("show server_version").split()[0]
    components = json.loads(usual.run("cat", "/usr/share/pgherd/sbom.cdx.json"))["components"]
    assert [each for each in components if each["name"] in ("postgresql", f"postgresql-{usual.major()}")
            and each["version"].split("-")[0] == version]


def test_a_volume_of_the_image_of_debian_12_goes_on_working(single):
    single.start("former")
    wait_for("PostgreSQL", lambda: single.sql("select pg_is_in_recovery()", check=False) == "f", 180, hint=single.log)
    assert "bookworm" in single.run("cat", "/etc/os-release")
    single.sql("""create extension amcheck; create extension pgaudit;
        create table words (plain text primary key, icu text collate "de-x-icu" unique, long text compression lz4);
        insert into words select md5(n::text), 'ä' || md5(n::text), repeat('x', 9000) from generate_series(1, 1000) n""")
    single.sql("alter database postgres set timezone = 'US/Eastern'")
    for kind in ("usual", "17"):
        single.stop()
        assert single.start(kind).wait_ready().major() == "15"
        assert single.sql("select sum(length(long)) from words") == "9000000"
        single.sql("select bt_index_check(indexrelid, true) from pg_index where indrelid = 'words'::regclass")
        assert single.sql("select collversion = pg_collation_actual_version(oid) from pg_collation where collname = 'de-x-icu'") == "t"
        assert single.sql("show timezone") == "US/Eastern"


def test_data_of_a_version_that_the_image_lacks_is_left_alone(single):
    single.start("14").wait_ready().sql("create table kept as select 1 as n")
    single.stop()
    assert "--postgres 15 --from 14" in single.start("15").last_words()
    single.stop()
    assert single.start("14").wait_ready().sql("select n from kept") == "1"


def test_asking_for_a_version_that_the_image_lacks_makes_no_cluster(single):
    assert "`postgres: 18`, but this image has only PostgreSQL 15." in single.start("15", postgres=18).last_words()


def test_older_version_of_an_image_with_extensions_that_were_compiled_for_it(single):
    single.start("extended", postgres=16).wait_ready()
    assert single.sql("create extension greeting; select greeting()") == "hello from 16"
    assert single.sql("""create extension hypopg; create table t (n int);
        select count(*) from hypopg_create_index('create index on t (n)')""") == "1"


def test_newest_version_of_an_image_with_a_package_of_debian(single):
    single.start("extended").wait_ready()
    assert single.sql("create extension greeting; select greeting()") == "hello from 17"
    assert single.sql("create extension ip4r; select ip4r '10.0.0.0/8' >>= '10.1.2.3'") == "t"
