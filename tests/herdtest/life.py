"""A random life of a cluster with backups, and what the cluster held at each moment of it.

A writer inserts numbers all the time, except in quiet times. Each restore begins an era, which starts with what the restore left."""
import contextlib
import dataclasses
import hashlib
import math
import random
import shutil
import signal
import subprocess
import time

from . import privileges, processes
from .backed_up import heir
from .libpq import Refused
from .local import LocalHerd, kill
from .moments import iso
from .s3 import S3Server
from .waiting import meanwhile, wait_for

TIMELINE = "('x' || left(pg_walfile_name(pg_current_wal_insert_lsn()), 8))::bit(32)::int"


@dataclasses.dataclass
class Write:
    sent: float
    acknowledged: float = math.inf
    timeline: int | None = None


@dataclasses.dataclass
class Era:
    """It began on `timeline`, at some time between `asked` and `done`."""
    timeline: int
    asked: float
    done: float
    inherited: set


class Ledger:
    def __init__(self, herd):
        self.herd, self.writes, self.eras = herd, {}, [Era(1, 0, 0, set())]
        herd.sql("create table writes (n int primary key, timeline int) with (autovacuum_enabled = off)")

    def writing(self):
        return meanwhile(self._write)

    def _write(self, ended):
        while not ended.wait(0.05):
            with contextlib.suppress(Refused), self.herd.session() as session:
                while not ended.wait(0.02):
                    write = self.writes[number := len(self.writes) + 1] = Write(time.time())
                    write.timeline = int(session.value(f"insert into writes values ({number}, {TIMELINE}) returning timeline"))
                    write.acknowledged = time.time()

    def _fits(self, index, moment, rows):
        """Whether the cluster may have held these rows at the moment, if that era was live."""
        era, later = self.eras[index], self.eras[index + 1:index + 2]
        end = later[0].timeline if later else math.inf
        known = {number: write for number, write in list(self.writes.items()) if write.timeline}
        own = {number: write for number, write in known.items() if era.timeline <= write.timeline < end}
        over = (later and later[0].done < moment) or any(write.timeline >= end and write.acknowledged < moment for write in known.values())
        too_early = moment < era.asked or any(write.timeline < era.timeline and write.sent > moment for write in known.values())
        certain = era.inherited | {number for number, write in own.items() if write.acknowledged < moment}
        possible = {number for number, write in list(self.writes.items()) if write.sent <= moment and (number in own or not write.timeline)}
        return None if over or too_early else (sorted(certain - rows), sorted(rows - certain - possible))

    def check(self, moment, rows):
        verdicts = [verdict for index in range(len(self.eras)) if (verdict := self._fits(index, moment, rows))]
        assert ([], []) in verdicts, f"at {iso(moment)} these writes are missing, and these are too many: {verdicts}"


def rows_of(herd, condition="true"):
    return {int(number) for number in herd.sql(f"select n from writes where {condition}").split()}


class Directories:
    def __init__(self, folder):
        self.folder = folder / "repositories"
        self.folder.mkdir()
        privileges.give_to_server_user(self.folder)

    def repository(self, path):
        return {"path": str(self.folder / path)}

    @contextlib.contextmanager
    def away(self):
        self.folder.chmod(0)
        yield
        self.folder.chmod(0o755)

    def close(self):
        pass


class Bucket:
    def __init__(self, folder):
        self.server = S3Server(str(folder / "s3")).start()
        self.close = self.server.stop

    def repository(self, path):
        return {**self.server.repository(), "path": f"/{path}", "passphrase_file": self.server.write("passphrase", "of the backups")}

    @contextlib.contextmanager
    def away(self):
        self.server.stop()
        yield
        self.server.start()


