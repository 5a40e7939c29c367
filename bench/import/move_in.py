"""An import beside pg_dump, pg_restore and ANALYZE into the same cluster: the time until it is ready, the pause, and the steward's memory.
See docs/benchmarks.md."""
import argparse
import contextlib
import json
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import time
from typing import Any

from herdtest import backed_up, imports, paths
from herdtest.local import LocalHerd
from herdtest.waiting import wait_for

Figures = dict[str, Any]
PATIENCE = 7200
BYTES_PER_ROW = 295  # with its share of both indexes
JOBS = "4"


def load(source: imports.Source, tables: int, gb: float) -> None:
    rows = max(1, round(gb * 2**30 / BYTES_PER_ROW / tables))
    source.create("set synchronous_commit = off", f"""do $$ begin for n in 1..{tables} loop
            execute format('create table t%s (id serial, account int, at timestamptz, note text)', n);
            execute format('insert into t%s (account, at, note) select n * 7 %% 1000, now(), repeat(md5(n::text), 6) '
                           'from generate_series(1, {rows}) n', n);
            execute format('alter table t%s add primary key (id); create index on t%s (account)', n, n);
            commit;
        end loop; end $$""", "vacuum analyze", "reset role", "checkpoint")


def settle(herd: LocalHerd) -> None:
    position = herd.sql("checkpoint", "select pg_current_wal_flush_lsn()")
    behind = f"select count(*) from pg_stat_replication where replay_lsn < '{position}'"
    wait_for("the standbys to catch up", lambda: herd.sql(behind) == "0", PATIENCE, every=0.5)


def dump_and_restore(source: imports.Source, herd: LocalHerd) -> float:
    """Without compression, which is fastest here."""
    herd.sql("create role app", "create database by_hand")
    target = herd.primary_dsn("dbname=by_hand")
    with tempfile.TemporaryDirectory(prefix="pgherd-dump-") as folder:
        began = time.monotonic()
        for program, *words in (
                ("pg_dump", "--format=directory", "--compress=0", "--no-sync", f"--file={folder}/dump", imports.app_dsn(source.port)),
                ("pg_restore", "--dbname", target, f"{folder}/dump"), ("vacuumdb", "--analyze-only", "--quiet", "--dbname", target)):
            subprocess.run([os.path.join(paths.postgres_bin(), program), "--jobs", JOBS, *words], check=True)
        seconds = time.monotonic() - began
    herd.sql("drop database by_hand with (force)", "drop role app")
    return seconds


def peak_mb(pid: int) -> float:
    found = re.search(r"VmHWM:\s+(\d+)", pathlib.Path(f"/proc/{pid}/status").read_text())
    return int(found[1]) / 1024 if found else 0


def move_in(source: imports.Source, herd: LocalHerd) -> Figures:
    """The writer begins when the copy starts to follow the source, so that both copies have an idle source."""
    source.sql("set role app", "create table pgherd_writes_0 (run text not null, value bigint not null, written timestamptz default now())")
    began = time.monotonic()
    client = herd.begin_ctl(*imports.import_words(source, "--jobs", JOBS, user="postgres"))
    following = "select 1 from pg_stat_replication where write_lsn > '0/0'"
    wait_for("the replication", lambda: client.poll() is not None or source.sql(following), PATIENCE, every=0.5)
    writer = herd.writes(imports.app_dsn(source.port, herd.ports["member-1"]["gateway_port"]), patience="30s")
    said = client.communicate()[0]
    if client.returncode:
        raise ValueError(said)
    ready = time.monotonic()
    settle(herd)
    print(herd.ctl("import", "--cutover", "--force").splitlines()[-1], file=sys.stderr)
    writer.wait_for_a_write()
    report = writer.finish()
    return {"import_ready_s": ready - began, "longest_gap_s": report["longest_gap_s"],
            "steward_mb": max(map(peak_mb, herd.stewards())), "lost": report["lost"], "duplicated": report["duplicated"]}


def measure(gb: float, tables: int, members: int) -> Figures:
    with contextlib.closing(imports.Source(paths.postgres_bin(), max_wal_size="2GB")) as source, backed_up.cluster(members=members) as herd:
        herd.patience = PATIENCE
        load(source, tables, gb)
        size = int(source.sql("select pg_database_size('shop')")) / 2**30
        by_hand = dump_and_restore(source, herd)
        settle(herd)
        figures = move_in(source, herd)
        return {"gb": size, "tables": tables, "by_hand_s": by_hand, "ratio": figures["import_ready_s"] / by_hand, **figures}


def main() -> int:
    parser = argparse.ArgumentParser(prog="./dev bench import", description=__doc__)
    parser.add_argument("--gb", type=float, nargs="+", default=[0.5, 5], help="sizes of the database (default: 0.5 5)")
    parser.add_argument("--tables", type=int, default=1000, help="(default: 1000)")
    parser.add_argument("--members", type=int, default=2, help="of the cluster (default: 2)")
    parser.add_argument("--runs", type=int, default=1, help="for each size (default: 1)")
    arguments = parser.parse_args()
    faults = 0
    for gb in arguments.gb:
        for _ in range(arguments.runs):
            figures = measure(gb, arguments.tables, arguments.members)
            print(json.dumps({name: round(value, 2) for name, value in figures.items()}), flush=True)
            faults += figures["lost"] + figures["duplicated"]
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())
