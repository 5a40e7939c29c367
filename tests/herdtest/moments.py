"""A writer that knows what was there at each moment, and restores to such moments."""
import contextlib
import datetime
import pathlib
import random
import shutil
import time

from .libpq import Refused
from .waiting import meanwhile, wait_for


class Moments:
    """Writes numbers one by one, and remembers when each was sent and when it was acknowledged."""

    def __init__(self, herd):
        self.herd = herd
        self.sent, self.acknowledged = {}, {}
        with herd.session() as session:
            session.value("create table moments (n int); select 1")

    def writing(self):
        return meanwhile(self._write)

    def _write(self, ended):
        while not ended.is_set():
            with contextlib.suppress(Refused), self.herd.session() as session:
                while not ended.is_set():
                    number = len(self.sent) + 1
                    self.sent[number] = time.time()
                    session.value(f"insert into moments values ({number}) returning n")
                    self.acknowledged[number] = time.time()
                    time.sleep(0.002)

    def any(self):
        """A moment at which writing was under way."""
        times = sorted(self.acknowledged.values())
        return random.uniform(times[5], times[-5])

    def settle(self):
        """Forgets what the cluster does not have, such as commits that an asynchronous failover has lost. Gives what it has."""
        with self.herd.session() as session:
            text = session.value("select coalesce(string_agg(n::text, ' '), '') from moments")
        there = {int(number) for number in text.split()}
        self.acknowledged = {number: at for number, at in self.acknowledged.items() if number in there}
        return there

    def check(self, moment):
        """Compares what the cluster has with what was there at the moment; from now on only that exists."""
        expected = {number for number, at in self.acknowledged.items() if at < moment}
        there = self.settle()
        missing = expected - there
        too_many = {number for number in there if self.sent[number] > moment}
        assert not missing and not too_many, f"restored to {iso(moment)}: missing {missing}, too many {too_many}"


def iso(moment):
    return datetime.datetime.fromtimestamp(moment, datetime.timezone.utc).isoformat()


def restore_to_random_moments(herd, count):
    """Through many timelines: each restore begins one, and between them another member becomes the leader."""
    moments, times = Moments(herd), []
    for number in range(count):
        with moments.writing():
            time.sleep(2)
            if number % 3 == 1:
                herd.ctl("switchover", "--force")
                time.sleep(1)
        wait_for("a healthy cluster", herd.healthy, 60)
        moment = moments.any()
        times.append(herd.restore(iso(moment)))
        moments.check(moment)
        for former_data in pathlib.Path(herd.directory).glob("member-*/data.*/"):  # twenty of each would fill the disk
            shutil.rmtree(former_data)
        print(f"{number + 1}: restored to {iso(moment)}; writes after {times[-1][0]:.1f} s, three members after {times[-1][1]:.1f} s",
              flush=True)
    return times
