"""The actions of an import. The unit has a network of its own, so it reaches the source through a Unix socket."""
import contextlib

from alone import Alone

from herdtest import paths
from herdtest.imports import PASSWORD, Source

UNIT = "pgherd/0"


def test_a_database_is_checked_imported_cancelled_and_moved():
    with contextlib.closing(Source(paths.postgres_bin())) as source, contextlib.closing(Alone()) as charm:
        source.create("create table notes as select generate_series(1, 100) as n", "create table scratch ()", "create schema service",
                      "create table service.users (id int primary key)", "alter table notes add owner int references service.users",
                      "create extension pg_trgm")
        source.sql("alter role app nologin", "alter role reader nologin")
        charm.until("an active unit", charm.is_active, 120)

        def action(name, **parameters):
            results, failure = charm.juju.action(UNIT, name, **parameters)
            assert failure is None
            return results

        def start_and_wait():
            assert "has started" in action("import", **order)["result"]
            charm.until("a ready import", lambda: action("import-status")["state"] == "ready")

        order = {"source": f"host={source.folder} port={source.port} user=admin", "databases": "shop=store",
                 "exclude-schemas": "service", "exclude-tables": "absent, scratch", "exclude-extensions": "pg_trgm",
                 "password-secret": charm.juju.put_secret("hidden", {"password": PASSWORD}, granted=False)}
        assert "granted to this application" in charm.juju.action(UNIT, "import", **order)[1]
        assert "no import" in charm.juju.action(UNIT, "cutover")[1]
        order["password-secret"] = charm.juju.put_secret("old", {"password": PASSWORD + "\n"})  # as `password#file=` stores it
        assert "1 obstacle" in charm.juju.action(UNIT, "import", check=True, **order)[1]
        order["accept"] = "function f(a, b); table constraint notes_owner_fkey *"
        assert "nothing prevents" in action("import", check=True, **order)["result"]
        start_and_wait()
        assert "public.notes" in action("import-status")["findings"]
        assert (action("cancel-import")["result"], source.slots()) == ("cancelled", [])

        start_and_wait()
        source.sql("delete from notes where n > 10")
        assert "the source answers" in charm.juju.action(UNIT, "cutover", **{"without-source": True})[1]
        operator = f"postgresql://operator:{action('get-password')['password']}@x"
        assert "accepts: postgres." in charm.juju.action(UNIT, "cutover")[1]
        charm.psql(f"{operator}/postgres", "alter role postgres nologin", unit=UNIT)
        assert "ALLOW_CONNECTIONS true" in action("cutover")["reopen-source"]
        moved = charm.psql(f"{operator}/store", "select count(*), to_regclass('scratch'), to_regproc('similarity') from notes", unit=UNIT)
        assert (moved.stdout.strip(), source.databases()["shop"]) == ("10||", False), moved.stderr
