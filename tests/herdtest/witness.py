"""Compares what `ctl status` says with what a client gets.

A client tries each member again and again. An attempt logs in as an ordinary user and commits a row, and fails unless that is
acknowledged within PATIENCE. Between two acknowledged attempts there may be an outage. It begins when the first failed attempt on the
member that acknowledged before it begins, and ends when the last failed attempt on the member that acknowledges after it begins.

A run of `ctl status` is blind if it lies wholly within an outage and exits with 0. The blind span is the time from the beginning of the
outage to the beginning of that run, so it is the time that pgherd had to notice the outage.
"""
import itertools
import subprocess
import threading
import time
from typing import NamedTuple

from . import paths
from .waiting import wait_for

PATIENCE = 2  # seconds
PAUSE = 0.4  # seconds between two attempts on a member, and between two runs of ctl status
USER, PASSWORD = "client", "client-secret"


class Attempt(NamedTuple):
    member: str
    began: float
    ended: float
    acknowledged: bool


class Sample(NamedTuple):
    began: float
    ended: float
    well: bool


class Verdict(NamedTuple):
    samples: int
    in_outages: int  # so many of them
    blind_span: float  # the longest, in seconds


def outages(attempts):
    """The beginning and the end of each."""
    acknowledged = sorted((attempt for attempt in attempts if attempt.acknowledged), key=lambda attempt: attempt.ended)
    for before, after in itertools.pairwise(acknowledged):
        failed = [attempt for attempt in attempts if not attempt.acknowledged and before.ended <= attempt.began <= after.ended]
        first = [attempt.began for attempt in failed if attempt.member == before.member]
        last = [attempt.began for attempt in failed if attempt.member == after.member]
        if first and last and min(first) < max(last):
            yield min(first), max(last)


def judge(attempts, samples):
    within = [(sample, begin) for begin, end in outages(attempts) for sample in samples if begin <= sample.began and sample.ended <= end]
    return Verdict(len(samples), len(within), max((sample.began - begin for sample, begin in within if sample.well), default=0.0))


def succeeds(words, patience):
    try:
        return subprocess.run(words, stdin=subprocess.DEVNULL, capture_output=True, timeout=patience, check=False).returncode == 0
    except subprocess.TimeoutExpired:
        return False


def run_as(cluster, member, user, password, statement):
    """Whether a new connection from the client's host carries the statement out in time."""
    conninfo = f"host={member.host.address} port={member.port} user={user} password={password} dbname=postgres"
    conninfo += " target_session_attrs=primary"  # or each attempt would leave an error in the log of a standby
    return succeeds(cluster.client.command([paths.psql(), "-Xw", "-c", statement, conninfo]), PATIENCE)


def status_is_well(cluster):
    return succeeds(cluster.ctl("status"), 60)


def prepare(cluster):
    leader = cluster.wait_healthy()
    leader.sql(f"create role {USER} login password '{PASSWORD}'; create table attempts (); grant insert on attempts to {USER}")


class Witness:
    """Watches while its context is entered."""

    def __init__(self, cluster):
        self.cluster, self.attempts, self.samples = cluster, [], []
        self.over = threading.Event()
        self.threads = [threading.Thread(target=self._attempt, args=[member]) for member in cluster.members]
        self.threads.append(threading.Thread(target=self._sample))

    def _attempt(self, member):
        while not self.over.is_set():
            began = time.monotonic()
            acknowledged = run_as(self.cluster, member, USER, PASSWORD, "insert into attempts default values")
            self.attempts.append(Attempt(member.name, began, time.monotonic(), acknowledged))
            self.over.wait(PAUSE)

    def _sample(self):
        while not self.over.is_set():
            began = time.monotonic()
            well = status_is_well(self.cluster)
            self.samples.append(Sample(began, time.monotonic(), well))
            self.over.wait(PAUSE)

    def wait_until_well(self, meanwhile):
        """Both must agree that it is. So no outage is left without an end, and a status that always fails does not pass."""
        def well():
            meanwhile()
            return any(sample.well and sample.began > now for sample in self.samples)
        now = time.monotonic()
        wait_for("an acknowledged attempt", lambda: any(attempt.acknowledged and attempt.began > now for attempt in self.attempts), 60)
        try:
            wait_for("ctl status to exit with 0", well, 180, every=PAUSE)
        except AssertionError as error:
            said = subprocess.run(self.cluster.ctl("status"), capture_output=True, text=True, timeout=60, check=False)
            raise AssertionError(f"{error}\n{said.stdout}{said.stderr}") from None

    def verdict(self):
        assert all(thread.is_alive() for thread in self.threads), "a thread of the witness has failed"
        return judge(list(self.attempts), list(self.samples))

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self.over.set()
        for thread in self.threads:
            thread.join()
