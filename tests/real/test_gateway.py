"""Sessions through the gateway: what moves with them, what ends them, and the parts of the protocol that proxies get wrong."""
import concurrent.futures
import contextlib
import pathlib
import signal
import socket
import struct
import subprocess
import time

import pytest

from herdtest import paths, processes, wire
from herdtest.gateways import cluster
from herdtest.local import kill
from herdtest.waiting import meanwhile, wait_for

SCHEMA = """
create table log (id serial, note text);
create schema tenant;
create function enter() returns text language sql as $$ select set_config('hidden.tenant', '7', false) $$;
create function remember(k text) returns void language plpgsql as $$ begin execute format('SET ctx.%s = 1', k); end $$;
create function outer_call() returns void language sql as $$ select remember('x') $$"""


@pytest.fixture(scope="module")
def herd():
    with cluster(members=2, gateway={"drain": "1s", "linger": "0s", "threads": 2}) as herd:
        herd.sql("create role web", "grant web to app")
        with herd.session() as client:
            client.run(SCHEMA)
        yield herd


@pytest.fixture
def sessions(herd):
    with contextlib.ExitStack() as stack:
        yield lambda *member, **options: stack.enter_context(herd.session(*member, **options))


@pytest.fixture
def default_drain(herd):
    herd.configure(pgherd__gateway__drain="3s")
    yield
    herd.configure(pgherd__gateway__drain="1s")


def ending(client, sql="select 1"):
    with pytest.raises(wire.ServerError) as error:
        client.run(sql)
    assert error.value.fatal, error.value
    return str(error.value)


def patient_switchover(herd):
    herd.configure(pgherd__gateway__drain="20s")
    herd.switchover()
    herd.configure(pgherd__gateway__drain="1s")


def wait_until_running(herd, text):
    wait_for(text, lambda: herd.sql(f"select 1 from pg_stat_activity where state = 'active' and starts_with(query, '{text}')"))


@pytest.mark.journey
def test_a_session_keeps_its_state_through_a_switchover_and_a_restart(herd, sessions):
    client, other = sessions(options="-c work_mem=9MB"), sessions("member-2")
    client.run("set search_path = tenant, public; set app.user_id = 5; select enter(); listen jobs; set timezone = 'Asia/Tokyo'")
    client.run("set session characteristics as transaction isolation level serializable")
    client.run("prepare by_sql(int) as select $1 + 1")
    client.run("set role web")
    client.rows(wire.parse("named", "select $1::int * 2"), wire.parse("", "select 'unnamed'"), wire.SYNC)
    herd.switchover()
    herd.ctl("restart", "--force", herd.scope, herd.leader())

    assert client.rows(wire.execute(""), wire.execute("named", "4"), wire.SYNC) == [("unnamed",), ("8",)]
    assert client.value("execute by_sql(1)") == "2"
    expected = {"work_mem": "9MB", "search_path": "tenant, public", "app.user_id": "5", "hidden.tenant": "7", "timezone": "Asia/Tokyo",
                "transaction_isolation": "serializable", "role": "web", "in_hot_standby": "off"}
    assert {name: client.value(f"show {name}") for name in expected} == expected
    other.run("notify jobs, 'other'")
    client.run("notify jobs, 'own'")
    assert client.notifications == [("jobs", "other", False), ("jobs", "own", True)]
    wait_for("the explanation", lambda: "2 sessions moved" in herd.ctl("why"))


def test_a_session_whose_state_cannot_move_is_ended_and_told_why(herd, sessions):
    causes = {"select pg_advisory_lock(1)": "advisory lock", "create temp table t ()": "temporary object",
              "declare c cursor with hold for select 1": "cursor WITH HOLD", "begin": "transaction open",
              "select set_config('app.' || 'x', '1', false)": "computed name", "select outer_call()": '"outer_call"',
              "select setseed(0.5)": "could not be read back",
              "insert into log (note) values ('once'); prepare p as select 1": 'prepared statement "p"'}
    clients = {sql: sessions() for sql in causes}
    for sql, client in clients.items():
        client.run(sql)
    released, counting = sessions(), sessions()
    released.run("select pg_advisory_lock(2); create temp table t (); drop table t; select pg_advisory_unlock(2)")
    counting.run("select nextval('log_id_seq')")
    herd.switchover()

    for sql, cause in causes.items():
        told = ending(clients[sql])
        assert told.startswith("57P01") and cause in told, sql
    assert released.value("select count(*) from log where note = 'once'") == "1"
    assert counting.value("select 1") == "1"
    assert ending(counting, "select lastval()").startswith("57P01")
    wait_for("the explanation", lambda: "1 held an advisory lock" in herd.ctl("why"))


