"""Major upgrades of clusters that are laid out in other ways than that of `pgherd up`. The tests of each follow it in their order."""
import contextlib
import json
import os
import pathlib
import shutil
import signal
import subprocess
import tempfile

import pytest

from herdtest import libpq, paths, programs, upgrades
from herdtest.cluster import Cluster
from herdtest.gates import Gate, gated_programs
from herdtest.member import PASSWORDS
from herdtest.namespaces import sh
from herdtest.waiting import wait_for

pytestmark = pytest.mark.long

TIMING = {"ttl": 20, "loop_wait": 2, "retry_timeout": 5}
LOGICAL = {"use_pg_rewind": True, "use_slots": True, "parameters": {"wal_level": "logical"}}
CONTENT = "SET enable_seqscan = off; SELECT count(*), md5(string_agg(note, '' ORDER BY id)) FROM public.orders"


def orders(where=""):
    return f"CREATE TABLE public.orders (id serial PRIMARY KEY, note text) {where}; {MORE_ORDERS}"


MORE_ORDERS = "INSERT INTO public.orders (note) SELECT md5(random()::text) FROM generate_series(1, 2000)"


@contextlib.contextmanager
def edited(member):
    config = json.loads(pathlib.Path(member.config_file).read_text())
    yield config
    member.write_configuration(config)


def of_postgres(folder):
    os.mkdir(folder, 0o700)
    shutil.chown(folder, "postgres", "postgres")
    return folder


def on_leader(cluster):
    """Gives ctl's command line on the leader's machine, where it needs no credentials."""
    leader = cluster.wait_leader(deadline=120)
    return lambda *words: leader.host.command([paths.PGHERD, "ctl", "-c", leader.config_file, *words])


def ctl(cluster, *words):
    done = subprocess.run(on_leader(cluster)(*words), capture_output=True, text=True, timeout=300, check=False)
    assert done.returncode == 0, f"{done}\n{cluster.story()}"
    return done.stdout


def attempt(cluster, to, *words):
    with upgrades.Attempt(on_leader(cluster), to, programs.postgres_bin(to), *words) as running:
        succeeded, said = running.finish()
    print(said)
    return succeeded, said


def upgrade(cluster, to, members=None):
    """Gives the leader."""
    members = members or cluster.members
    succeeded, said = attempt(cluster, to)
    assert succeeded, f"{said}\n{cluster.story()}"
    leader = cluster.wait_healthy(180, members)
    assert [major(member) for member in members] == [to] * len(members)
    upgrades.wait_until_tidy([member.data_dir for member in members])
    return leader


def refusal(cluster, to):
    """What the rehearsal says. It has stopped nothing."""
    before = [member.postmaster for member in cluster.members]
    succeeded, said = attempt(cluster, to)
    assert not succeeded, said
    assert [member.postmaster for member in cluster.members] == before
    return said


def major(member):
    return int(member.sql("SHOW server_version_num")) // 10000


def replicates(source, *copies):
    source.sql(MORE_ORDERS, timeout=120)
    content = source.sql(CONTENT)
    for copy in copies:
        wait_for(f"the orders on {copy.name}", lambda copy=copy: copy.sql(CONTENT) == content, 180)


