"""A second operation during or right after the first, and power cuts that lose unsynced writes.

Either operation may be refused. Afterwards the status is OK by itself, all members have each acknowledged commit, what has reported
success has happened, withdrawn access is still withdrawn, and a last backup restores the same rows."""
import contextlib
import os
import tempfile

import pytest

from herdtest import pairs
from herdtest.pairs import Pair
from herdtest.power import VolatileDisk

pytestmark = pytest.mark.needs("namespaces")

SEEDS = (1, 2, 3)


@pytest.mark.parametrize("keeps_metadata", [False, True])
def test_a_power_cut_loses_exactly_what_was_not_synced(keeps_metadata):
    with tempfile.TemporaryDirectory() as folder, contextlib.closing(VolatileDisk(folder)) as disk:
        with open(disk.path / "synced", "wb", buffering=0) as file:
            file.write(b"kept")
            os.fsync(file.fileno())
        (disk.path / "unsynced").write_bytes(b"lost")
        disk.cut_power(keeps_metadata)
        found = {path.name: path.read_bytes() for path in disk.path.glob("*synced")}
        assert found.pop("synced") == b"kept" and found in ({}, {"unsynced": b""})


@pytest.mark.short
def test_a_switchover_is_refused_during_a_restore():
    errors = pairs.play(Pair("restore", "switchover", 0.5))
    assert list(errors) == ["switchover"] and "a restore is in progress" in errors["switchover"]


@pytest.mark.short
@pytest.mark.parametrize("pair", [Pair("switchover", "power_cut", 0.3), Pair("restore", "site_failover", None)], ids=str)
def test_a_chosen_pair(pair):
    pairs.play(pair)


@pytest.mark.long
@pytest.mark.parametrize("pair", [pytest.param(pair, id=f"seed{seed}-{pair}") for seed in SEEDS for pair in pairs.draw(seed)])
def test_a_drawn_pair(pair):
    pairs.play(pair)
