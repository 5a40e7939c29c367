"""Random lives of a cluster with backups (herdtest/life.py). Then all is lost but the repository, and each moment that pgherd had called
restorable makes a new cluster with exactly the writes of that moment.

The long form makes 200 new clusters. A seed fixes the steps of a life, but not their timing. For other ones: PGHERD_SEEDS=7,8"""
import contextlib
import os

import pytest

from herdtest import backed_up, programs, soaks
from herdtest.life import Bucket, Directories, Life

SEEDS = [int(seed) for seed in os.environ.get("PGHERD_SEEDS", "").split(",") if seed]
KINDS = [("oldest", Directories), ("newest", Bucket)]
SHORT = [("newest", Bucket, 4)]
LONG = [(end, storage, first + seed) for end, storage, first in [
    ("oldest", Directories, 10), ("oldest", Bucket, 20), ("newest", Directories, 30), ("newest", Bucket, 40)] for seed in range(5)]
LIVES = [(end, storage, seed) for end, storage in KINDS for seed in SEEDS] or soaks.length(SHORT, LONG)


@pytest.mark.parametrize(("end", "storage", "seed"), LIVES)
def test_each_moment_that_was_called_restorable_makes_a_new_cluster_with_its_writes(end, storage, seed):
    with programs.using(postgres=end, pgbackrest=end), backed_up.folder() as folder, contextlib.closing(storage(folder)) as place:
        life = Life(seed, place, folder)
        with contextlib.closing(life.herd):
            life.begin()
            life.live(12)
            life.lose_everything()
        for _ in range(soaks.length(4, 10)):
            life.check_a_moment()
