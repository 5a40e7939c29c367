"""Two sites have one set of accounts, and a person chooses between two sites that were both promoted."""
import json
import pathlib

from herdtest import sites
from herdtest.local import pgherd
from herdtest.sites import wait_in_step
from herdtest.waiting import wait_for

OLD = {"databases": {"reports": {"absent": True}}, "users": {"shop": {"password_file": "old"}, "bob": {}, "eve": {"password_file": "old"}}}
NEW = {"databases": {"reports": {"owner": "shop"}},
       "users": {"shop": {"password_file": "new"}, "bob": {"absent": True}, "eve": {"password_file": "old", "from": ["192.0.2.0/24"]}}}


def with_files(spec, folder):
    """Both sites read the same two passwords."""
    for name in ("old", "new"):
        (folder / name).write_text(name)
    return json.loads(json.dumps(spec).replace('"old"', f'"{folder}/old"').replace('"new"', f'"{folder}/new"'))


def apply(site, spec):
    site.write_document(**spec)
    site.ctl("apply", "--force", site.document)


def logs_in(site, user, password):
    try:
        return site.psql(site.dsn(more=f"user={user} password={password}"), "select 1") == "1"
    except ValueError as error:
        assert "authentication failed" in str(error) or "rejects connection" in str(error), error
        return False


def has_the_new_accounts(site):
    return (logs_in(site, "shop", "new") and not logs_in(site, "eve", "old") and site.sql("table kept", database="reports") == "1"
            and site.sql("select count(*) from pg_roles where rolname = 'bob'") == "0")


def test_an_older_spec_undoes_nothing_after_a_switchover_a_removal_and_a_restart(tmp_path):
    with sites.local_pair(**with_files(OLD, tmp_path)) as (paris, lyon):
        apply(paris, with_files(NEW, tmp_path))
        wait_for("the database", lambda: paris.sql("create table kept as select 1", database="reports") == "")
        lyon.wait_report("accounts", "users.bob, users.eve.from, databases.reports")
        paris.ctl("site", "switchover", "--force")
        wait_for("the steward's first pass", lambda: "shop" in lyon.duty("accounts").get("users", []))
        assert has_the_new_accounts(lyon)

        superuser = "select rolpassword from pg_authid where rolname = 'postgres'"
        verifier = lyon.sql(superuser)
        paris.stop()
        lyon.ctl("site", "remove", "--force")
        lyon.stop()
        lyon.start(lyon.document)
        wait_for("the steward's first pass", lambda: "shop" in lyon.duty("accounts").get("users", []))
        assert has_the_new_accounts(lyon) and lyon.sql(superuser) == verifier

        apply(lyon, with_files(NEW, tmp_path))
        lyon.wait_report("accounts", "1 database, 3 users")


def test_changes_that_arrived_only_with_the_wal_are_not_undone(tmp_path):
    with sites.local_pair(**with_files(OLD, tmp_path)) as (paris, lyon):
        # Without its link, paris tells lyon nothing, but lyon goes on streaming.
        paris.ctl("site", "remove", "--force")
        paris.ctl("site", "add", "nice", "--from", "paris", "--output", str(tmp_path / "link"))
        apply(paris, with_files(NEW, tmp_path))
        wait_for("the database", lambda: paris.sql("create table kept as select 1", database="reports") == "")
        wait_for("its copy", lambda: lyon.sql("table kept", database="reports"))
        paris.stop()
        lyon.ctl("site", "failover", "--accept-loss")
        lyon.wait_report("accounts", "changed its accounts after the last contact")
        # The first term of a new link is no handover.
        lyon.ctl("site", "remove", "--force")
        lyon.ctl("site", "add", "rome", "--from", "lyon", "--output", str(tmp_path / "second-link"))
        lyon.stop()
        lyon.start(lyon.document)
        lyon.wait_report("accounts", "changed its accounts after the last contact")
        assert logs_in(lyon, "shop", "new") and lyon.sql("table kept", database="reports") == "1"
        apply(lyon, with_files(NEW, tmp_path))
        lyon.ctl("edit-config", "--force", "--set", "site_accounts=false")
        lyon.wait_report("accounts", "1 database, 3 users")
        wait_for("the new accounts", lambda: has_the_new_accounts(lyon))


def test_two_sites_that_were_both_promoted_wait_until_one_is_chosen():
    with sites.local_pair() as (paris, lyon):
        paris.sql("create table t (site text)")
        lyon.wait_reads("select count(*) from t", "0")
        lyon.stop()
        paris.stop()
        for site, name in ((paris, "paris"), (lyon, "lyon")):
            start_read_only(site)
            site.ctl("site", "failover", "--accept-loss")
            site.sql(f"insert into t values ('{name}')")
            if site is paris:
                site.stop()
        start_read_only(paris)
        for site, name in ((paris, "paris"), (lyon, "lyon")):
            wait_for("a failed check", lambda site=site: "were promoted" in site.try_ctl("site", "status").stderr)
            site.wait_reads("select pg_is_in_recovery(), site from t", f"t|{name}")
        assert "only paris has will be set aside" in lyon.ctl("site", "failover", "--accept-loss")
        wait_in_step(paris, lyon)
        paris.wait_reads("table t", "lyon")
        assert list(pathlib.Path(paris.directory).glob("member-1/data.before-term-*"))


def start_read_only(site):
    pgherd("up", "--detach", "--timeout", "3", "--dir", site.directory, check=False)
    wait_for("a leader", site.site)
