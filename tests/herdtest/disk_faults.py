"""Damage to the disk of one member. Each fault is prepared while the member runs, and gives the function that strikes.

That function gives a description, and a function that says whether the damage is still on the disk."""
import os
import pathlib
import re
import shutil
import subprocess
import time

from . import faults

PAGE = 8192
COLD = ("ledger", "ledger_pkey")  # written once
HOT = ("pgherd_writes_{}",)  # of the current writer


def prepare(cluster):
    leader = cluster.wait_healthy()
    leader.sql("create table ledger as select n, md5(n::text) from generate_series(1, 5000) n; alter table ledger add primary key (n)")
    leader.sql("vacuum freeze analyze ledger")


def read_page(file, block):
    try:
        with open(file, "rb") as opened:
            return os.pread(opened.fileno(), PAGE, block * PAGE)
    except FileNotFoundError:
        return b""


def write_at(file, offset, content):
    with open(file, "r+b") as opened:
        os.pwrite(opened.fileno(), content, offset)


def relation_fault(damage):
    """A table that is being written is damaged on standbys only. A primary would fill the gap, and replicate that."""
    def fault(cluster, member, dice):
        name = dice.choice(COLD if member is cluster.leader() else COLD + HOT).format(len(cluster.writers) - 1)
        file = pathlib.Path(member.data_dir, member.sql(f"select pg_relation_filepath('{name}')"))

        def strike():
            used = [block for block in range(file.stat().st_size // PAGE) if any(read_page(file, block))]
            if not used:
                return f"{name} has no page on disk", lambda: False
            block = dice.choice(used)
            damage(file, block, dice)
            damaged = read_page(file, block)
            return f"{name}, block {block}", lambda: (page := read_page(file, block)) == damaged or not any(page)
        return strike
    fault.__name__ = damage.__name__
    return fault


@relation_fault
def bit_flipped(file, block, dice):
    offset = dice.randrange(PAGE)
    write_at(file, block * PAGE + offset, bytes([read_page(file, block)[offset] ^ 1 << dice.randrange(8)]))


@relation_fault
def page_overwritten(file, block, dice):
    write_at(file, block * PAGE, dice.randbytes(PAGE))


@relation_fault
def page_zeroed(file, block, dice):
    write_at(file, block * PAGE, bytes(PAGE))


@relation_fault
def relation_truncated(file, block, dice):
    os.truncate(file, block * PAGE + dice.choice([0, 512]))


@relation_fault
def relation_deleted(file, block, dice):
    file.unlink()


def wal_fault(damage):
    """It strikes the file that is being written. Whether harm remains shows when the members are compared."""
    def fault(cluster, member, dice):
        def strike():
            files = [file for file in pathlib.Path(member.data_dir, "pg_wal").iterdir() if re.fullmatch("[0-9A-F]{24}", file.name)]
            file = max(files, key=lambda file: file.stat().st_mtime_ns)
            damage(file, max(1, len(file.read_bytes().rstrip(b"\0"))), dice)
            return file.name, lambda: False
        return strike
    fault.__name__ = damage.__name__
    return fault


@wal_fault
def wal_truncated(file, used, dice):
    os.truncate(file, dice.randrange(used))


@wal_fault
def wal_deleted(file, used, dice):
    file.unlink()


def rolled_back(cluster, member, dice):
    """The volume is replaced by a snapshot that is some seconds old, and was taken while PostgreSQL was running."""
    snapshot = member.disk + ".snapshot"
    with faults.member_stopped(cluster, member):
        subprocess.run(["cp", "-a", "--sparse=always", member.disk, snapshot], check=True)
    age = dice.uniform(2, 10)
    time.sleep(age)
    if dice.random() < 0.5:
        cluster.wait_healthy().sql("select pg_switch_wal(); checkpoint", timeout=60)

    def strike():
        shutil.rmtree(member.disk)
        os.rename(snapshot, member.disk)
        return f"by {age:.0f} s", lambda: False
    return strike


WAL_FAULTS = [wal_truncated, wal_deleted]
DISK_FAULTS = [bit_flipped, page_overwritten, page_zeroed, relation_truncated, relation_deleted, *WAL_FAULTS, rolled_back]