class Life:
    """Tablespaces need a cluster of one, as the members of `up` share a machine. Switchovers need more."""

    def __init__(self, seed, storage, folder):
        self.random, self.storage, self.folder = random.Random(seed), storage, folder
        self.members = 3 if seed % 2 else 1
        self.herd, self.path = LocalHerd(), "first"
        self.claims = []  # path, first and last moment of each window that pgherd has shown

    def begin(self):
        self.herd.begin(members=self.members, parameters={"archive_timeout": "30"})
        self.ledger = Ledger(self.herd)
        self.down_and_up()
        self.herd.configure(pgherd__backup={"repositories": {"far": self.storage.repository(self.path)}, "queue": "64MB"})
        self.claim()

    def live(self, count):
        steps = [self.write, self.rest, self.kill, self.down_and_up, self.backup, self.expire, self.outage, self.change_path, self.restore,
                 self.restore, self.verify, self.switchover if self.members > 1 else self.tablespace]
        for step in [step for _ in range(math.ceil(count / len(steps))) for step in self.random.sample(steps, len(steps))][:count]:
            print(iso(time.time()), step.__name__, flush=True)
            with contextlib.nullcontext() if step in (self.rest, self.verify) or self.random.random() < 0.25 else self.ledger.writing():
                step()
                self.herd.wait_healthy(120)
            self.ledger.check(math.inf, rows_of(self.herd))
            if self.random.random() < 0.5:
                self.claim()

    def claim(self):
        """Notes a window that reaches the present. The look that is under way may still be at another path, so it takes the second."""
        for _ in range(2):
            since = time.time()
            self.herd.look()
            try:
                wait_for("a window up to the present", lambda since=since: self.herd.window()[1] > since, 180)
            except AssertionError as error:
                error.add_note(f"the steward says: {self.herd.duty()}")
                raise
        self.claims.append((self.path, *wait_for("the window", self.herd.window)))
        return self.claims[-1]

    def moment_in(self, begins, ends):
        near = [time for write in list(self.ledger.writes.values()) if begins < (time := write.acknowledged) < ends]
        near_restores = [time for era in self.ledger.eras for time in (era.asked + 0.5, era.done - 0.7) if begins < time < ends]
        return self.random.choice([begins, ends, *(self.random.uniform(begins, ends) for _ in range(3)),
                                   *(self.random.choice(times) for times in (near, near, near_restores) if times)])

    # --- what happens

    def write(self):
        time.sleep(1)

    def rest(self):
        time.sleep(2)

    def switchover(self):
        self.herd.ctl("switchover", "--force")

    def kill(self):
        leader = self.herd.leader()
        postmaster = self.herd.postmaster(leader)
        kill([postmaster] if self.random.random() < 0.5 else self.herd.agent_processes(leader) + self.herd.stewards())
        processes.wait_gone([postmaster])
        wait_for("a primary", lambda: self.herd.sql("select 1"), 120)

    def down_and_up(self):
        self.herd.stop()
        self.herd.start()

    def tablespace(self):
        name = f"space_{len(list(self.folder.iterdir()))}"
        (self.folder / name).mkdir()
        privileges.give_to_server_user(self.folder / name)
        self.herd.sql(f"create tablespace {name} location '{self.folder / name}'", f"alter table writes set tablespace {name}")

    def backup(self, kind=None):
        self.herd.ctl("backup", "--type", kind or self.random.choice(["full", "diff", "incr"]))

    def expire(self):
        """As if a day had passed: all but the newest full backup expire, and with them the earlier windows."""
        self.backup("full")
        self.herd.wait_backed_up()
        configuration = f"{self.herd.directory}/{self.herd.leader()}/steward/pgbackrest.conf"
        subprocess.run(privileges.as_server_user("pgbackrest", f"--config={configuration}", "--stanza=shop", "expire",
                                                 "--repo1-retention-full-type=count", "--repo1-retention-full=1"), check=True, cwd="/")
        self.claims = [claim for claim in self.claims if claim[0] != self.path]

    def outage(self):
        """The primary may die meanwhile, and more WAL may wait than the queue takes."""
        self.claim()
        with self.storage.away():
            for _ in range(self.random.choice([1, 7])):
                self.herd.sql("select txid_current()", "select pg_switch_wal()")
            self.random.choice([self.write, self.kill])()
            time.sleep(2)
        self.claim()

    def change_path(self):
        self.path = "second" if self.path == "first" else "first"
        self.herd.configure(pgherd__backup__repositories__far__path=self.storage.repository(self.path)["path"])
        self.claim()

    def restore(self):
        moment = self.moment_in(*self.claim()[1:])
        print("to", iso(moment), flush=True)
        asked = time.time()
        self.herd.ctl("restore", "--force", "--to", iso(moment))
        done = time.time()
        timeline = int(wait_for("a primary", lambda: self.herd.sql(f"select {TIMELINE}")))
        inherited = rows_of(self.herd, f"timeline < {timeline}")
        self.ledger.eras.append(Era(timeline, asked, done, inherited))
        self.ledger.check(moment, inherited)

    def verify(self):
        self.claim()
        self.herd.sql("select count(*) from writes", "checkpoint")
        table = self.herd.data(self.herd.sql("select pg_relation_filepath('writes')"))
        before = hashlib.sha256(table.read_bytes()).digest()
        assert "verified; the test restore took" in self.herd.ctl("verify")
        assert hashlib.sha256(table.read_bytes()).digest() == before

    # --- the end

    def lose_everything(self):
        """Nothing gets the time to archive its last WAL."""
        with self.ledger.writing():
            self.claim()
            family = [pid for name in self.herd.ports for pid in self.herd.agent_processes(name)]
            supervisor = processes.parent(family[0])
            processes.send(supervisor, signal.SIGSTOP)
            kill([supervisor, *processes.descendants(supervisor)])
        self.herd.close()
        for tablespace in self.folder.glob("space_*"):
            shutil.rmtree(tablespace)

    def check_a_moment(self):
        [(path, begins, ends)] = self.random.choices(self.claims, [ends - begins for _, begins, ends in self.claims])
        moment = self.moment_in(begins, ends)
        print(f"a new cluster from {path} at {iso(moment)}, in the window from {iso(begins)} to {iso(ends)}", flush=True)
        with heir(self.storage.repository(path), iso(moment)) as herd:
            self.ledger.check(moment, rows_of(herd))
