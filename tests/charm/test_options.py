"""Three units whose options all differ from their defaults. Some of them would hinder pgherd's own sessions: statements end after a
millisecond, transactions only read, and they are serializable, which a standby refuses."""
import json
import re
import subprocess
from urllib.parse import quote

import pytest
import yaml

from alone import Together
from juju import DISPATCH

# Where the next number or the last allowed word will not do.
CHOSEN = {"experimental_max_connections": 120, "memory_shared_buffers": 4096, "storage_old_snapshot_threshold": 60,
          "instance_default_text_search_config": "pg_catalog.german", "logging_client_min_messages": "debug1",
          "request_date_style": "German, DMY", "request_time_zone": "Asia/Kathmandu", "request_default_transaction_isolation": "serializable",
          "response_lc_monetary": "C.utf8", "response_lc_numeric": "C.utf8", "response_lc_time": "C.utf8",
          "storage_default_table_access_method": "heap"}  # PostgreSQL has no other
# What a person's session needs under these options.
PATIENT = "options=" + quote(r"-c statement_timeout=0 -c lock_timeout=0 -c default_transaction_read_only=off -c default_transaction_isolation=read\ committed")
OPTIONS = yaml.safe_load(subprocess.run([DISPATCH, "config"], stdout=subprocess.PIPE, check=True).stdout)["options"]
PARAMETERS = {name: found[1] for name, option in OPTIONS.items() if (found := re.match(r"The PostgreSQL parameter (\S+)\.( |$)", option["description"]))}
# These plugins need packages that the image does not have.
NOT_IN_THE_IMAGE = {"address_standardizer", "address_standardizer_data_us", "bool_plperl", "debversion", "hll", "hypopg", "icu_ext", "ip4r", "jsonb_plperl",
                    "orafce", "pg_similarity", "plperl", "plpython3u", "pltcl", "postgis", "postgis_raster", "postgis_tiger_geocoder", "postgis_topology",
                    "prefix", "rdkit", "tds_fdw", "timescaledb", "vector"}
PLUGINS = {name: found[1].split() for name, option in OPTIONS.items()
           if (found := re.match(r"Enables the extension (.+) in the databases of relations\.$", option["description"]))
           and name.removeprefix("plugin_").removesuffix("_enable") not in NOT_IN_THE_IMAGE}


def unusual(name):
    """An allowed value of the option that is not its default."""
    option = OPTIONS[name]
    if name in CHOSEN:
        return CHOSEN[name]
    if option["type"] == "boolean":
        return not option["default"]
    allowed = option["description"].partition("Allowed: ")[2].removesuffix(".")
    if option["type"] == "string":
        return next(word for word in reversed(allowed.split(", ")) if word != option["default"])
    step = 1 if option["type"] == "int" else 0.25
    most = float(allowed.partition(" to ")[2] or "inf")
    return option["default"] + (step if option["default"] + step <= most else -step)


def as_postgresql_shows(value):
    if isinstance(value, bool):
        return "on" if value else "off"
    return f"{value:g}" if isinstance(value, float) else str(value)


@pytest.fixture(scope="module")
def charm():
    charm = Together(3)
    try:
        charm.until("three active units", charm.is_active, 120)
        charm.password = charm.juju.action("pgherd/0", "get-password")[0]["password"]
        yield charm
    finally:
        charm.close()


def configure(charm, options):
    charm.juju.change(config={**charm.juju.state["config"], **options})
    charm.everywhere("config-changed")


def ask(charm, unit, statement, database="postgres"):
    return charm.psql(f"postgresql://operator:{charm.password}@x/{database}?{PATIENT}", statement, unit=unit).stdout.strip()


def settings(charm, unit):
    """Those that a new session gets. The session's own changes do not count in `reset_val`."""
    done = charm.containers[unit].run(["psql", "-XAtwq", f"postgresql://operator:{charm.password}@127.0.0.1/postgres", "-c", "set statement_timeout = 0",
                                       "-c", "set default_transaction_isolation = 'read committed'", "-c", "select json_object_agg(name, reset_val) from pg_settings"])
    return json.loads(done.stdout or "{}")


