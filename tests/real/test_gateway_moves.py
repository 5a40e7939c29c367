"""A moved session is the same as before, or is ended; and none is ended without need."""
import contextlib
import signal
import subprocess
import time

import pytest

from herdtest import paths, processes, wire
from herdtest.gateways import PASSWORD, cluster
from herdtest.waiting import meanwhile, wait_for

CONNECTIONS = 60


@pytest.fixture(scope="module")
def herd():
    with cluster(members=3, parameters={"max_connections": CONNECTIONS}) as herd:
        herd.sql("create role web", "create role tenant", "grant web, tenant to app")
        yield herd


@pytest.fixture
def sessions(herd):
    """In a new database."""
    herd.sql("drop database if exists own with (force)", "create database own owner app")
    created = f"select 1 from pg_database where oid = {herd.sql('select max(oid) from pg_database')}"
    for member in herd.ports:
        wait_for("the database", lambda member=member: herd.psql(f"{herd.dsn()} host=127.0.0.1 port={herd.port(member, 'port')}", created))
    with contextlib.ExitStack() as stack:
        yield lambda *first, **options: begin(stack.enter_context(herd.session(database="own", **options)), first)


def begin(client, requests):
    for sql in requests:
        client.run(sql)
    return client


def ending(client, sql="select 1"):
    with pytest.raises(wire.ServerError, match="57P01") as error:
        client.run(sql)
    return str(error.value)


def new_role(herd, name, *commands):
    herd.sql(f"create role {name} login password '{PASSWORD}'", *commands, database="own")
    return {"user": name}


def test_a_switchover_ends_the_sessions_that_use_unlogged_tables_and_a_restart_does_not(herd, sessions):
    herd.sql("""set role app; create unlogged table staging (id int); create table orders (id int); create table plain (id int);
        create view shown as table staging; create function fill() returns void language sql as 'insert into staging values (1)';
        create function note() returns trigger language plpgsql as 'begin perform fill(); return new; end';
        create trigger noted before insert on orders for each row execute function note();
        create function computed() returns void language plpgsql as $$ begin execute 'table sta' || 'ging'; end $$;
        create table parts (id int) partition by list (id); create unlogged table part partition of parts default""", database="own")
    uses = ['insert into public."staging" values (1)', "table shown", "select fill()", "insert into orders values (1)", "select computed()",
            "do $$ begin execute 'table sta' || 'ging'; end $$", "insert into parts values (1)"]
    users, other = [sessions(sql) for sql in uses], sessions("insert into plain values (1)")
    herd.ctl("restart", "--force", herd.scope, herd.wait_for_voters())
    assert [user.value("select count(*) from plain") for user in users] == ["1"] * len(uses)

    wait_for("the check", lambda: herd.duty("durability").get("unlogged"), 60)
    herd.wait_for_voters()
    assert "empties the unlogged tables in these databases: own" in herd.try_ctl("switchover", "--force").stderr
    for sql, user in zip(uses, users, strict=True):
        assert "may have used an unlogged table" in ending(user), sql
    assert other.value("select count(*) from plain") == "1"
    assert "emptied the unlogged tables" in ending(other, "delete from plain; insert into plain table shown")
    assert sessions().value("select count(*) from plain") == "1"


def test_a_session_keeps_each_parameter_or_is_ended(herd, sessions):
    loader = sessions(**new_role(herd, "loader", "alter role loader set session_replication_role = replica"))
    audited = sessions(**new_role(herd, "audited", "alter role audited set work_mem = '9MB'",
                                  "alter role audited set statement_timeout = '9s'"))
    scoped, unscoped = (sessions(**new_role(herd, *words)) for words in (["scoped", "alter role scoped set my.tenant = 1"], ["unscoped"]))
    herd.sql("alter role loader reset all", "alter role audited reset all", "alter role audited set log_statement = 'all'",
             "alter role scoped set my.tenant = 2", "alter role unscoped set my.tenant = 2",
             "alter system set timezone = 'Asia/Tokyo'", "select pg_reload_conf()")
    wait_for("the reload", lambda: audited.value("show timezone") == "Asia/Tokyo")
    former = herd.leader()
    herd.switchover()
    assert '"session_replication_role" would have another value' in ending(loader)
    assert '"my.tenant" would have another value' in ending(unscoped)
    assert [audited.value(f"show {name}") for name in ("work_mem", "statement_timeout", "timezone")] == ["9MB", "9s", "Asia/Tokyo"]
    assert scoped.value("select current_setting('my' || '.tenant')") == "1"
    wait_for("the former leader", lambda: herd.psql(f"{herd.dsn()} host=127.0.0.1 port={herd.port(former, 'port')}",
                                                    "alter system reset timezone") == "")


def test_state_that_only_a_block_or_a_function_shows_ends_the_session(herd, sessions):
    admin = new_role(herd, "admin", "alter role admin superuser")
    loaded = sessions("do $$ begin load 'auto_explain'; end $$", **admin)
    with_slot = sessions("select pg_create_physical_replication_slot('own', false, true)", **admin)
    herd.switchover()
    assert "could not be read back" in ending(loaded)
    assert "temporary object" in ending(with_slot)


