"""The steward shuts down cleanly while its duties are waiting."""
import contextlib
import pathlib
import re
import signal

from herdtest import processes
from herdtest.local import LocalHerd
from herdtest.waiting import wait_for


def test_the_steward_uses_no_freed_memory_when_it_is_stopped(monkeypatch, tmp_path):
    # glibc then overwrites all memory that is freed.
    monkeypatch.setenv("MALLOC_PERTURB_", "165")
    monkeypatch.setenv("GLIBC_TUNABLES", "glibc.malloc.tcache_count=0")
    spec = tmp_path / "cluster.yml"
    spec.write_text("members: 1\nusers: {owner: {}, reader: {reads: [shop]}}\ndatabases: {shop: {owner: owner}}\n")
    with contextlib.closing(LocalHerd()) as herd:
        herd.start(str(spec))
        wait_for("all duties", lambda: herd.ctl("status"))
        (steward,) = herd.stewards()
        processes.send(steward, signal.SIGTERM)
        wait_for("another steward", lambda: set(herd.stewards()) - {steward})
        logs = "".join(log.read_text() for log in pathlib.Path(herd.directory).rglob("*.log"))
    assert not re.findall(".*stopped unexpectedly.*", logs)