def test_a_session_that_is_always_about_to_release_its_state_moves_when_it_has(herd, sessions):
    def work(client, ended):
        while not ended.is_set():
            for sql in ("declare c cursor with hold for select 1", "fetch c", "close c",
                        "insert into log default values", "select lastval()"):
                time.sleep(0.02)
                client.run(sql)

    client = sessions()
    with meanwhile(lambda ended: work(client, ended)):
        for _ in range(3):
            herd.switchover()


def test_short_connections_read_the_id_of_their_first_insert_during_a_switchover(herd, default_drain):
    def request():
        with herd.session() as client:
            client.run("insert into log default values")
            time.sleep(0.02)
            client.run("select lastval()")

    def work(ended):
        while not ended.is_set():
            request()

    request()
    with meanwhile(work):
        for _ in range(4):
            herd.switchover()


def test_a_writer_does_not_use_up_the_drain_because_another_session_reads_its_ids(herd, sessions, default_drain):
    def work(ended):
        while not ended.is_set():
            writer.run("insert into log (note) select pg_sleep(0.5)::text")

    writer = sessions()
    sessions().run("insert into log default values; select lastval()")
    with meanwhile(work):
        herd.switchover()


def test_concurrent_logins_of_different_users_each_get_their_own_answer(herd):
    herd.sql("create role crowd login password 'other'", "grant connect on database app to crowd")

    def log_in(number):
        with herd.session(**({"user": "crowd", "password": "other"} if number % 2 else {})) as client:
            return client.value("select current_user")
    with concurrent.futures.ThreadPoolExecutor(20) as threads:
        assert list(threads.map(log_in, range(40))) == ["app", "crowd"] * 20


def test_a_statement_that_has_become_invalid_never_returns_other_columns(herd, sessions):
    client = sessions()
    client.run("create table changing as select 1 a")
    client.rows(wire.parse("all", "select * from changing"), wire.SYNC)
    client.run("alter table changing alter a type text")
    herd.switchover()
    assert client.value("select 1") == "1"
    with pytest.raises(wire.ServerError, match="57P01"):
        client.rows(wire.execute("all"), wire.SYNC)


def test_a_parameter_that_was_reset_before_its_library_is_loaded_stays_unset(herd, sessions):
    client = sessions(options="-c app.given=1")
    client.run("reset plpgsql.print_strict_params; reset app.unset; set app.given = ''")
    herd.switchover()
    client.send(wire.query("do $$ begin end $$"))
    assert "N" not in [kind for kind, _ in client.answers()]
    assert client.value("select current_setting('app.unset') || current_setting('app.given')") == ""


def test_a_parameter_moves_if_its_function_was_created_after_other_sessions_had_left(herd, sessions):
    idle = ", ".join(sessions().value("select pg_backend_pid()") for _ in range(2))  # one for each of the gateway's threads
    read_back = f"select count(*) from pg_stat_activity where pid in ({idle}) and state = 'idle' and query <> 'select pg_backend_pid()'"
    late = sessions()
    late.run("begin")
    with concurrent.futures.ThreadPoolExecutor() as threads:
        switchover = threads.submit(patient_switchover, herd)
        wait_for("the idle sessions to be read back", lambda: herd.sql(read_back) == "2")
        herd.sql("set role app; create function recent() returns text return set_config('recent.tenant', '8', false)", database="app")
        late.run("select recent(); commit")
        switchover.result()
    assert late.value("show recent.tenant") == "8"


def test_a_session_moves_if_reading_the_stored_code_outlasts_its_statement_timeout(herd, sessions):
    client = sessions()
    client.run("create view slow as select set_config('slow.tenant', '9', false); set statement_timeout = '2s'")
    overdue = "select 1 from pg_stat_activity where wait_event_type = 'Lock' and query_start < now() - interval '2.5s'"
    with concurrent.futures.ThreadPoolExecutor() as threads, herd.session(herd.leader(), "port") as direct:
        direct.run("begin; drop view slow")
        switchover = threads.submit(patient_switchover, herd)
        wait_for("the gateway's query to wait for the view", lambda: switchover.done() or herd.sql(overdue))
        direct.run("rollback")
        switchover.result()
    assert client.value("show statement_timeout") == "2s"


def test_the_server_cancels_a_read_of_the_stored_code_before_the_gateway_gives_up_the_connection(herd, sessions):
    client = sessions()
    client.run("create view blocked as select set_config('blocked.tenant', '9', false)")
    sessions(herd.leader(), "port").run("begin; drop view blocked")
    patient_switchover(herd)
    assert "canceling statement due to statement timeout" in ending(client)


