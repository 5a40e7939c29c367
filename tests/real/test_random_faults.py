"""Random faults, one or two at a time. The seed is fixed; `./dev bench faults` hunts with new ones, for as long as you like."""
import contextlib
import random

import pytest

from herdtest import rounds, soaks, witness

SEED = soaks.length(817, 17)  # The short form's seed draws nine kinds of faults in its few rounds.
ROUNDS = soaks.length(5, 36)  # about a minute and a half, or ten minutes


def test_every_acknowledged_write_outlives_random_faults_and_the_cluster_comes_back_by_itself():
    dice = random.Random(SEED)
    with contextlib.closing(rounds.make_cluster()) as cluster:
        cluster.start()
        for number in range(1, ROUNDS + 1):
            print(f"{number:2} of {ROUNDS}: {rounds.strike(cluster, dice, 2)}", flush=True)
        rounds.verify_all(cluster)


@pytest.mark.parametrize("a, b, status, in_outages, blind_span", [
    ("++++++++++", "----------", "0000000000", 0, 0),  # a standby refuses all the time
    ("++-------+", "----------", "0001111110", 6, 0.25),
    ("++-------+", "----------", "0011110110", 6, 4.25),  # one wrong answer counts, also after right ones
    ("++--------", "-------+++", "0000000000", 4, 3.25),  # the outage ends with the last refusal of the next primary
    ("+---+----+", "----------", "0000000000", 5, 2.25),  # each outage counts from its own beginning
])
def test_the_witness_measures_how_long_the_status_misses_an_outage(a, b, status, in_outages, blind_span):
    """One character is a second: an attempt on each member, and then a run of ctl status with its exit code."""
    attempts = [witness.Attempt(name, second, second + 0.125, sign == "+") for name, signs in (("a", a), ("b", b)) for second, sign in enumerate(signs)]
    samples = [witness.Sample(second + 0.25, second + 0.5, code == "0") for second, code in enumerate(status)]
    assert witness.judge(attempts, samples) == (10, in_outages, blind_span)
