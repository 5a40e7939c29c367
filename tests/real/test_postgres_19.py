"""PostgreSQL 19, which only Debian experimental has. test_versions.py and test_import.py have further tests of it."""
import pytest

from herdtest import backed_up, programs
from herdtest.local import kill
from herdtest.waiting import wait_for

pytestmark = pytest.mark.programs(postgres=18, pgbackrest="newest")


def upgrade(herd, *words):
    return herd.ctl("upgrade", "--to", "19", "--postgres-bin", programs.postgres_bin(19), *words)


def test_a_cluster_of_18_is_upgraded_under_writes_and_then_fails_over_and_restores():
    with (backed_up.folder() as repository,
          backed_up.cluster(members=3, backup=backed_up.into(repository), parameters={"escape_string_warning": False}) as herd):
        herd.wait_backed_up()
        herd.configure(primary_start_timeout=0)
        writer = herd.writes(herd.dsn("gateway_port"))
        upgrade(herd, "--force")
        leader = herd.wait_healthy()
        assert (herd.sql("show server_version_num")[:2], herd.sql("show max_locks_per_transaction")) == ("19", "128")
        wait_for("a quorum of two", lambda: [row["Role"] for row in herd.members().values()].count("Quorum Standby") == 2)
        kill([herd.postmaster(leader)])
        wait_for("another leader", lambda: herd.healthy() not in (None, leader))
        writer.wait_for_a_write()
        report = writer.finish()
        assert (report["lost"], report["duplicated"]) == (0, 0), report
        assert "is complete" in herd.ctl("backup")
        assert "verified; the test restore took" in herd.ctl("verify")


def test_the_rehearsal_warns_of_a_lock_limit_that_would_be_halved():
    with backed_up.cluster(parameters={"max_locks_per_transaction": 256}) as herd:
        assert "half as many locks" in upgrade(herd, "--check")


@pytest.mark.programs(postgres=19, pgbackrest="newest")
def test_the_slot_for_conflict_detection_moves_with_the_primary():
    def holders():
        query = "select count(*) from pg_replication_slots where slot_name = 'pg_conflict_detection'"
        return [member for member in herd.ports if herd.psql(herd.dsn(members=[member]), query) == "1"]

    with backed_up.cluster(members=2) as herd:
        herd.sql("create subscription s connection 'host=127.0.0.1 port=1' publication p with (connect = false, retain_dead_tuples)")
        wait_for("the slot", holders)
        herd.ctl("switchover", "--force")
        leader = herd.wait_healthy()
        wait_for("the slot on the new primary", lambda: leader in holders())
        assert holders() == [leader]
