"""The commands of docs/tutorial.md work as they are written. Only the cluster's directory is replaced, and a port that is taken."""
import contextlib
import json
import os
import re
import subprocess
from pathlib import Path

import pytest

from herdtest import paths, privileges
from herdtest.local import LocalHerd, pgherd
from herdtest.waiting import wait_for

# A block of commands, and the rows that the page shows as the end of its output.
STEP = re.compile(r"^```sh\n(.*?)^```\n(?:\n```text\n(.*?)^```)?", re.DOTALL | re.MULTILINE)
GATEWAY_PORT = 7432


def run(herd, commands):
    """Variables are carried from one block to the next, as in the reader's shell."""
    script = "set -a; . ./variables\n" + commands.replace("/var/tmp/pgherd-tutorial", herd.directory) + "export -p > variables"
    done = subprocess.run(["bash", "-e", "-c", script], cwd=herd.parent, input="", capture_output=True, text=True, timeout=180, check=False)
    assert done.returncode == 0, f"{commands}\n{done.stdout}{done.stderr}"
    return done.stdout


def gateway_port(herd):
    """The first gateway's port. It must be the tutorial's, unless the test shares the machine's network and that port is taken."""
    port = json.loads(Path(herd.directory, "cluster.json").read_text())["members"][0]["gateway_port"]
    assert port == GATEWAY_PORT or "namespaces" in privileges.lacking()
    return port


def wait_for_leader(herd, other_than):
    """Waits, as the reader would, until both standbys are synchronous and all checks pass."""
    def settled():
        roles = {name: row["Role"] for name, row in herd.members().items()}
        if sorted(roles.values()) != ["Leader", "Quorum Standby", "Quorum Standby"] or roles.get(other_than) == "Leader":
            return None
        return pgherd("ctl", "--dir", herd.directory, "status", check=False).returncode == 0 and min(roles, key=roles.get)
    return wait_for(f"a healthy cluster with a leader other than {other_than}", settled, 90)


@pytest.mark.journey
def test_the_tutorial_keeps_its_rows_through_a_switchover_a_failover_and_a_restore():
    *steps, (last, _) = STEP.findall(Path(paths.ROOT, "docs", "tutorial.md").read_text())
    assert sum(bool(rows) for _, rows in steps) == 2, "the page shows the rows after the failover and after the restore"
    with contextlib.closing(LocalHerd()) as herd:
        Path(herd.parent, "pgherd").symlink_to(os.path.abspath(paths.PGHERD))
        Path(herd.parent, "variables").write_text(f"PATH={herd.parent}:$PATH\n")
        leader = port = None
        for commands, rows in steps:
            assert run(herd, commands.replace(f":{GATEWAY_PORT}/", f":{port}/")).endswith(rows)
            port = gateway_port(herd)
            leader = wait_for_leader(herd, other_than=leader if re.search("ctl switchover|kill ", commands) else None)
        run(herd, last)
        assert not os.path.exists(herd.directory)
