"""A replica site keeps up with what changes at the primary site."""
import contextlib
import pathlib
import shutil
import signal
import subprocess

import pytest

from herdtest import backed_up, processes, programs, sites
from herdtest.cluster import Cluster
from herdtest.local import pgherd
from herdtest.sites import wait_in_step
from herdtest.waiting import wait_for

ROWS = "select string_agg(n::text, ',' order by n) from t"
STREAMS_WITH_TLS = "select count(*) from pg_stat_replication join pg_stat_ssl using (pid) where ssl and state = 'streaming'"


def reconnect(paris, lyon, row):
    """lyon has to log in again, and to verify the certificate."""
    paris.sql("select pg_terminate_backend(pid, 5000) from pg_stat_replication", f"insert into t values ({row})")
    lyon.wait_reads("select max(n) from t", str(row))
    # Its agent may have looked between the two streams, and would refuse a switchover until it looks again.
    wait_for("the agent to see the stream", lambda: lyon.members()[lyon.leader()]["State"] == "streaming")


def change_replication_password(paris):
    verifier = "select rolpassword from pg_authid where rolname = 'replicator'"
    former = paris.sql(verifier)
    password = pathlib.Path(paris.directory, "replication.password").read_text().strip()
    for file in pathlib.Path(paris.directory).glob("*/agent.yml"):
        file.write_text(file.read_text().replace(password, "rotated"))
    paris.ctl("reload", "--force")
    wait_for("the new password", lambda: paris.sql(verifier) != former)


def is_refused(site, ca_file):
    try:
        site.psql(site.dsn(members=[site.leader()], more=f"sslmode=verify-ca sslrootcert={ca_file}"), "select 1")
    except ValueError as error:
        return "certificate verify failed" in str(error)
    return False


def test_after_a_new_key_the_old_link_is_refused_and_new_passwords_still_follow():
    with sites.local_pair(members=2) as (paris, lyon), contextlib.closing(Cluster(store="sqlite", names="a")) as third:
        paris.sql("create table t as select 1 as n")
        said = lyon.ctl("site", "rotate")
        key = paris.site()["key_fingerprint"]
        assert key in said and key in paris.ctl("site", "status")
        joined = subprocess.run(third.start().ctl("site", "join", f"{lyon.parent}/link", "--force"), capture_output=True, text=True,
                                timeout=60, check=False)
        assert joined.returncode == 1 and "did not confirm the link" in joined.stderr, joined

        change_replication_password(paris)
        reconnect(paris, lyon, 2)
        # Its spec still names the old link.
        lyon.stop()
        lyon.start(lyon.document)
        wait_in_step(paris, lyon)
        assert lyon.site()["key_fingerprint"] == key
        reconnect(paris, lyon, 3)


def test_rotated_passwords_and_a_new_ca_follow_and_outlast_a_switchover():
    with sites.local_pair(members=2, replica_name="other") as (paris, lyon):
        paris.sql("create table t as select 1 as n")
        change_replication_password(paris)
        reconnect(paris, lyon, 2)
        wait_for("a reader through the gateway", lambda: lyon.psql(lyon.dsn("standby_gateway_port"), ROWS) == "1,2")

        first = shutil.copy(f"{paris.directory}/tls/ca.crt", paris.parent)
        paris.configure(pgherd__tls__lifetime="15s", pgherd__tls__ca_lifetime="60s")
        wait_for("a certificate from another CA", lambda: is_refused(paris, first), 150)
        paris.configure(pgherd__tls__lifetime="30d", pgherd__tls__ca_lifetime="365d")
        reconnect(paris, lyon, 3)
        assert "sslmode=verify-ca" in lyon.psql(lyon.dsn(members=[lyon.leader()]), "show primary_conninfo").replace("'", "")

        wait_in_step(paris, lyon)
        lyon.ctl("site", "switchover", "--force")
        reconnect(lyon, paris, 4)
        wait_for("both streams", lambda: lyon.sql(STREAMS_WITH_TLS) == "2")


def test_a_site_is_reached_at_the_address_that_it_names():
    with sites.local_pair() as (paris, lyon):
        ports = paris.ports["member-1"]
        paris.configure(pgherd__site__address=f"localhost:{ports['port']}", pgherd__site__api_port=ports["rest_port"])
        lyon.wait_reads("select sender_host from pg_stat_wal_receiver where status = 'streaming'", "localhost")
        wait_in_step(paris, lyon)


def test_the_link_outlasts_a_restart_of_the_replica_sites_agent():
    with sites.local_pair() as (paris, lyon):
        loaded, receiver = lyon.sql("select pg_conf_load_time()"), lyon.sql("select pid from pg_stat_wal_receiver")
        processes.send(lyon.brain(lyon.leader()), signal.SIGKILL)
        wait_for("the new agent's reload", lambda: lyon.sql("select pg_conf_load_time()") != loaded)
        paris.sql("create table t as select 1 as n")
        lyon.wait_reads(ROWS, "1")
        assert lyon.sql("select pid from pg_stat_wal_receiver") == receiver


