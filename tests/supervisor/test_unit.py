"""The supervisor as the main process of a systemd unit."""
import contextlib
import shlex
import socket
import sys

import pytest

from herdtest.manager import Manager
from herdtest.waiting import wait_for

pytestmark = pytest.mark.journey

REPORT = r"""
import os, socket, time
socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM).sendto(b"STATUS=well\nSTOPPING=1\xff", "\0" + os.environ["PGHERD_STATUS_SOCKET"][1:])
time.sleep(600)
"""


def service(script, **more):
    return {"override": "replace", "startup": "enabled", "command": shlex.join(["sh", "-c", script]), **more}


@pytest.fixture
def manager(tmp_path):
    with contextlib.closing(Manager(str(tmp_path / "notify"))) as manager:
        yield manager


@pytest.fixture
def unit(make, manager):
    def start(**services):
        return make(start=False, layers={"001-unit.yaml": {"services": services}},
                    environment={"NOTIFY_SOCKET": manager.address, "PGHERD_REQUIRE_SERVICE": "1"}).start(wait=False)
    return start


def test_the_start_fails_with_the_reasons_if_no_service_runs(unit, manager):
    assert unit(a=service("echo one; echo no access; exit 3"), b=service("", command="/missing")).wait() == 1
    manager.wait_status("FAILED: service a exited with code 3: no access; FAILED: service b cannot be started: .*")
    assert "READY=1" not in manager.heard


def test_a_crash_loop_is_shown_without_a_break_and_takes_no_other_service_down(unit, manager):
    daemon = unit(a=service("echo >>starts; echo no access; exit 3", before=["b"], **{"backoff-limit": "50ms"}), b=service("sleep 600"))
    wait_for("readiness", lambda: "READY=1" in manager.heard and len(daemon.read("starts")) > 3)
    manager.wait_status("FAILED: service a exited with code 3: no access; running b")
    shown, starts = manager.statuses(), len(daemon.read("starts"))
    wait_for("more crashes", lambda: len(daemon.read("starts")) > starts + 3)
    assert manager.statuses() == shown
    daemon.act("stop", "a")
    manager.wait_status("service a is stopped; running b")


def test_only_a_service_and_its_children_report_its_status(unit, manager):
    daemon = unit(a=service(f"echo $NOTIFY_SOCKET $PGHERD_STATUS_SOCKET >sockets; {shlex.join([sys.executable, '-c', REPORT])}; true"))
    manager.wait_status("well STOPPING=1\ufffd")
    (address,) = daemon.read("sockets").split()
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as stranger:
        stranger.sendto(b"STATUS=foreign", "\0" + address[1:])
    daemon.act("stop", "a")
    manager.wait_status("service a is stopped")
    assert "foreign" not in manager.statuses()


def test_a_service_that_starts_before_another_stops_when_that_has_exited(unit):
    daemon = unit(store=service("trap 'echo store >>order; exit' TERM; sleep 600 & wait", before=["user", "absent"]),
                  user=service("trap 'sleep 0.3; echo user >>order; exit' TERM; echo up >order; sleep 600 & wait"))
    wait_for("both services", lambda: daemon.read("order"))
    assert daemon.stop() == 0
    assert daemon.read("order").split() == ["up", "user", "store"]
