"""What an import cannot carry over exactly is named by the check, and stops it until it is accepted or left out."""
import contextlib
import re

import pytest

from herdtest import backed_up, imports, paths, programs
from herdtest.imports import SMALL, Source, check, differences, import_words, refusal, staging, superuser_import
from herdtest.waiting import wait_for


def test_the_check_names_what_a_dump_loses_or_cannot_restore(both_sides):
    source, herd = both_sides
    source.sql("create extension pg_trgm", "create table adopted (n int)", "alter extension pg_trgm add table adopted",
               "create view loop as select 1 as n", "create or replace view loop as select n from loop",
               "create table parent (a int)", "create table child (b int) inherits (parent)", "alter table parent add c int")
    assert check(source, herd) == {"table public.adopted", "view public.loop", "table public.child"}
    assert staging(herd) == ""
    assert "accepted: table public.adopted" in superuser_import(source, herd, "--accept", "table public.*", "--accept", "view public.loop")
    source.sql("create function late() returns int language sql as 'select 1'", "alter extension pg_trgm add function late")
    assert differences(refusal(herd, "import", "--cutover", "--force")) == {"function public.late()"}
    assert source.databases()["shop"]
    herd.ctl("import", "--cutover", "--force", "--accept", "function public.late()")


def test_the_check_names_changes_to_built_in_objects_and_libraries_that_the_cluster_lacks(both_sides):
    source, herd = both_sides
    source.sql("revoke select on information_schema.tables from public", "alter text search dictionary english_stem (stopwords)",
               "create table lines (note int references notes)", "alter table lines disable trigger all",
               "alter role reader set session_preload_libraries = absent", "alter role app set session_preload_libraries = auto_explain",
               "alter role readers in database shop set local_preload_libraries = absent", "grant readers to pg_monitor",
               "revoke usage on language sql from public", "alter function pg_ls_waldir security definer")
    try:
        assert check(source, herd) == {
            "view information_schema.tables", "text search dictionary english_stem", "table constraint lines_note_fkey on public.lines",
            "setting session_preload_libraries of role reader", "setting local_preload_libraries of role readers in the database",
            "membership of pg_monitor in readers", "language sql", "built-in functions"}
    finally:
        source.sql("alter role reader reset all", "alter role app reset session_preload_libraries", "revoke readers from pg_monitor")


def test_an_empty_list_of_libraries_stays_empty(both_sides):
    """PostgreSQL would read '' as a library without a name, and refuse each login."""
    source, herd = both_sides
    source.sql("alter role app set session_preload_libraries from current", "alter database shop set local_preload_libraries from current")
    try:
        superuser_import(source, herd)
        herd.ctl("import", "--cutover", "--force")
        settings = "select entry from pg_db_role_setting, unnest(setconfig) entry where entry ~ 'preload' order by 1"
        assert herd.sql(settings, database="shop").split() == ["local_preload_libraries=", "session_preload_libraries="]
    finally:
        source.sql("alter role app reset session_preload_libraries", database="postgres")


def test_the_check_names_changes_to_the_access_to_an_extensions_objects(both_sides):
    source, herd = both_sides
    source.sql("create extension pg_trgm", "alter function show_limit security definer", "create extension pg_buffercache",
               "alter view pg_buffercache set (security_invoker)")
    assert check(source, herd) == {"function public.show_limit()", "view public.pg_buffercache"}


def test_a_group_that_the_cluster_has_too_gives_nobody_access_before_that_is_accepted(both_sides):
    source, herd = both_sides
    herd.sql("create role readers", "create role intern in role readers")
    herd.sql("create database payroll")
    herd.sql("create table salaries ()", "grant select on salaries to readers", database="payroll")
    try:
        assert check(source, herd) == {"membership of reader in readers", "membership of intern in readers"}
        superuser_import(source, herd, "--accept", "membership of * in readers")
        assert herd.sql("select pg_has_role('reader', 'readers', 'member')") == "f"
        herd.ctl("import", "--cutover", "--force")
        assert herd.sql("select pg_has_role('reader', 'readers', 'member')") == "t"
    finally:
        herd.sql("drop role intern")