def test_an_option_that_needs_a_restart_costs_one_switchover(charm):
    def timeline():
        return int(ask(charm, charm.primary(), "select left(pg_walfile_name(pg_current_wal_lsn()), 8)"), 16)
    former, before = charm.primary(), timeline()
    configure(charm, {"memory_shared_buffers": 2048})
    charm.until("the restarts", lambda: all(settings(charm, unit).get("shared_buffers") == "2048" for unit in charm.containers) and charm.is_active(), 120)
    # Juju's statuses change only when hooks run, so they may still be those from before the switchover.
    charm.until("the new statuses", lambda: charm.juju.status(former) == ("active", "Standby") and charm.is_active())
    assert timeline() == before + 1


def test_every_option_reaches_all_servers(charm):
    wanted = {parameter: as_postgresql_shows(unusual(name)) for name, parameter in PARAMETERS.items()}
    assert len(wanted) >= 120
    configure(charm, {**{name: unusual(name) for name in PARAMETERS}, **dict.fromkeys(PLUGINS, True)})

    def differences():
        found = {unit: settings(charm, unit) for unit in charm.containers}
        return [(unit, name, value, found[unit].get(name)) for unit in found for name, value in wanted.items() if found[unit].get(name) != value]
    try:
        charm.until("the restarts", lambda: not differences() and charm.is_active(), 120)
    except AssertionError as late:
        pytest.fail(f"{differences()[:20]}\n{late}")


def test_an_application_gets_its_login_and_every_extension_of_the_image(charm):
    chosen = charm.juju.put_secret("login", {"entity-name": "kim", "password": "x"})
    charm.juju.relate("database:4", "shop", {"database": "shop", "requested-entity-secret": chosen})
    charm.hook("pgherd/0", "database-relation-changed", JUJU_RELATION_ID="database:4")
    charm.until("credentials", lambda: charm.juju.data("database:4").get("secret-user"))
    uri = charm.juju.secret(charm.juju.data("database:4")["secret-user"])["content"]["uris"]
    wanted = {"plpgsql", *(extension for extensions in PLUGINS.values() for extension in extensions)}
    charm.until("the extensions", lambda: set(ask(charm, charm.primary(), "select extname from pg_extension", "shop").split()) == wanted)
    done = charm.psql(f"{uri}?{PATIENT}", "create table audited as select similarity('word', 'word') as n; table audited", unit=charm.primary())
    assert done.stdout.split()[-1:] == ["1"], done.stderr


def test_the_audit_log_tells_what_an_application_has_made(charm):
    charm.until("its line", lambda: re.search("AUDIT: SESSION,.*,DDL,CREATE TABLE AS,TABLE,public.audited", charm.containers[charm.primary()].log_text()))


def test_no_hash_of_a_password_is_logged_although_all_statements_are(charm):
    charm.password = charm.juju.action("pgherd/0", "set-password")[0]["password"]
    charm.until("the new password", lambda: all(ask(charm, unit, "select 1") == "1" for unit in charm.containers))
    for container in charm.containers.values():
        assert "SCRAM-SHA-256$" not in container.log_text()


def test_a_plugin_that_the_image_lacks_is_named_until_it_is_switched_off(charm):
    configure(charm, {"plugin_rdkit_enable": True})
    charm.until("the complaint", lambda: any(word == "blocked" and "rdkit" in text for word, text in charm.statuses()))
    configure(charm, {"plugin_rdkit_enable": False})
    charm.until("its end", charm.is_active)


def test_all_units_have_metrics(charm):
    for container in charm.containers.values():
        charm.until("metrics", lambda: "\npg_replication_lag_seconds" in container.run(["curl", "-s", "http://127.0.0.1:9187/metrics"]).stdout)


def test_a_backup_reads_a_standby(charm, bucket):
    charm.relate_s3(bucket)
    assert charm.juju.action("pgherd/0", "create-backup") == ({"backup-status": "backup created"}, None)
    assert charm.last_backup_has_read_a_standby()
    charm.unrelate_s3()


def test_a_primary_whose_data_is_wiped_is_replaced_and_comes_back_as_a_copy(charm):
    former = charm.primary()
    container = charm.containers[former]
    data = ask(charm, former, "show data_directory")
    container.ask_pebble("stop", "postgresql")
    container.run(["rm", "-r", data]).check_returncode()
    container.ask_pebble("start", "postgresql")
    charm.until("the copy", lambda: ask(charm, former, "select n, pg_is_in_recovery() from audited", "shop") == "1|t" and charm.is_active(), 120)
