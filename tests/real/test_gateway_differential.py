"""Seeded random sessions get the same answers through the gateway, with a switchover at a random point, as on an undisturbed server.
Otherwise they must end with 57P01. PGHERD_LONG=1 runs 10,000 on each of two versions, and prints the share that was ended."""
import collections
import concurrent.futures
import random
import re
import threading
import time

import pytest

from herdtest import soaks, wire
from herdtest.gateways import cluster

AT_ONCE = soaks.length(100, 250)
SCHEMA = """
create table log (session int, note text); create index on log (session); create sequence numbers;
create unlogged table staging (session int); create view staged as table staging;
create schema a; create schema b; create table a.t as select 'a' v; create table b.t as select 'b' v; create table public.t as select 'p' v;
create function enter(v text) returns text language sql as $$ select set_config('stored.tenant', v, false) $$;
create function put(k text) returns text language sql as $$ select set_config('made.' || k, 'by function', false) $$;
create domain checked as int check (set_config('checked.flag', value::text, false) <> '');
create function defaulted(v text = set_config('defaulted.flag', '1', false)) returns text language sql as 'select v';
grant usage on schema a, b to web; grant all on staging, staged, log, numbers, a.t, b.t, public.t to web"""
SETTINGS = {"work_mem": ["'5MB'", "77"], "timezone": ["'Asia/Tokyo'", "'-7'"], "datestyle": ["'SQL, DMY'", "german"],
            "search_path": ["a, public", "b, a", "''", '"odd name", public'], "default_transaction_isolation": ["serializable"],
            "statement_timeout": ["'1min'"], "application_name": ["'it''s'"], "extra_float_digits": ["-3"], "random_page_cost": ["1.25"],
            "client_encoding": ["latin1"], "standard_conforming_strings": ["off"], "default_transaction_read_only": ["on"],
            "intervalstyle": ["iso_8601"], "client_min_messages": ["error"], "plpgsql.print_strict_params": ["on"]}
DEFAULTS = {"bytea_output": ["hex", "escape"], "lock_timeout": ["'1min'", "'2min'"], "xmloption": ["document", "content"],
            "temp_buffers": ["'4MB'", "'9MB'"], "enable_sort": ["off", "on"]}
CUSTOM = ["app.one", "app.two", "deep.er.name"]
HIDDEN = ["stored.tenant", "made.x", "scoped.flag", "checked.flag", "defaulted.flag"]


def extended(sql, *values):
    return wire.parse("", sql) + wire.execute("", *values) + wire.SYNC


def observe(name):
    """The name is a parameter, so that the gateway does not learn it from this question."""
    return wire.parse("look", "select current_setting($1, true)") + wire.execute("look", name) + wire.message("C", b"S", "look") + wire.SYNC


def setting(dice, _):
    name = dice.choice(list(SETTINGS))
    change = f"set {name} = {dice.choice(SETTINGS[name])}"
    return dice.choice([[change]] * 4 + [[f"reset {name}"], ["begin", change, dice.choice(["commit", "rollback"])], [observe(name)],
                                         ["set role web"], ["reset role"], [dice.choice(["reset all", "discard all"])]])


def custom(dice, _):
    name, value = dice.choice(CUSTOM), str(dice.randrange(100))
    return dice.choice([[f"SET /* why */ SESSION {name} TO '{value}'"], [f'set "{name}" = {value}'], [f"reset {name}"],
                        [f"select pg_catalog.set_config('{name}', 'é{value}', false)"], [observe(name)],
                        [extended(f"select set_config($1, $2, {dice.choice(['true', 'false'])})", name, value)],
                        [f"do $$ begin execute 'set {name} = {value}'; end $$"], [f"select public.enter('{value}')"],
                        [f"select {value}::public.checked"], ["select public.defaulted()"],
                        ["select public.scoped()"], ["begin", f"set local {name} = {value}", "commit"]])


