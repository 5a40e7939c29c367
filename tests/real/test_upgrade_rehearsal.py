"""What the rehearsal of a major upgrade finds, reports and checks again. The tests follow one cluster, in their order."""
import os
import pathlib
import re
import signal

import pytest

from herdtest import programs, upgrades
from herdtest.backed_up import cluster, folder
from herdtest.gates import Gate, gated_programs
from herdtest.local import pgherd
from herdtest.paths import PGHERD
from herdtest.waiting import wait_for

NEW = programs.WITHOUT_LZ4_AND_LDAP


@pytest.fixture(scope="module")
def herd():
    with programs.using(postgres=programs.UPGRADABLE), cluster(members=2, pooler={"hold": "2s"}) as herd:
        yield herd


def check(herd):
    """The exit code of the rehearsal, and its last message."""
    herd.wait_healthy()
    done = pgherd("ctl", "--dir", herd.directory, "upgrade", "--to", str(NEW), "--postgres-bin", programs.postgres_bin(NEW), "--check",
                  check=False, patience=upgrades.PATIENCE)
    return done.returncode, done.stderr or done.stdout


def refusal(herd):
    code, said = check(herd)
    assert code != 0, said
    return said


def standby_shows(herd, parameter, value):
    standby, = set(herd.ports) - {herd.leader()}
    wait_for(parameter, lambda: value in herd.psql(herd.dsn(members=[standby]), f"SHOW {parameter}"))


def test_a_delayed_standby_is_refused(herd):
    herd.configure(postgresql__recovery_conf__recovery_min_apply_delay="1h")
    standby_shows(herd, "recovery_min_apply_delay", "1h")
    said = refusal(herd)
    herd.configure(postgresql__recovery_conf__recovery_min_apply_delay=None)
    standby_shows(herd, "recovery_min_apply_delay", "0")
    assert "delayed standby" in said


def test_an_archive_with_a_later_timeline_is_refused(herd):
    with folder() as archive:
        (archive / "00000002.history").write_text("1\t0/F0000000\tno recovery target specified\n")
        # Only the new version finds the file, so that the running standby does not follow that timeline.
        herd.configure(postgresql__recovery_conf__restore_command=f"grep -q {NEW} PG_VERSION && cp {archive}/%f %p")
        standby_shows(herd, "restore_command", str(archive))
        said = refusal(herd)
    assert "restore_command returns 00000002.history" in said


def test_a_library_that_a_role_preloads_is_tried(herd):
    herd.sql("CREATE ROLE auditor", "ALTER ROLE auditor SET session_preload_libraries = 'absent'")
    said = refusal(herd)
    herd.sql("DROP ROLE auditor")
    assert "session_preload_libraries of a role or database" in said


def test_an_authentication_method_that_the_new_build_lacks_is_refused(herd):
    rules = herd.data("pg_hba.conf")
    before = rules.read_text()
    rules.write_text(before + 'host all nobody 127.0.0.1/32 ldap ldapserver=127.0.0.1 ldapprefix="cn="\n')
    said = refusal(herd)
    rules.write_text(before)
    assert "would not start with" in said
    assert "ldap" in said


def test_values_that_were_compressed_under_an_earlier_setting_are_found_and_the_log_is_kept(herd):
    herd.sql("SET default_toast_compression = lz4; CREATE TABLE notes AS SELECT repeat('x', 10000) AS note")
    said = refusal(herd)
    herd.sql("DROP TABLE notes")
    assert "lacks LZ4" in said
    assert "public.notes" in said
    data = re.search(r"\(log: (.*)\.upgrade\.log\)", said)[1]
    upgrades.wait_until_tidy([data])
    assert "public.notes" in pathlib.Path(f"{data}.upgrade.log").read_text()


def test_the_pause_is_estimated_and_a_missing_backup_is_reported(herd):
    herd.sql("SELECT lo_create(0) FROM generate_series(1, 7)")
    code, said = check(herd)
    assert code == 0, said
    for text in ("7 large objects", "exceeds pooler.hold", "no backup"):
        assert text in said


def test_a_domain_that_would_be_checked_as_the_superuser_is_named(herd):
    herd.sql("CREATE ROLE tenant", "CREATE DOMAIN price AS int CHECK (VALUE > 0)", "ALTER DOMAIN price OWNER TO tenant")
    herd.wait_healthy()
    said = pgherd("ctl", "--dir", herd.directory, "upgrade", "--to", "18", "--postgres-bin", programs.postgres_bin(18), "--check",
                  patience=upgrades.PATIENCE).stdout
    assert 'public.price in database "postgres"' in said


def attempt(herd):
    gated = os.path.join(herd.parent, "bin")
    if not os.path.exists(gated):
        gated_programs(programs.postgres_bin(NEW), gated)
    return upgrades.Attempt(lambda *verb: [PGHERD, "ctl", "--dir", herd.directory, *verb], NEW, gated)


def test_a_slot_that_is_created_after_the_leaders_rehearsal_ends_the_upgrade(herd):
    standby, = set(herd.ports) - {herd.wait_healthy()}
    log = pathlib.Path(f"{herd.data()}.upgrade.log")
    log.unlink()
    with Gate(os.path.join(herd.directory, standby, "data"), "rehearsing") as gate, attempt(herd) as upgrading:
        wait_for("the leader's rehearsal", lambda: log.exists() and "This step is complete" in log.read_text(), 120)
        herd.sql("SELECT pg_create_physical_replication_slot('late')")
        gate.open()
        succeeded, said = upgrading.finish()
    herd.wait_healthy()
    herd.sql("SELECT pg_drop_replication_slot('late')")
    assert not succeeded
    assert 'slot "late"' in said


@pytest.mark.long
def test_ctl_does_not_report_success_while_a_standby_is_down(herd):
    standby, = set(herd.ports) - {herd.wait_healthy()}
    with Gate(os.path.join(herd.directory, standby, "data"), "starting") as gate, attempt(herd) as upgrading:
        gate.wait()
        wait_for("the last step to end", lambda: '"done"' in herd.get("upgrade"), 120)
        next(line for line in upgrading.process.stdout if f"{standby} did not start streaming" in line)
        upgrading.process.send_signal(signal.SIGINT)
        succeeded, said = upgrading.finish()
    assert not succeeded
    assert f"replication is not running on {standby}" in said
