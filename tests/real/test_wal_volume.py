"""Containers that keep their WAL on a volume of its own. The tests follow one cluster in their order."""
import pathlib
import shutil
import subprocess

import pytest

from herdtest import containers
from herdtest.containers import until
from herdtest.namespaces import sh

NOTES = "select string_agg(note, ',' order by note) from notes"


def volume(member):
    return pathlib.Path(member.place, "wal")


def data(member):
    return pathlib.Path(member.place, "state", "data")


def folders(member):
    """Those on the volume that have WAL."""
    return {path.parent for path in volume(member).rglob("0" * 7 + "?" * 17)}


def own_folder(member):
    folder = (data(member) / "pg_wal").resolve()
    assert folder in folders(member)
    return folder


def empty(directory):
    subprocess.run(["find", directory, "-mindepth", "1", "-delete"], check=True)


def replicates(cluster, note):
    """Gives the primary and the standby."""
    primary, standby = cluster.roles()
    assert primary.ask(None, f"insert into notes values ('{note}') returning note") == note
    until(standby, "the notes of the primary", lambda: standby.ask(None, NOTES) == primary.ask(None, NOTES))
    return primary, standby


@pytest.fixture(scope="module")
def cluster():
    """It begins without the variable."""
    with containers.pair() as cluster:
        cluster.roles()[0].ask(None, "create table notes (note text)")
        replicates(cluster, "a")
        for member in cluster.members:
            volume(member).mkdir()
            sh("mount", "-t", "tmpfs", "-o", "uid=0,gid=postgres,mode=2775", "none", str(volume(member)))
        try:
            yield cluster
        finally:
            for member in cluster.members:
                sh("umount", "--lazy", str(volume(member)))


def test_the_wal_of_members_with_data_moves_to_the_volume(cluster):
    for member in cluster.roles()[::-1]:
        member.stop()
        member.words.append(f"POSTGRES_INITDB_WALDIR={volume(member)}/pg_wal")
        member.start()
        cluster.roles()
    assert replicates(cluster, "b")[0].ask(None, NOTES) == "a,b"
    for member in cluster.members:
        assert folders(member) == {own_folder(member)}
        assert [path.name for path in data(member).glob("pg_wal*")] == ["pg_wal"]


def test_a_member_whose_data_volume_was_replaced_is_copied_and_drops_the_stale_wal(cluster):
    _, standby = cluster.roles()
    stale = own_folder(standby)
    standby.stop()
    empty(data(standby).parent)
    standby.start()
    replicates(cluster, "c")
    assert folders(standby) == {own_folder(standby)} != {stale}


def test_after_a_reinit_the_former_data_keeps_its_wal_until_it_is_deleted(cluster):
    primary, standby = cluster.roles()
    former = own_folder(standby)
    primary.ctl("reinit", "--force", "shop", standby.host.name)
    until(standby, "a new copy", lambda: folders(standby) - {former})
    replicates(cluster, "d")
    assert data(standby).with_suffix(".failed").joinpath("pg_wal").resolve() == former
    assert folders(standby) == {former, own_folder(standby)}
    shutil.rmtree(data(standby).with_suffix(".failed"))
    standby.stop()
    standby.start()
    replicates(cluster, "e")
    assert folders(standby) == {own_folder(standby)}


def test_a_member_that_has_lost_its_wal_stays_down_until_it_is_copied_anew(cluster):
    primary, standby = cluster.roles()
    lost = own_folder(standby)
    standby.stop()
    empty(lost)
    standby.start()
    until(standby, "a start that fails", lambda: "start failed" in [member["state"] for member in standby.get("/cluster")["members"]])
    assert standby.ask(None, "select 1") is None and (data(standby) / "PG_VERSION").exists()
    until(primary, "the order to be taken", lambda: primary.ctl("reinit", "--force", "shop", standby.host.name))
    replicates(cluster, "f")
    assert own_folder(standby) != lost


def test_a_restore_and_a_copy_from_the_backups_get_folders_of_their_own(cluster):
    cluster.back_up()
    primary, standby = replicates(cluster, "g")
    before, moment, notes = own_folder(primary), primary.ask(None, "select clock_timestamp()"), primary.ask(None, NOTES)
    replicates(cluster, "h")
    primary.ctl("restore", "--force", "--to", moment)
    primary, standby = replicates(cluster, "i")
    assert primary.ask(None, NOTES) == f"{notes},i"
    assert [path.resolve() for path in data(primary).parent.glob("data.before-*/pg_wal")] == [before]
    assert before in folders(primary) - {own_folder(primary)}

    primary.ctl("edit-config", "--force", "--set", "pgherd.backup.new_members=true")
    primary.ctl("backup")
    standby.stop()
    empty(data(standby).parent)
    standby.start()
    replicates(cluster, "j")
    assert "pgBackRest" in (data(standby) / "backup_label.old").read_text()
    assert folders(standby) == {own_folder(standby)}
