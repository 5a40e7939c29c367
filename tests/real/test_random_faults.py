"""Random faults, one or two at a time. The seed is fixed; `./dev bench faults` hunts with new ones, for as long as you like."""
import contextlib
import random

from herdtest import rounds, soaks

SEED = soaks.length(817, 17)  # The short form's seed draws nine kinds of faults in its few rounds.
ROUNDS = soaks.length(5, 36)  # about a minute and a half, or ten minutes


def test_every_acknowledged_write_outlives_random_faults_and_the_cluster_comes_back_by_itself():
    dice = random.Random(SEED)
    with contextlib.closing(rounds.make_cluster()) as cluster:
        cluster.start()
        for number in range(1, ROUNDS + 1):
            print(f"{number:2} of {ROUNDS}: {rounds.strike(cluster, dice, 2)}", flush=True)
        rounds.verify_all(cluster)