# --- three asynchronous members of 14, with a tablespace, WAL on a volume, a space in data_dir, and REST without credentials ---------
@pytest.fixture(scope="module")
def spread():
    with contextlib.closing(Cluster(dcs=TIMING)) as cluster:
        space = of_postgres(os.path.join(cluster.directory, "volume"))
        for member in cluster.members:
            member.data_dir = os.path.join(member.disk, "our data")
            member.wal = of_postgres(os.path.join(member.directory, "wal"))
            member.space = of_postgres(os.path.join(of_postgres(os.path.join(member.directory, "volume")), "space"))
            # Each machine has a volume of its own at the same path, and does not see the disks of the others.
            mounts = [f"mount --bind {member.directory}/volume {space}",
                      *(f"mount -t tmpfs none {other.disk}" for other in cluster.members if other is not member)]
            member.agent = ["unshare", "--mount", "sh", "-c", " && ".join([*mounts, 'exec "$@"']), "sh", *member.agent]
            with edited(member) as config:
                del config["restapi"]["authentication"]
                config["bootstrap"]["initdb"].append({"waldir": member.wal})
                config["postgresql"] |= {"data_dir": member.data_dir, "bin_dir": programs.postgres_bin(14),
                                         "basebackup": {"waldir": member.wal}}
        leader = cluster.start(300).wait_healthy()
        # pg_basebackup wants that directory empty, so a later copy has its WAL in the data directory.
        for member in cluster.members:
            with edited(member) as config:
                del config["postgresql"]["basebackup"]
            member.process.send_signal(signal.SIGHUP)
        leader.sql(f"CREATE TABLESPACE space LOCATION '{space}/space'")
        leader.sql(orders("TABLESPACE space"))
        leader.sql("CREATE DATABASE archive TABLESPACE space", timeout=120)
        leader.sql(orders(), "archive")
        yield cluster


def assert_in_place(member, version):
    """The tablespace and the volume for WAL have the files of this version, and of no other."""
    assert [name.split("_")[1] for name in os.listdir(member.space)] == [str(version)]
    wal = pathlib.Path(member.data_dir, "pg_wal").resolve()
    assert wal.is_relative_to(member.wal)
    assert {path.parent for path in pathlib.Path(member.wal).rglob("0" * 7 + "?" * 17) if path.is_file()} == {wal}
    assert member.sql("SELECT count(*) FROM orders", "archive") == "2000"


def test_a_stranger_gets_no_catalogs_and_begins_no_upgrade(spread):
    leader = spread.wait_healthy()
    assert attempt(spread, 16, "--check")[0]

    def post(path, body):
        done = subprocess.run(spread.client.command(["curl", "-s", "-w", "%{http_code}", "-o", os.devnull, "--json", json.dumps(body),
                                                     f"http://{leader.host.address}:{leader.rest_port}{path}"]),
                              capture_output=True, text=True, check=True)
        return int(done.stdout)
    assert post("/upgrade", {"to": 16}) == 403
    for secret in ({}, {"secret": ""}, {"secret": "0" * 32}):
        assert post("/upgrade/piece", {"piece": 0, **secret}) == 403
    for path in ("/upgrade", "/cluster", "/patroni", "/history", "/config"):
        assert '"secret"' not in leader.request("GET", path)[1]


def test_a_directory_of_the_new_version_in_a_tablespace_is_left_alone(spread):
    foreign = of_postgres(os.path.join(spread.standbys()[0].space, "PG_16_202307071"))
    said = refusal(spread, 16)
    upgrades.wait_until_tidy([member.data_dir for member in spread.members])
    os.rmdir(foreign)
    assert "PG_16_202307071 already exists" in said


def test_tablespaces_and_wal_stay_on_their_volumes(spread):
    writer = spread.writes(interval="50ms", duration="1h")
    content = spread.wait_healthy().sql(CONTENT)
    leader = upgrade(spread, 16)
    writer.wait_for_a_write()
    assert writer.finish()["lost"] == 0
    assert leader.sql(CONTENT) == content
    replicates(leader, *spread.standbys())
    for member in spread.members:
        assert_in_place(member, 16)


def test_a_member_that_misses_a_second_upgrade_is_copied_anew(spread):
    away, present = spread.standbys()
    away.stop()
    wait_for(f"{away.name} to be gone", lambda: len(json.loads(ctl(spread, "list", "--format", "json"))) == 2)
    upgrade(spread, 18, [spread.wait_leader(), present])
    away.start()
    leader = spread.wait_healthy(300)
    replicates(leader, away, present)
    assert major(away) == 18
    for member in (leader, present):
        assert_in_place(member, 18)