def test_owners_stay_owners_of_extensions_objects_and_event_triggers_survive_theirs(both_sides):
    source, herd = both_sides
    source.sql("create extension pg_trgm", "alter function similarity owner to app", "create extension postgres_fdw",
               "create server other foreign data wrapper postgres_fdw options (port '1', host '127.0.0.1')",
               "create function nothing() returns event_trigger language plpgsql as 'begin end'",
               "create event trigger watch on sql_drop execute function nothing()", "update pg_event_trigger set evtowner = 'app'::regrole")
    assert check(source, herd) == {"event trigger watch"}
    superuser_import(source, herd, "--offline", "--accept", "event trigger watch")
    assert herd.sql("select proowner::regrole, evtname from pg_proc, pg_event_trigger where proname = 'similarity'",
                    database="shop") == "app|watch"


@pytest.mark.programs(postgres="oldest")  # Debian's, which has PostGIS
def test_the_configuration_of_an_extension_arrives_before_what_depends_on_it():
    new_system = "insert into spatial_ref_sys select {}, 'own', 1, srtext, proj4text from spatial_ref_sys where srid = 4326".format
    with contextlib.closing(Source(paths.postgres_bin())) as source, backed_up.cluster() as herd:
        source.create(*SMALL)
        source.sql("create extension postgis", "create extension postgis_topology", "grant usage on schema topology to reader",
                   new_system(990001), "create table places (id int primary key, fixed geography(point, 990001), free geography)",
                   "insert into places values (1, 'SRID=990001;POINT(1 2)', null)")
        superuser_import(source, herd)
        source.sql(new_system(990002), "insert into places values (2, null, 'SRID=990002;POINT(3 4)')")
        herd.ctl("import", "--cutover", "--force")
        assert herd.sql("select st_srid(coalesce(fixed, free)) from places order by id", database="shop") == "990001\n990002"
        assert herd.sql("select count(*) from pg_init_privs where initprivs::text ~ 'reader'", database="shop") == "0"


def test_the_check_refuses_a_configuration_that_names_an_excluded_table(both_sides):
    source, herd = both_sides
    source.sql("create table watched (which regclass)", "insert into watched values ('notes')",
               "update pg_extension set extconfig = array['watched'::regclass], extcondition = '{\"\"}' where extname = 'plpgsql'")
    words = import_words(source, "--check", "--exclude-table", "notes", user="postgres")
    assert "cannot copy table public.watched" in refusal(herd, *words)
    herd.ctl(*words, "--exclude-table", "watched")


def test_an_offline_import_waits_without_a_snapshot_and_sees_the_remedy(both_sides):
    source, herd = both_sides
    source.sql("create table orphans (note int references notes)", "set session_replication_role = replica",
               "insert into orphans values (0)")
    assert "it is NOT VALID" in refusal(herd, *import_words(source, "--offline", user="postgres"))
    holders = "select count(*) from pg_stat_activity where state ~ 'in transaction'"
    wait_for("the end of the snapshot", lambda: source.sql(holders) == "0", 5)
    source.sql("delete from orphans")
    superuser_import(source, herd, "--offline")
    imports.assert_same_contents(source, herd)


def test_nobody_gains_a_privilege_or_loses_a_setting_in_silence(both_sides):
    source, herd = both_sides
    herd.sql("create role app login bypassrls", "create role readers in role pg_read_all_data")
    source.sql("alter role postgres set search_path = public", "alter role postgres in database shop set work_mem = '9MB'",
               "grant set on parameter session_replication_role to reader")
    try:
        assert check(source, herd) == {"role app", "membership of readers in pg_read_all_data", "setting search_path of role postgres"}
        herd.sql("alter role app nobypassrls", "revoke pg_read_all_data from readers")
        superuser_import(source, herd, "--accept", "setting search_path of role postgres")
        source.sql("alter role reader password null")
        herd.ctl("import", "--cutover", "--force")
        assert herd.sql("select current_setting('work_mem'), has_parameter_privilege('reader', 'session_replication_role', 'set'), "
                        "rolpassword is null from pg_authid where rolname = 'reader'", database="shop") == "9MB|t|t"
    finally:
        for side in (source, herd):
            side.sql("revoke set on parameter session_replication_role from reader", database="postgres")
        source.sql("alter role postgres reset all", database="postgres")