def test_a_switchover_warns_about_logical_slots():
    with sites.local_pair(parameters={"wal_level": "logical"}) as (paris, lyon):
        paris.sql("select pg_create_logical_replication_slot('orders', 'pgoutput')")
        loss = "a change of sites loses the logical replication slot orders"
        wait_for("the slot in both statuses", lambda: all(loss in site.ctl("site", "status") for site in (paris, lyon)))
        assert f"Warning: {loss}" in lyon.ctl("site", "switchover", "--force")
        wait_in_step(paris, lyon)
        assert loss not in lyon.ctl("site", "status")


def test_a_link_is_not_added_to_a_cluster_that_has_data():
    with contextlib.closing(sites.LocalSite()) as paris:
        paris.begin()
        paris.stop()
        spec = pathlib.Path(paris.parent, "replica.yml")
        spec.write_text("members: 1\nsite: {link_file: link}\n")
        refused = pgherd("up", "--detach", "--dir", paris.directory, str(spec), check=False)
        assert refused.returncode != 0 and "pgherd ctl site join" in refused.stderr


@pytest.mark.long
def test_a_site_that_follows_the_repository_alone_follows_a_restore():
    with sites.backed_up_pair({"source": "repository"}) as (paris, lyon):
        paris.sql("create table t as select 1 as n")
        moment = paris.now()
        paris.sql("insert into t values (2)", "select pg_switch_wal()")
        lyon.wait_reads(ROWS, "1,2")
        paris.ctl("restore", "--force", "--to", moment)
        paris.sql("insert into t values (3)", "select pg_switch_wal()")
        lyon.wait_reads(ROWS, "1,3", 300)


def test_a_former_primary_site_archives_the_wal_that_was_waiting_at_the_switchover():
    with backed_up.folder() as repository, sites.local_pair(members=1, backup=backed_up.into(repository)) as (paris, lyon):
        def kept():
            return list(pathlib.Path(paris.directory).glob("member-1/data.unarchived-*"))
        mode = repository.stat().st_mode
        repository.chmod(0)
        paris.sql("create table t as select 1 as n", "select pg_switch_wal()")
        paris.ctl("site", "switchover", "--force")
        wait_for("WAL that is kept", kept)
        repository.chmod(mode)
        wait_for("the kept WAL to be archived", lambda: not kept())
        wait_for("the end of the permit", lambda: not list(pathlib.Path(paris.directory).glob("member-1/**/may-archive")))
        wait_for("a status that is OK", lambda: paris.ctl("status") and lyon.ctl("status"))


def test_the_link_outlasts_a_failover_at_each_site():
    with sites.local_pair(members=2) as (paris, lyon):
        paris.sql("create table t as select 1 as n")
        for row, site in enumerate((paris, lyon), 2):
            wait_in_step(paris, lyon)
            former = site.leader()
            with site.without(former):
                wait_for("another leader", lambda site=site, former=former: site.leader() != former)
            site.wait_healthy()
            paris.sql(f"insert into t values ({row})")
            lyon.wait_reads("select max(n) from t", str(row))
        paris.wait_reads("select count(*) from pg_replication_slots where slot_name = 'pgherd_site'", "1")


def test_a_dead_replica_site_loses_its_slot_and_is_copied_again():
    with sites.local_pair(parameters={"max_slot_wal_keep_size": "32MB", "wal_keep_size": 0}) as (paris, lyon):
        lyon.stop()
        paris.sql("create table t as select 1 as n")
        first = paris.sql("select pg_walfile_name(pg_current_wal_lsn())")
        write = ("delete from t", "insert into t values (2)", "select pg_switch_wal()", "checkpoint")
        wait_for("the WAL to be removed", lambda: paris.sql(*write, f"select count(*) from pg_ls_waldir() where name = '{first}'") == "0")
        wait_for("a failed check", lambda: "lyon is unreachable" in paris.try_ctl("status").stdout)
        lyon.start()
        lyon.wait_reads(ROWS, "2", 120)
        wait_in_step(paris, lyon)


@pytest.mark.programs(postgres=programs.UPGRADABLE)
def test_a_major_upgrade_of_the_primary_site_is_followed_by_a_new_copy():
    new = programs.version("postgres", "newest")
    with contextlib.ExitStack() as stack, sites.local_pair(members=2) as (paris, lyon):
        paris.sql("create table t as select 1 as n")
        paris.patience = 600
        paris.ctl("upgrade", "--to", new, "--postgres-bin", programs.postgres_bin("newest"), "--force")
        paris.sql("insert into t values (2)")
        wait_for("a failed check", lambda: f"PostgreSQL {new} is not installed" in lyon.try_ctl("status").stdout)
        assert lyon.read(ROWS) == {"1"}
        stack.enter_context(programs.beside(new))
        lyon.wait_reads(ROWS, "1,2", 120)
        assert lyon.read("select current_setting('server_version_num')::int / 10000") == {new}
        wait_in_step(paris, lyon)
        lyon.ctl("site", "switchover", "--force")
        lyon.sql("insert into t values (3)")
        paris.wait_reads(ROWS, "1,2,3")