def test_an_upgraded_member_leads_and_another_is_reinitialized(spread):
    former = spread.wait_healthy()
    ctl(spread, "switchover", "--force")
    spread.wait_leader(other_than=former, deadline=120)
    spread.wait_healthy(180)
    subprocess.run(former.host.command([paths.PGHERD, "ctl", "-c", former.config_file, "reinit", former.name, "--force", "--wait"]),
                   timeout=300, check=True)
    replicates(spread.wait_healthy(180), former)
    assert major(former) == 18


# --- a single member of 15 in Debian's layout, with TLS, and with a password for every login -----------------------------------------
@pytest.fixture(scope="module")
def debian():
    with pytest.MonkeyPatch.context() as patch, programs.using(postgres=programs.UPGRADABLE), \
            contextlib.closing(Cluster(dcs={**TIMING, "postgresql": LOGICAL}, names=("a",), store="sqlite")) as cluster, \
            contextlib.ExitStack() as mounts:
        member = cluster["a"]
        patch.setenv("PG_CLUSTER_CONF_ROOT", f"{member.directory}/etc")
        patch.setenv("PGPASSWORD", PASSWORDS["postgres"])
        member.wal = of_postgres(os.path.join(member.directory, "wal"))
        sh("mount", "-t", "tmpfs", "-o", "size=512M", "none", member.wal)
        mounts.callback(sh, "umount", "--lazy", member.wal)
        subprocess.run(["pg_createcluster", "15", "shop", "-d", member.data_dir, "-s", member.directory, "-l", f"{member.directory}/log",
                        "-o", "ssl=off", "--", "--no-sync", f"--waldir={member.wal}/pg_wal"], check=True, capture_output=True)
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=a",
                        "-keyout", "server.key", "-out", "server.crt"],
                       cwd=member.data_dir, user="postgres", check=True, capture_output=True)
        member.etc = pathlib.Path(member.directory, "etc", "15", "shop")
        (member.etc / "conf.d" / "tuning.conf").write_text("work_mem = 77MB\n")
        with edited(member) as config:
            config["postgresql"] |= {"config_dir": str(member.etc),
                                     "pg_hba": ["local all all scram-sha-256", "hostssl all all all scram-sha-256"]}
            config["postgresql"]["parameters"] |= {"ssl": "on", "ssl_ecdh_curve": "secp384r1"}
        cluster.start(180)
        member.sql(orders())
        yield cluster


def test_logical_replication_of_15_is_refused(debian):
    member = debian["a"]
    member.sql("SELECT pg_create_logical_replication_slot('audit', 'pgoutput')")
    member.sql("CREATE SUBSCRIPTION prices CONNECTION 'host=/nowhere' PUBLICATION prices WITH (connect = false, slot_name = NONE)")
    said = refusal(debian, 18)
    member.sql("SELECT pg_drop_replication_slot('audit'); DROP SUBSCRIPTION prices")
    assert 'Logical slot "audit" would be lost' in said
    assert 'Subscription "prices" would lose its replication state' in said


@pytest.mark.parametrize("parameter", ["shared_preload_libraries", "session_preload_libraries"])
def test_a_library_that_the_new_version_lacks_is_refused(debian, parameter):
    file = debian["a"].etc / "conf.d" / "libraries.conf"
    file.write_text(f"{parameter} = 'old_snapshot'\n")
    try:
        said = refusal(debian, 18)
    finally:
        file.unlink()
    assert "old_snapshot" in said
    assert "Install it" in said


def test_a_parameter_that_is_gone_is_named_with_its_file(debian):
    file = debian["a"].etc / "conf.d" / "testing.conf"
    file.write_text("\nforce_parallel_mode = off\n")
    said = refusal(debian, 18)
    file.unlink()
    assert "rejects parameter force_parallel_mode" in said
    assert f"{file}:2" in said