def test_a_session_that_cannot_move_reads_the_stored_code_only_once(herd, sessions):
    herd.sql("create role logged login password 'logged'", "grant connect on database app to logged",
             "alter role logged set log_statement = 'all'")
    log = pathlib.Path(herd.directory, herd.leader(), f"postgresql-{herd.leader()}.log")
    client = sessions(user="logged", password="logged")
    client.run("select pg_advisory_lock(4)")

    def work(ended):
        with contextlib.suppress(wire.ServerError, OSError):
            while not ended.wait(0.02):
                client.run("select 1")

    with meanwhile(work):
        patient_switchover(herd)
    assert log.read_text().count("execute pgherd gateway: SELECT * FROM (SELECT 'function'") == 1


def test_altered_defaults_do_not_reach_a_moved_session(herd, sessions):
    client = sessions()
    client.run("alter role app set timezone = 'Asia/Tokyo'")
    before = client.value("show timezone")
    herd.switchover()
    assert (client.value("show timezone"), sessions().value("show timezone")) == (before, "Asia/Tokyo")
    client.run("alter role app reset timezone")


def test_pipelines_copy_and_notifications_lose_nothing_in_switchovers(herd, sessions):
    listener, sent, copied = sessions("member-1"), [], []
    listener.run("listen numbers")

    def pipeline(client, ended):
        client.rows(wire.parse("notify", "select pg_notify('numbers', $1)"), wire.SYNC)
        for number in range(3):  # it is never idle by itself
            client.send(wire.execute("notify", str(number)), wire.SYNC)
            sent.append(str(number))
        while not ended.is_set():
            sent.append(str(len(sent)))
            client.rows(wire.execute("notify", sent[-1]), wire.SYNC)
        client.answers(3)

    def copy(client, ended):
        while not ended.is_set():
            client.send(wire.parse("", "copy log (note) from stdin"), wire.execute(""), wire.SYNC)
            while client.read()[0] != "G":
                pass
            client.rows(wire.message("d", b"copied\n" * 100), wire.message("c"), wire.SYNC)
            copied.append(100)

    writer, loader = sessions("member-2"), sessions("member-1")
    with meanwhile(lambda ended: pipeline(writer, ended)), meanwhile(lambda ended: copy(loader, ended)):
        for _ in range(2):
            herd.switchover()
    while len(listener.notifications) < len(sent) and listener.notifications[-1:] != [("numbers", sent[-1], False)]:
        listener.read()
    assert [payload for _, payload, _ in listener.notifications] == sent
    assert int(listener.value("select count(*) from log where note = 'copied'")) == sum(copied)


def test_readers_move_when_their_standby_restarts_and_come_back(herd, sessions):
    leader = herd.wait_for_voters()
    [standby] = set(herd.ports) - {leader}
    reader = sessions(kind="standby_gateway_port")
    reader.run("set app.report = 'daily'")
    wait_for("a session on the standby", lambda: reader.value("select pg_is_in_recovery()") == "t")
    started = reader.value("select pg_postmaster_start_time()")
    with meanwhile(lambda ended: [reader.run("select pg_sleep(0.01)") for _ in iter(ended.is_set, True)]):
        herd.ctl("restart", "--force", herd.scope, standby)
    wait_for("its return", lambda: reader.value(f"select pg_is_in_recovery() and pg_postmaster_start_time() > '{started}'") == "t")
    assert reader.value("show app.report") == "daily"


def test_large_messages_pass_and_a_client_that_does_not_read_slows_only_itself(herd, sessions):
    def resident_kilobytes():
        return processes.anonymous_memory_kib(herd.gateways()["member-1"])

    stalled, client = sessions(), sessions()
    before = resident_kilobytes()
    stalled.send(wire.query("select repeat('x', 1000) from generate_series(1, 200000)"))
    text = "y" * 50_000_000
    assert client.rows(wire.parse("", "select $1::text"), wire.execute("", text), wire.SYNC) == [(text,)]
    assert client.value(f"select length('{text}')") == str(len(text))
    assert resident_kilobytes() - before < 15_000
    assert sum(kind == "D" for kind, _ in stalled.answers()) == 200000


def test_a_client_that_closes_its_direction_gets_its_answers_and_one_that_leaves_frees_its_locks(herd, sessions):
    client, leaver = sessions(tls=None), sessions()
    client.send(wire.query("select pg_sleep(0.1)") * 2)
    client.socket.shutdown(socket.SHUT_WR)
    assert "".join(kind for kind, _ in client.answers(2)) == "TDCZTDCZ"
    leaver.run("begin; select pg_advisory_xact_lock(3)")
    leaver.close()
    wait_for("the lock", lambda: herd.sql("select pg_try_advisory_lock(3)", database="app") == "t", 10)


