"""PostgreSQL is sized for the machine's memory, every setting of the user wins, and `ctl parameters` says which."""
import json
import pathlib

from herdtest.backed_up import cluster
from herdtest.waiting import wait_for


def shown(herd, name):
    row, = json.loads(herd.ctl("parameters", "--name", name, "--format", "json"))
    return row["Value"], row["Source"]


def test_the_memory_sets_defaults_that_every_other_source_overrides():
    with cluster() as herd:
        def expect(*wanted):
            wait_for(f"the value and source {wanted}", lambda: shown(herd, "effective_cache_size") == wanted)

        assert "memory_percent: 5\n" in herd.ctl("show-config")
        assert herd.try_ctl("edit-config", "--force", "-s", "postgresql.memory_percent=101").returncode != 0
        herd.configure(postgresql__memory_percent=50)
        wait_for("a pending restart", lambda: shown(herd, "shared_buffers")[1] == "restart pending")
        herd.ctl("restart", "--force")
        wait_for("the new size", lambda: shown(herd, "shared_buffers")[1] == "memory size")
        buffers = shown(herd, "shared_buffers")
        assert buffers[0] != "128MB"

        with herd.data("postgresql.base.conf").open("a") as file:
            file.write("effective_cache_size = 101MB\n")
        herd.ctl("reload", "--force")
        expect("101MB", "postgresql.base.conf")

        herd.write_document(parameters={"effective_cache_size": "102MB"})
        herd.ctl("apply", herd.document, "--force")
        expect("102MB", "dynamic configuration")
        assert shown(herd, "shared_buffers") == buffers

        agent = pathlib.Path(herd.directory, "member-1", "agent.yml")
        agent.write_text(agent.read_text().replace("\n  parameters:\n", "\n  parameters:\n    effective_cache_size: 103MB\n"))
        herd.ctl("reload", "--force")
        expect("103MB", "agent configuration")

        herd.sql("alter system set effective_cache_size = '104MB'", "select pg_reload_conf()")
        expect("104MB", "ALTER SYSTEM")

        # Like a cluster that an earlier release has created.
        herd.configure(postgresql__memory_percent=None)
        herd.stop()
        herd.begin()
        assert shown(herd, "shared_buffers") == ("128MB", "postgresql.base.conf")
        assert shown(herd, "maintenance_work_mem") == ("64MB", "default")