def test_an_import_of_all_databases_names_those_that_it_does_not_take(both_sides):
    source, herd = both_sides
    source.sql("create database blueprint is_template true", database="postgres")
    assert check(source, herd, database="postgres") == {"database blueprint"}
    herd.ctl(*import_words(source, "--accept", "database blueprint", user="postgres", database="postgres"))
    source.sql("create database tenant template blueprint", database="postgres")
    assert differences(refusal(herd, "import", "--cutover", "--force")) == {"database tenant"}
    source.sql("drop database tenant", database="postgres")
    herd.ctl("import", "--cutover", "--force")
    herd.ctl(*import_words(source, "--offline", user="postgres", database="blueprint"))
    assert herd.sql("select datistemplate from pg_database where datname = 'blueprint'") == "t"
    for side in (source, herd):
        side.sql("alter database blueprint is_template false", "drop database blueprint", database="postgres")


def test_objects_are_built_under_the_settings_of_the_source(both_sides):
    source, herd = both_sides
    source.sql("alter database shop set timezone = 'Pacific/Auckland'", "alter database shop set app.most = 7")
    source.sql("create function day_of(timestamptz) returns date immutable language sql as 'select $1::date'",
               "create table sales (at timestamptz primary key check (at::date > '2024-06-01'),"
               " n int check (n < current_setting('app.most')::int), day date generated always as (day_of(at)) stored)",
               "create index on sales (day_of(at))", "insert into sales values ('2024-06-02 01:00', 1)",
               "create materialized view limits as select current_setting('app.most'), now()")
    superuser_import(source, herd)
    source.sql("insert into sales values ('2024-06-02 02:00', 2)")
    herd.ctl("import", "--cutover", "--force")
    imports.assert_same_contents(source, herd)
    answers = ("set enable_seqscan = off", "select count(*), min(day), (select now from limits) from sales where day_of(at) = '2024-06-02'")
    assert herd.sql(*answers, database="shop") == source.sql(*answers)


def test_rows_that_cannot_be_the_same_are_named(both_sides):
    source, herd = both_sides
    source.sql("create function twice(int) returns int immutable language sql as 'select 2 * $1'",
               "create table derived (n int primary key, m int generated always as (twice(n)) stored)", "insert into derived values (1)",
               "create table checked (n int check (twice(n) < 3))", "insert into checked values (1)",
               "create or replace function twice(int) returns int immutable language sql as 'select 3 * $1'",
               "create table orphans (note int references notes)", "set session_replication_role = replica",
               "insert into orphans values (0)")
    assert re.search("OBSTACLE: .*table public.checked cannot be copied: .*violates check", superuser_import(source, herd))
    said = superuser_import(source, herd, "--exclude-table", "checked")
    assert "orphans_note_fkey on public.orphans: it is NOT VALID" in said
    assert differences(said) == {"rows of public.derived", "table constraint orphans_note_fkey on public.orphans"}
    herd.ctl("import", "--cutover", "--force", "--accept", "rows of public.derived", "--accept", "table constraint *")
    assert herd.sql("select note, convalidated from orphans, pg_constraint where contype = 'f'", database="shop") == "0|f"


def test_publications_and_event_triggers_arrive_without_seeing_the_import(both_sides):
    source, herd = both_sides
    source.sql("create publication changes for all tables", "create table ddl (id serial primary key, tag text)",
               "create function audit() returns event_trigger language plpgsql as 'begin insert into ddl (tag) values (tg_tag); end'",
               "create event trigger audit on ddl_command_end execute function audit()", "alter event trigger audit enable always")
    superuser_import(source, herd)
    source.sql("begin", "insert into log values ('b')", "prepare transaction 'half'")
    source.sql("commit prepared 'half'", "create table later (n int)")
    herd.ctl("import", "--cutover", "--force")
    source.reopen()
    last = "select max(id) from ddl where tag = 'ALTER PUBLICATION'"
    assert source.sql(f"select * from ddl where id <= {herd.sql(last, database='shop')} order by id") == herd.sql(
        "select * from ddl order by id", database="shop")
    assert herd.sql("select pubname, evtenabled from pg_publication, pg_event_trigger", database="shop") == "changes|A"


