"""An unlogged sequence works on a standby that is promoted before its next restartpoint."""
from herdtest.backed_up import cluster
from herdtest.waiting import wait_for


def test_new_unlogged_sequences_work_after_each_change_of_primary():
    with cluster(members=2) as herd:
        herd.sql('create schema "It\'s"', 'create unlogged table "It\'s".cache (id serial primary key)',
                 "create unlogged table jobs (id smallint generated always as identity (start with -7 minvalue -9))",
                 "create function refuse() returns event_trigger language plpgsql as $$ begin raise 'no DDL'; end $$",
                 "create event trigger refuse on ddl_command_start execute function refuse()")
        relations = herd.sql("select count(*) from pg_class")
        # The second promotion meets the storage that the first repair has created.
        for _ in range(2):
            herd.ctl("switchover", "--force")
            assert wait_for("a row in cache", lambda: herd.sql('insert into "It\'s".cache default values returning id')) == "1"
            assert wait_for("a row in jobs", lambda: herd.sql("insert into jobs default values returning id")) == "-7"
            herd.wait_healthy()
        assert herd.sql("select count(*) from pg_class") == relations