def statement(dice, _):
    name = dice.choice(["p1", "p2", "", ""])
    sql = dice.choice(["select $1::int + 1", "select $1::text", "select v || $1 from public.t", "select v from t where $1 <> ''", "selec"])
    by_sql = [[f"prepare {name or 'q'} (int) as select $1 * 2"], [f"execute {name or 'q'} (3)"], [f"deallocate {name or 'all'}"]]
    return dice.choice([[wire.parse(name, sql) + wire.SYNC]] * 3 + [[wire.execute(name, "4") + wire.SYNC]] * 3 + by_sql +
                       [[wire.message("C", b"S", name) + wire.SYNC], [wire.message("D", b"S", name) + wire.SYNC]])


def write(dice, seed):
    insert = f"insert into public.log values ({seed}, '{dice.randrange(1000)}')"
    data = wire.message("d", f"{dice.choice([seed, seed, 'bad'])}\tcopied\n".encode()) + wire.message("c")
    return dice.choice([[insert], ["begin", insert, "savepoint s", "select 1 / 0", "rollback to s", "commit"],
                        ["begin", insert, "rollback"],
                        [extended(insert) + extended("select 1 / 0") + extended(insert)],
                        [wire.parse("", "select 1 / 0") + wire.execute("") + extended(insert)],
                        [wire.query("copy public.log from stdin") + data], ["copy public.t to stdout"]])


def notification(dice, seed):
    channel = f'"Channel {seed}{dice.choice("ab")}"'
    return [dice.choice([f"listen {channel}", f"listen {channel}", f"notify {channel}, 'hello'", f"unlisten {channel}"])]


def hazard(dice, seed):
    """State that cannot move, or no longer than it lasts."""
    return dice.choice([[f"select pg_advisory_lock({seed})"], ["select pg_advisory_unlock_all()"], ["create temp table mine as select 1"],
                        ["discard temp"], ["declare c cursor with hold for select generate_series(1, 9)", "fetch c"], ["close all"],
                        ["select setseed(0.5)", "select random()"], ["select public.put('x')"], ["select nextval('public.numbers') > 0"],
                        ["select set_config('made' || '.x', 'computed', false)"], ["select 1; prepare together as select 2"],
                        *[[f"insert into public.{table} values ({seed})"] for table in ("staging", "staged")]])


def script(seed):
    """The requests before and during the switchover, and those that show all of the session's state afterwards."""
    dice = random.Random(seed)
    kinds = dice.choices([setting, custom, statement, write, notification, hazard], [25, 20, 30, 15, 9, 1], k=20)
    steps = [kind(dice, seed) for kind in kinds]
    used = str(steps)
    review = [wire.execute("", "4") + wire.SYNC,
              *map(observe, [*SETTINGS, *CUSTOM, *HIDDEN, "role", *([] if re.search("(reset|discard) all", used) else DEFAULTS)]),
              "select name, statement, parameter_types, from_sql from pg_prepared_statements order by 1",
              *(wire.execute(name, "5") + wire.SYNC for name in ("p1", "p2")), "select pg_listening_channels() order by 1", "fetch c",
              "table pg_temp.mine", "select count(*) from pg_locks where locktype = 'advisory' and pid = pg_backend_pid()",
              f"select note from public.log where session = {seed} order by 1", "select timestamptz '2020-01-02 03:04Z', 1/3::float8, 'é'",
              *[f"select count(*) from public.staging where session = {seed}"] * ("public.stag" in used),
              *["select random()"] * ("setseed" in used), *["select currval('public.numbers') > 0"] * ("nextval" in used)]
    options = dice.choice([{}, {"options": "-c work_mem=6MB -c app.one=startup"}, {"TimeZone": "Europe/Berlin"}])
    return options, steps, review


def rounds_in(request):
    rounds = at = 0
    while at < len(request):
        rounds += chr(request[at]) in "QS"
        at += 1 + int.from_bytes(request[at + 1:at + 5])
    return rounds


def ask(client, request):
    """What a client can tell of the answers. Tables have other OIDs in each cluster."""
    request = wire.query(request) if isinstance(request, str) else request
    client.send(request)
    shown = {"E": lambda body: wire.error_fields(body)["C"], "N": lambda body: wire.error_fields(body)["C"],
             "T": lambda body: body[:2]}
    answers = [(kind, shown.get(kind, bytes)(body)) for kind, body in client.answers(rounds_in(request)) if kind not in "AS"]
    return request, answers, dict(client.parameters), list(client.notifications)