def test_statements_of_another_search_path_or_role_move(herd, sessions):
    client = sessions("create schema acme; create table acme.t as select 'acme' v")
    herd.sql("create schema hidden authorization tenant", "set role tenant; create table hidden.u as select 'hidden' v",
             "revoke tenant from app", "alter role app noinherit", "grant tenant to app", database="own")
    for name, scope, table in (("by_path", "search_path = acme", "t"), ("by_role", "role tenant", "hidden.u")):
        client.run(f"begin; set local {scope}")
        client.run(f"prepare sql_{name} as table {table}")
        client.rows(wire.parse(name, f"table {table}"), wire.SYNC)
        client.run("commit")
    herd.switchover()
    herd.sql("alter role app inherit")
    client.run("set search_path = acme")
    assert client.rows(wire.execute("by_path"), wire.SYNC) == client.run("execute sql_by_path") == [("acme",)]
    client.run("set role tenant")
    assert client.rows(wire.execute("by_role"), wire.SYNC) == client.run("execute sql_by_role") == [("hidden",)]


def test_a_session_moves_in_a_hardened_database_and_in_another_encoding(herd, sessions):
    sessions("create function enter() returns void language plpgsql as $$ begin set ctx.tenant = 7; /* → */ end $$")
    herd.sql("revoke select on pg_proc from public", "revoke execute on function set_config from public", database="own")
    client = sessions("select enter()", "set search_path = \"Odd one\", public", "set app.note = 'it''s $v$'", "set role web",
                      "set statement_timeout = '1min'", client_encoding="WIN1252")
    herd.switchover()
    expected = {"ctx.tenant": "7", "search_path": '"Odd one", public', "app.note": "it's $v$", "role": "web", "statement_timeout": "1min"}
    assert {name: client.value(f"show {name}") for name in expected} == expected


def test_idle_sessions_move_however_short_the_drain(herd, sessions):
    def thaw(_):
        """As on an overloaded server, they take two seconds in all."""
        wait_for("the gateway's first query", unread, every=0.02)
        for pid in backends:
            time.sleep(0.1)
            processes.send(pid, signal.SIGCONT)

    def unread():
        sockets = subprocess.check_output(["ss", "-Htn", " or ".join(f"dport = :{port}" for port in ports)], text=True)
        return any(line.split()[1] != "0" for line in sockets.splitlines())

    clients = [sessions() for _ in range(20)]
    ports = [client.value("select inet_client_port()") for client in clients]
    herd.configure(pgherd__gateway__drain="100ms")
    backends = [int(client.value("select pg_backend_pid()")) for client in clients]
    for pid in backends:
        processes.send(pid, signal.SIGSTOP)
    with meanwhile(thaw):
        herd.switchover()
    herd.configure(pgherd__gateway__drain="3s")
    assert [client.value("select 1") for client in clients] == ["1"] * len(clients)


def ports_of(readers):
    return sorted(reader.value("select inet_server_port()") for reader in readers)


def standby_ports(herd):
    return [str(herd.port(member, "port")) for member in sorted(set(herd.ports) - {herd.wait_for_voters()})]


def spread_readers(herd, sessions, each):
    readers = [sessions(kind="standby_gateway_port") for _ in range(2 * each)]
    wait_for("an even spread", lambda: ports_of(readers) == sorted(standby_ports(herd) * each))
    return readers


def test_writers_wait_for_readers_to_make_room_and_readers_spread_out_again(herd, sessions):
    readers = spread_readers(herd, sessions, 25)
    writers = [sessions() for _ in range(40)]
    herd.switchover()
    assert [writer.value("select pg_is_in_recovery()") for writer in writers] == ["f"] * len(writers)
    wait_for("an even spread", lambda: ports_of(readers) == sorted(standby_ports(herd) * 25))


def test_a_reader_that_could_not_move_at_first_is_tried_again(herd, sessions):
    readers = spread_readers(herd, sessions, 1)
    for reader in readers:
        reader.run("select pg_advisory_lock_shared(1)")
    herd.wait_for_voters()
    promoted = next(member for member in herd.ports if str(herd.port(member, "port")) == ports_of(readers)[0])
    herd.ctl("switchover", "--force", "--candidate", promoted)
    expected = standby_ports(herd)
    for reader in readers:
        reader.run("select pg_advisory_unlock_all()")
    wait_for("both on standbys", lambda: ports_of(readers) == expected)


def test_a_parallel_dump_reads_from_one_standby(herd, sessions, tmp_path):
    sessions("create table a as select 1", "create table b as select 2")
    spread_readers(herd, sessions, 1)
    subprocess.run([f"{paths.postgres_bin()}/pg_dump", "-j2", "-Fd", "-f", tmp_path / "dump",
                    herd.app_dsn(kind="standby_gateway_port", more="dbname=own")], check=True)