def test_an_object_that_the_new_version_refuses_is_named_with_its_database(debian):
    member = debian["a"]
    member.sql("CREATE DATABASE monitoring", timeout=120)
    member.sql("CREATE SCHEMA reports; CREATE VIEW reports.pauses AS SELECT checkpoints_timed FROM pg_stat_bgwriter", "monitoring")
    said = refusal(debian, 18)
    member.sql("DROP DATABASE monitoring", timeout=120)
    assert 'view reports.pauses in database "monitoring"' in said
    assert "checkpoints_timed" in said


def test_what_pg_upgrade_finds_is_told_with_its_objects(debian):
    member = debian["a"]
    member.sql("CREATE TABLE grants (item aclitem)")
    said = refusal(debian, 18)
    member.sql("DROP TABLE grants")
    assert "public.grants.item" in said
    assert "  " not in said


def test_a_table_that_stays_locked_is_named(debian):
    with libpq.Connection(debian.dsn()) as session:
        session.value("BEGIN; LOCK orders; SELECT 1")
        assert 'LOCK TABLE "public"."orders"' in refusal(debian, 18)


@contextlib.contextmanager
def nearly_full(volume):
    """It has room for half a WAL file."""
    with tempfile.TemporaryFile(dir=volume) as filler:
        os.posix_fallocate(filler.fileno(), 0, shutil.disk_usage(volume).free - (8 << 20))
        yield


def test_a_volume_for_wal_without_room_is_refused(debian):
    with nearly_full(debian["a"].wal):
        assert "pg_wal has 8 MB free, but the upgrade needs 64 MB" in refusal(debian, 18)


def test_a_volume_for_wal_that_fills_up_ends_the_upgrade_and_gets_its_room_back(debian):
    member = debian["a"]
    gated = gated_programs(programs.postgres_bin(18), os.path.join(debian.directory, "bin"))
    with Gate(member.data_dir, "linked") as gate, upgrades.Attempt(on_leader(debian), 18, gated) as running:
        gate.wait()
        with nearly_full(member.wal):
            gate.open()
            succeeded, said = running.finish()
    assert not succeeded
    assert "No space left on device" in said
    assert major(debian.wait_healthy(180)) == 15
    upgrades.wait_until_tidy([member.data_dir])
    assert "pgherd-18" not in os.listdir(os.path.join(member.wal, "pg_wal"))


def test_the_programs_of_a_failed_attempt_are_not_the_default_of_the_next(debian):
    with Gate(debian["a"].data_dir, "rehearsing") as gate:
        gate.open()
        done = subprocess.run(on_leader(debian)("upgrade", "--to", "18", "--check"), capture_output=True, text=True, check=False)
        assert not gate.path.read_text()
    assert done.returncode == 0 or "--postgres-bin" in done.stderr


def test_the_rehearsal_warns_against_purging_the_old_package(debian):
    assert "purging the package postgresql-15" in attempt(debian, 18, "--check")[1]


HOSTILE = {"default_transaction_read_only": "on", "statement_timeout": "1", "lock_timeout": "1", "idle_session_timeout": "1",
           "role": "mallory", "search_path": "public, pg_catalog", "client_encoding": "SJIS", "standard_conforming_strings": "off",
           "exit_on_error": "on", "local_preload_libraries": "absent", "DateStyle": "German", "client_min_messages": "debug5",
           "default_transaction_isolation": "serializable", "row_security": "on", "gin_fuzzy_search_limit": "1"}


def test_the_settings_of_an_owner_neither_stop_the_upgrade_nor_get_lost(debian):
    member, name = debian["a"], '"it\'s $(odd) ""ü"""'
    member.sql("CREATE ROLE mallory")
    member.sql(f"CREATE DATABASE {name} OWNER mallory", timeout=120)
    # A superuser who calls this by mistake fails.
    member.sql(f"SET ROLE mallory; {orders()}; CREATE FUNCTION public.current_setting(text) RETURNS text RETURN (1 / 0)::text",
               "it's $(odd) \"ü\"")
    member.sql("SET ROLE mallory; " + "".join(f"ALTER DATABASE {name} SET {key} = '{value}'; " for key, value in HOSTILE.items()))
    settings = "SELECT array_agg(each ORDER BY each) FROM pg_db_role_setting, unnest(setconfig) each"
    before = member.sql(settings), member.sql(CONTENT)
    upgrade(debian, 18)
    assert (member.sql(settings), member.sql(CONTENT)) == before