def undisturbed(reference, seed):
    options, steps, review = script(seed)
    with reference.session(kind="port", tls=None, **options) as client:
        return [ask(client, request) for step in [*steps, review] for request in step]


def disturbed(herd, seed, expected, connected, switched, differences):
    """Gives why the session was ended, if it was."""
    options, steps, review = script(seed)
    dice, expected = random.Random(seed), iter(expected)
    with herd.session(dice.choice(list(herd.ports)), tls=dice.choice([None, "request"]), **options) as client:
        connected.wait(120)
        try:
            for step in [*steps, review]:
                assert switched.wait(120) if step is review else not time.sleep(dice.uniform(0, 0.1))
                for request in step:
                    if (answer := ask(client, request)) != (wanted := next(expected)):
                        differences.append((seed, answer, wanted))
                        print(differences[-1], flush=True)
                        return None
        except wire.ServerError as error:
            why = re.search(r"The session (.*)", str(error))
            assert error.sqlstate == "57P01" and why, f"seed {seed}: {error}"
            return why[1]
    return None


def set_defaults(herd, seed):
    """Of the role and the database, which RESET ALL on the new server gives a session."""
    dice = random.Random(seed)
    herd.sql("alter role app reset all", "alter database app reset all",
             *(f"alter {dice.choice(['role', 'database'])} app set {name} = {dice.choice(values)}"
               for name, values in dice.sample(sorted(DEFAULTS.items()), 3)))


def one_switchover(reference, herd, seeds, differences):
    for each in (reference, herd):
        set_defaults(each, seeds[0])
    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        expected = list(pool.map(lambda seed: undisturbed(reference, seed), seeds))
    herd.wait_for_voters()
    connected, switched = threading.Barrier(len(seeds) + 1), threading.Event()
    with concurrent.futures.ThreadPoolExecutor(len(seeds)) as pool:
        sessions = [pool.submit(disturbed, herd, seed, answers, connected, switched, differences)
                    for seed, answers in zip(seeds, expected, strict=True)]
        try:
            connected.wait(120)
            set_defaults(herd, seeds[0] + AT_ONCE)  # after all have logged in
            time.sleep(random.Random(seeds[0]).uniform(0, 0.8))
            herd.ctl("switchover", "--force")
        finally:
            switched.set()
        return [session.result() for session in sessions]


@pytest.mark.programs(postgres=soaks.versions("newest"))
def test_each_answer_is_the_same_or_the_session_ends():
    # With `enable_sort = off`, all sessions would compile their queries at once, and leave the agent no CPU to renew its lease.
    document = {"parameters": {"max_connections": AT_ONCE + 50, "jit": "off"}}
    # The primary stops after `drain`, also if a busy machine has not read all sessions back by then. Speed is not the subject here.
    with cluster(gateway=False, **document) as reference, cluster(members=2, gateway={"drain": "30s"}, **document) as herd:
        for each in (reference, herd):
            each.sql("create role web", "grant web to app")
            each.sql("create function scoped() returns int language sql set scoped.flag = 1 as 'select 1'", database="app")
            each.psql(each.primary_dsn("dbname=app user=app"), SCHEMA)
        total, differences = soaks.length(200, 10_000), []
        outcomes = [outcome for first in range(0, total, AT_ONCE)
                    for outcome in one_switchover(reference, herd, range(first, first + AT_ONCE), differences)]
    ended = collections.Counter(re.match("[^:.]*", why)[0] for why in outcomes if why)
    print(f"{total} sessions, {ended.total()} ended: {dict(ended)}")
    assert not differences
    innocent = [(seed, why) for seed, why in enumerate(outcomes) if why and not may_be_ended(seed)]
    assert not innocent, "\n".join(map(str, innocent))


def may_be_ended(seed):
    """A statement on the unqualified table becomes invalid when the search path changes."""
    hazards = r"public\.stag|advisory_lock|temp table|with hold|setseed|put\(|nextval|'made'|together|from t where"
    return re.search(hazards, str(script(seed)[1]))
