"""How long writes stop in a major upgrade: pgherd and pg_upgrade by hand in turn, in one run, on this machine. See docs/benchmarks.md."""
import argparse
import contextlib
import json
import os
import pathlib
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from typing import Any

from herdtest import programs
from herdtest.cluster import free_ports
from herdtest.local import LocalHerd
from herdtest.net import Loopback
from herdtest.waiting import wait_for
from herdtest.writer import Writer

Figures = dict[str, Any]
PATIENCE = 3600
PAGE = 8192
LABELS = ("system", "pair", "gb", "run")


def run(*words: str, cwd: str = "/") -> str:
    done = subprocess.run(words, stdin=subprocess.DEVNULL, capture_output=True, text=True, cwd=cwd, timeout=PATIENCE, check=False)
    if done.returncode:
        raise ValueError(f"{' '.join(words)}: exit {done.returncode}\n{done.stdout}{done.stderr}")
    return done.stdout.strip()


def postgres_bin(major: str) -> str:
    return str(programs.postgres_bin(programs.UPGRADABLE if major == "15" else major))


def program(major: str, name: str) -> str:
    return os.path.join(postgres_bin(major), name)


def sql(dsn: str, *commands: str) -> str:
    words = [word for command in commands for word in ("-c", command)]
    return run(program("oldest", "psql"), "-XAtq", "-v", "ON_ERROR_STOP=1", *words, dsn)


def load(dsn: str, tables: int, gb: float) -> int:
    """Gives the number of rows. Each has a page to itself, so the files get their size with a tenth of the WAL."""
    rows = max(1, round(gb * 2**30 / PAGE / tables))
    sql(dsn, "set synchronous_commit = off", f"""do $$ begin for n in 1..{tables} loop
            execute format('create table t%s (id int primary key, filler char(700)) with (fillfactor = 10)', n);
            execute format('insert into t%s select id, md5(id::text) from generate_series(1, {rows}) id', n);
            commit;
        end loop; end $$""", "vacuum analyze", "checkpoint")
    return rows * tables


def wait_for_replay(primary: str) -> None:
    position = sql(primary, "select pg_current_wal_flush_lsn()")
    caught_up = f"select count(*) from pg_stat_replication where replay_lsn >= '{position}'"
    wait_for("both standbys to catch up", lambda: sql(primary, caught_up) == "2", PATIENCE, every=0.5)


def inspect(primary: str, members: list[str], major: str, tables: int, rows: int) -> Figures:
    """How many members pg_amcheck has a complaint about, and how many rows are missing on all of them."""
    sql(primary, "create extension amcheck")
    wait_for_replay(primary)
    count = f"""select sum(substring(query_to_xml('select count(*) from t' || n, false, true, '')::text from '<count>(\\d+)')::int)
                from generate_series(1, {tables}) n"""
    damaged = 0
    for member in members:
        if (found := sql(member, "select current_setting('server_version_num')::int / 10000")) != major:
            raise ValueError(f"{member} runs PostgreSQL {found}")
        try:
            run(program(major, "pg_amcheck"), "--heapallindexed", member)
        except ValueError as complaint:
            print(complaint, file=sys.stderr)
            damaged += 1
    return {"amcheck_failed": damaged, "rows_missing": sum(abs(rows - int(sql(member, count))) for member in members)}


def under_writes(dsn: str, directory: str, upgrade: Callable[[], object]) -> Figures:
    writer = Writer(Loopback(), dsn, directory, 0, patience=f"{PATIENCE}s", duration=f"{2 * PATIENCE}s").start()
    try:
        time.sleep(2)
        began = time.monotonic()
        upgrade()
        whole = time.monotonic() - began
        writer.wait_for_a_write()
        report = writer.finish()
    finally:
        writer.kill()
    return {"gap_s": report["longest_gap_s"], "whole_again_s": whole, "errors": sum(report["errors"].values()), "lost": report["lost"]}


def with_pgherd(old: str, new: str, tables: int, gb: float, logs: str | None) -> Figures:
    herd: Any = LocalHerd()
    herd.patience = PATIENCE
    os.environ["POSTGRES_BIN"] = postgres_bin(old)
    with contextlib.closing(herd):
        try:
            document = pathlib.Path(herd.parent, "cluster.yml")
            document.write_text(json.dumps({"members": 3}))
            herd.start(str(document))
            herd.wait_healthy(180)
            primary = herd.dsn(more="target_session_attrs=read-write")
            rows = load(primary, tables, gb)
            wait_for_replay(primary)
            wait_for("a cluster that is well", lambda: herd.ctl("status"), PATIENCE, every=1)
            figures = under_writes(herd.dsn("pooler_port"), herd.parent,
                                   lambda: herd.ctl("upgrade", "--to", new, "--postgres-bin", postgres_bin(new), "--force"))
            return figures | inspect(primary, [herd.dsn(members=[name]) for name in herd.ports], new, tables, rows)
        finally:
            for log in pathlib.Path(herd.directory).glob("**/*.log") if logs else []:
                name = "-".join(log.relative_to(herd.directory).parts)
                shutil.copy(log, f"{logs}-{name}")