def test_debians_files_and_tls_go_on(debian):
    member = debian["a"]
    question = "SELECT current_setting('config_file'), current_setting('work_mem'), current_setting('ssl_groups')"
    answer = subprocess.run(["psql", "-XAt", "-c", question, f"{debian.dsn()} sslmode=verify-ca sslrootcert={member.data_dir}/server.crt"],
                            capture_output=True, text=True, check=True).stdout
    assert answer.strip() == f"{member.etc}/postgresql.conf|77MB|secp384r1"
    member.stop()
    member.start()
    assert major(debian.wait_healthy(180)) == 18


# --- a publisher and a subscriber of 17 -----------------------------------------------------------------------------------------------
def cluster_of_17(names, **dcs):
    cluster = Cluster(dcs={**TIMING, "postgresql": LOGICAL, **dcs}, names=names, store="sqlite")
    for member in cluster.members:
        with edited(member) as config:
            config["postgresql"]["bin_dir"] = programs.postgres_bin(17)
    return contextlib.closing(cluster)


def test_a_logical_slot_and_its_subscriber_are_carried_over():
    with cluster_of_17(("a", "b"), synchronous_mode=True) as publisher, cluster_of_17(("s",)) as subscriber:
        source, target = publisher.start(180).wait_healthy(), subscriber.start(180).wait_healthy()
        source.sql(f"{orders()}; CREATE PUBLICATION orders FOR TABLE orders", timeout=120)
        ctl(publisher, "edit-config", "--force", "-s", "slots.orders={type: logical, database: postgres, plugin: pgoutput}")
        has_slot = "SELECT 1 FROM pg_replication_slots WHERE slot_name = 'orders'"
        for member in publisher.members:
            wait_for(f"the slot on {member.name}", lambda member=member: member.sql(has_slot), 180)
        publisher.wait_healthy(180)
        assert "no consumer is connected" in refusal(publisher, 18)
        target.sql("CREATE TABLE orders (id int PRIMARY KEY, note text)")
        target.sql(f"CREATE SUBSCRIPTION orders CONNECTION '{publisher.dsn()} target_session_attrs=read-write' PUBLICATION orders"
                   " WITH (create_slot = false)", timeout=120)
        replicates(source, target)
        wait_for("the end of the first copy", lambda: target.sql("SELECT srsubstate FROM pg_subscription_rel") == "r")
        writer = publisher.writes(interval="50ms", duration="1h")

        replicates(upgrade(publisher, 18), target)
        upgrade(subscriber, 18)
        replicates(source, target)

        assert writer.finish()["lost"] == 0
        wait_for("a good status", lambda: subprocess.run(on_leader(publisher)("status"), check=False).returncode == 0, 180, every=2)
        ctl(publisher, "switchover", "--force")
        replicates(publisher.wait_leader(other_than=source, deadline=120), target)


# --- two members with `wal_dir` ---------------------------------------------------------------------------------------------------
def test_the_wal_stays_in_the_directory_that_pgherd_keeps_it_in():
    with contextlib.closing(Cluster(dcs=TIMING, names=("a", "b"))) as cluster:
        for member in cluster.members:
            with edited(member) as config:
                config["postgresql"]["wal_dir"] = os.path.join(member.directory, "wal")
        cluster.start(300).wait_healthy().sql(orders())
        replicates(upgrade(cluster, 16), *cluster.standbys())
        for member in cluster.members:
            assert list(pathlib.Path(member.directory, "wal", member.name).iterdir()) == [pathlib.Path(member.data_dir, "pg_wal").resolve()]