@pytest.mark.parametrize("minor", [0, 2])
def test_a_cancel_request_finds_a_moved_session_even_at_another_gateway(herd, sessions, minor):
    client = sessions(minor=minor, tls="direct")
    assert len(client.key) == (36 if minor else 8)
    herd.switchover()
    for member in herd.ports:
        client.send(wire.query("select pg_sleep(30)"))
        wait_until_running(herd, "select pg_sleep(30)")
        client.cancel(herd.port(member))
        assert [wire.error_fields(body)["C"] for kind, body in client.answers() if kind == "E"] == ["57014"]


def test_a_newer_protocol_is_negotiated_down(sessions):
    client = sessions(minor=9, **{"_pq_.future": "1"})
    assert client.negotiated == struct.pack("!hhi", 3, 2, 1) + b"_pq_.future\0"
    assert client.value("select 1") == "1"


@pytest.mark.parametrize("level", ["notice", "error"])
def test_a_commit_whose_wait_for_the_standby_is_canceled_is_no_success(herd, sessions, level):
    herd.wait_for_voters()
    client = sessions(options=f"-c client_min_messages={level}")
    client.run("begin; insert into log (note) values ('unconfirmed')")
    sender = int(herd.sql("select pid from pg_stat_replication"))
    processes.send(sender, signal.SIGSTOP)
    try:
        client.send(wire.query("commit"))
        wait_for("the wait", lambda: herd.sql("select 1 from pg_stat_activity where wait_event = 'SyncRep' and usename = 'app'"))
        client.cancel()
        with pytest.raises(wire.ServerError, match="08007"):
            assert client.read()[0] == "N"
            client.read()
    finally:
        processes.send(sender, signal.SIGCONT)


def test_a_dump_is_restored_through_the_gateway(herd):
    herd.sql("create database copy owner app")
    dump = subprocess.run([f"{paths.postgres_bin()}/pg_dump", "--no-acl", herd.app_dsn()], check=True, capture_output=True).stdout
    subprocess.run([f"{paths.postgres_bin()}/psql", "-Xq", "-v", "ON_ERROR_STOP=1", herd.app_dsn(more="dbname=copy")], input=dump,
                   check=True, capture_output=True)
    assert herd.psql(herd.app_dsn(more="dbname=copy channel_binding=require"), "select enter()") == "7"


def test_sessions_outlive_the_agent_and_the_steward_of_their_gateway(herd, sessions):
    leader = herd.wait_for_voters()
    client = sessions(leader)
    client.run("set app.kept = 1")
    kill(herd.stewards())
    processes.send(herd.agent_processes(leader)[0], signal.SIGTERM)
    wait_for("another leader", lambda: herd.healthy() not in (None, leader))
    assert client.value("show app.kept") == "1"


def test_after_a_crash_sessions_end_and_logins_wait_for_the_next_primary(herd, sessions):
    leader = herd.wait_for_voters()
    client = sessions()
    kill([herd.postmaster(leader)])
    with pytest.raises(wire.ServerError, match="57P01"):
        while True:
            client.read()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        assert list(pool.map(lambda _: sessions().value("select pg_is_in_recovery()"), range(5))) == ["f"] * 5


def test_a_gateway_that_is_told_to_stop_lets_transactions_finish(herd, sessions):
    herd.wait_for_voters()
    idle, busy = sessions(), sessions()
    busy.run("begin; insert into log (note) values ('last')")
    processes.send(herd.gateways()["member-1"], signal.SIGTERM)
    with pytest.raises(wire.ServerError, match="57P01.*shutting down"):
        idle.read()
    time.sleep(0.1)  # a client that thinks for a moment
    busy.run("commit")
    assert ending(busy).startswith("57P01")
    assert herd.sql("select count(*) from log where note = 'last'", database="app") == "1"


def test_the_other_gateways_pass_cancel_requests_to_one_that_has_just_started(herd, sessions):
    former = wait_for("a gateway", lambda: herd.gateways().get("member-1"))  # The previous test has stopped one.
    processes.send(former, signal.SIGTERM)
    wait_for("its goodbye", lambda: not processes.alive(former))
    client = wait_for("its return", sessions)
    client.send(wire.query("select pg_sleep(5)"))
    wait_until_running(herd, "select pg_sleep(5)")
    wait_for("the cancellation", lambda: client.cancel(herd.port("member-2")) or not herd.sql(
        "select 1 from pg_stat_activity where wait_event = 'PgSleep'"), 3)