class Manual:
    """The quickest that pg_upgrade's manual offers without rsync. The new directory is ready beforehand, no old standby has to be
    stopped, and the first new standby is copied alone, since commits wait for it."""

    def __init__(self, old: str, new: str) -> None:
        self.directory = tempfile.mkdtemp(prefix="pgherd-by-hand-")
        shutil.chown(self.directory, "postgres", "postgres")
        self.old, self.new = old, new
        self.ports: list[int] = free_ports(3)
        self.members = [f"host=127.0.0.1 port={port} user=postgres dbname=postgres" for port in self.ports]

    def run(self, major: str, name: str, *words: str) -> None:
        run("runuser", "-u", "postgres", "--", program(major, name), *words, cwd=self.directory)

    def start(self, major: str, data: str, port: int, more: str = "") -> None:
        self.run(major, "pg_ctl", "start", "-w", "-D", data, "-l", f"{data}.log", "-o", f"-p {port} -k {self.directory} {more}")

    def begin(self) -> None:
        for major, data in ((self.old, "old"), (self.new, "new")):
            self.run(major, "initdb", "--data-checksums", "--encoding=UTF8", "--locale=C.UTF-8", "-D", data)
        self.start(self.old, "old", self.ports[0])

    def upgrade(self) -> None:
        self.run(self.old, "pg_ctl", "stop", "-w", "-t", str(PATIENCE), "-m", "fast", "-D", "old")
        self.run(self.new, "pg_upgrade", "--link", f"--jobs={os.cpu_count()}", "-b", postgres_bin(self.old),
                 "-d", "old", "-D", "new")
        self.start(self.new, "new", self.ports[0], "-c synchronous_standby_names='ANY 1 (*)' -c wal_keep_size=1GB")
        for port in self.ports[1:]:
            self.run(self.new, "pg_basebackup", "-d", self.members[0], "-D", f"standby-{port}", "--checkpoint=fast", "-R")
            self.start(self.new, f"standby-{port}", port)
        wait_for_replay(self.members[0])

    def close(self) -> None:
        for lock in pathlib.Path(self.directory).glob("*/postmaster.pid"):
            self.run(self.new, "pg_ctl", "stop", "-w", "-m", "immediate", "-D", str(lock.parent))
        shutil.rmtree(self.directory)


def by_hand(old: str, new: str, tables: int, gb: float, _logs: str | None) -> Figures:
    with contextlib.closing(Manual(old, new)) as manual:
        manual.begin()
        rows = load(manual.members[0], tables, gb)
        figures = under_writes(manual.members[0], manual.directory, manual.upgrade)
        return figures | inspect(manual.members[0], manual.members, new, tables, rows)


SYSTEMS = {"pgherd": with_pgherd, "by-hand": by_hand}


def measure(options: argparse.Namespace) -> Iterator[Figures]:
    for old, new in options.pair or [("15", "18"), ("17", "18")]:
        for gb in options.size or [0.5, 5.0]:
            for number in range(options.runs):
                for system in options.system or SYSTEMS:
                    os.sync()
                    labels = dict(zip(LABELS, (system, f"{old} to {new}", gb, number), strict=True))
                    logs = options.logs and os.path.join(options.logs, f"{old}-{new}-{gb}-{number}")
                    yield labels | SYSTEMS[system](old, new, options.tables, gb, logs)


def report(singles: list[Figures]) -> None:
    groups: dict[tuple[str, float, str], list[Figures]] = {}
    for single in singles:
        groups.setdefault((single["pair"], single["gb"], single["system"]), []).append(single)
    times, counts = ("gap_s", "whole_again_s"), ("errors", "lost", "rows_missing", "amcheck_failed")
    print(f"\n{'pair':<10}{'GB':<6}{'system':<9}{'runs':<6}" + "".join(f"{name + ': median (min-max)':<34}" for name in times)
          + "".join(f"{name:<16}" for name in counts).rstrip())
    for (pair, gb, system), runs in groups.items():
        series = [[single[name] for single in runs] for name in times]
        cells = [f"{statistics.median(values):.2f} ({min(values):.2f}-{max(values):.2f})".ljust(34) for values in series]
        cells += [f"{sum(single[name] for single in runs):<16}" for name in counts]
        print(f"{pair:<10}{gb:<6}{system:<9}{len(runs):<6}{''.join(cells).rstrip()}")


def pair_of_versions(text: str) -> tuple[str, str]:
    old, _, new = text.partition(":")
    if not {old, new} <= set(programs.POSTGRES_MAJORS) or old >= new:
        raise argparse.ArgumentTypeError(f"write OLD:NEW with an older and a newer one of {', '.join(programs.POSTGRES_MAJORS)}")
    return old, new


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="./dev bench upgrade", description=__doc__)
    parser.add_argument("--runs", type=int, default=1, help="of each pair, size and system (default: %(default)s)")
    parser.add_argument("--system", action="append", choices=SYSTEMS)
    parser.add_argument("--pair", action="append", type=pair_of_versions, metavar="OLD:NEW", help="default: 15:18 and 17:18")
    parser.add_argument("--size", action="append", type=float, metavar="GB", help="of the tables together (default: 0.5 and 5)")
    parser.add_argument("--tables", type=int, default=1000, help="each with a primary key (default: %(default)s)")
    parser.add_argument("--json", metavar="FILE")
    parser.add_argument("--logs", metavar="DIRECTORY", help="keeps the members' logs there")
    options = parser.parse_args()
    if min(options.runs, options.tables, *(options.size or [1])) <= 0:
        parser.error("--runs, --size and --tables must be more than 0")
    return options


def main() -> int:
    options = parse_options()
    if options.logs:
        os.makedirs(options.logs, exist_ok=True)
    singles = []
    for single in measure(options):
        singles.append(single)
        print(json.dumps(single), flush=True)
    report(singles)
    print(f"\nmachine: {os.cpu_count()} cores, load {os.getloadavg()[0]:.1f}; {options.tables} tables, a write every 10 ms")
    if options.json:
        pathlib.Path(options.json).write_text(json.dumps(singles, indent=1))
    return int(any(single["lost"] != 0 or single["rows_missing"] or single["amcheck_failed"] for single in singles))


if __name__ == "__main__":
    sys.exit(main())