def test_schemas_tables_and_extensions_can_be_left_out(both_sides):
    source, herd = both_sides
    source.sql("create schema service", "create table service.users (id int primary key)", "create extension pg_trgm",
               "revoke all on function similarity from public", "revoke all on type gtrgm from public",
               "update pg_extension set extname = 'only_there' where extname = 'pg_trgm'", "set role app",
               "create table tmp_1 (id serial primary key)", "reset role", "alter table notes add owner int references service.users")
    words = import_words(source, "--exclude-schema", "service", "--exclude-table", "public.tmp_*", "--exclude-extension", "only_there")
    said = refusal(herd, *words, "--check", "--exclude-table", "typo")
    assert differences(said) == {"table constraint notes_owner_fkey on public.notes"} and 'matches the exclusion "typo"' in said
    herd.ctl(*words, "--accept", "table constraint notes_owner_fkey on public.notes")
    herd.sql("alter role app nologin", "alter role reader nologin")
    herd.ctl("import", "--cutover", "--force")
    assert herd.sql("select string_agg(relname, ' ' order by relname) from pg_class where oid >= 16384 and relkind in ('r', 'S')",
                    database="shop") == "log notes notes_id_seq"


def test_a_revocation_that_the_clusters_version_of_an_extension_would_lose_is_named(both_sides):
    source, herd = both_sides
    source.sql("create schema service", "create extension pgrowlocks", "create extension pageinspect version '1.8'",
               "revoke all on function get_raw_page(text, int) from public")
    for exclusions in ((), ("--exclude-schema", "service"), ("--exclude-extension", "pgrowlocks")):
        assert check(source, herd, *exclusions) == {"privileges on FUNCTION get_raw_page(text, integer) in public"}


def test_patterns_and_values_do_not_depend_on_the_encoding_or_on_oids(both_sides):
    source, herd = both_sides
    source.sql("create database latin encoding 'LATIN1' locale 'C' template template0", database="postgres")
    source.sql("set client_encoding = 'UTF8'", 'create table "größe" (n int)', "create table plain (word text, x float8, n numeric)",
               "insert into plain values ('grün', '-0', 1.50), (null, 'NaN', 'NaN')", 'create table kinds (c "char", which regclass)',
               """insert into kinds values ((-23)::"char", 'plain')""", database="latin")
    try:
        said = herd.ctl(*import_words(source, "--offline", "--exclude-table", "größ*", user="postgres", database="latin"))
        assert "matches the exclusion" not in said and "copied again" not in said
        queries = ("table plain", "select c::int, which from kinds", "select count(*) from pg_tables where schemaname = 'public'")
        answers = [herd.sql(query, database="latin client_encoding=UTF8") for query in queries]
        assert answers == ["grün|-0|1.50\n|NaN|NaN", "-23|plain", "2"]
    finally:
        source.sql("drop database latin", database="postgres")


@pytest.mark.programs(postgres="newest", pgbackrest="newest")
def test_privileges_and_formats_of_the_oldest_source_arrive_in_the_newest_version():
    with contextlib.closing(Source(programs.oldest_source_bin(), datestyle="sql, dmy", intervalstyle="sql_standard", extra_float_digits=-3,
                                   array_nulls="off", xmloption="document")) as source, backed_up.cluster() as herd:
        source.create(*SMALL, "create table kinds (day date, span interval, x float8, list text[], price money, doc xml, flag bool)",
                      "grant all on notes to reader", "alter default privileges grant all on tables to reader")
        source.sql("create extension pg_stat_statements", "grant execute on function pg_stat_statements_reset to reader")
        source.sql("create extension hstore", "alter role reader set search_path = json, public", "set role app",
                   "create table parts (id int generated always as identity, n int) partition by list (n)",
                   "create table part partition of parts default", "create function mine() returns int language sql as 'select 1'")
        source.sql("alter extension hstore add function mine",
                   "create transform for int language sql (to sql with function int4recv(internal))")
        said = refusal(herd, *import_words(source, "--check", user="postgres"))
        assert differences(said) == {"function public.mine()"} and "DateStyle = sql, dmy" in said
        source.sql("alter extension hstore drop function mine")
        row = "insert into kinds values ('2024-02-01', '-1 day 2 hours', pi(), array[null], 1.5, xmlparse(content 'a<b/>'), true)"
        source.sql(row)
        superuser_import(source, herd)
        source.sql(row)
        before = imports.table_files(herd)
        herd.ctl("import", "--cutover", "--force")
        assert imports.table_files(herd, "shop") == before
        assert herd.sql("select distinct day, x = pi(), list[1] is null from kinds", database="shop") == "2024-02-01|t|t"
