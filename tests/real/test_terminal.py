"""What pgherd does only on a terminal: the live table of `up`, questions, and the editor."""
import contextlib
import json
import os
import pty
import select
import signal
import subprocess

import pytest

from herdtest import paths
from herdtest.local import LocalHerd
from herdtest.waiting import wait_for


class Terminal:
    def __init__(self, controller, process):
        self.controller, self.process, self.shown = controller, process, b""

    def wait_for(self, text):
        def appears():
            with contextlib.suppress(OSError):  # the program has exited
                while select.select([self.controller], [], [], 0)[0]:
                    self.shown += os.read(self.controller, 65536)
            if text.encode() not in self.shown:
                raise ValueError(self.shown[-2000:])
            return True
        wait_for(f"{text!r} on the terminal", appears)

    def type(self, line):
        os.write(self.controller, f"{line}\n".encode())


@contextlib.contextmanager
def on_a_terminal(*words, **environment):
    controller, device = pty.openpty()
    with subprocess.Popen([paths.PGHERD, *words], stdin=device, stdout=device, stderr=device, env=os.environ | environment) as process:
        os.close(device)
        try:
            yield Terminal(controller, process)
        finally:
            process.kill()
            os.close(controller)


@pytest.fixture(scope="module")
def herd():
    with contextlib.closing(LocalHerd()) as herd:
        yield herd.begin(gateway=False)


def edit_config(herd, editor, folder):
    return on_a_terminal("ctl", "--dir", herd.directory, "edit-config", EDITOR=editor, TMPDIR=str(folder))


def stored(herd):
    return json.loads(herd.ctl("show-config", "--format", "json"))


@pytest.mark.parametrize(("answer", "is_applied"), [("", False), ("n", False), ("y", True)])
def test_an_edit_is_applied_only_if_it_is_confirmed(herd, tmp_path, answer, is_applied):
    herd.configure(team="payments")
    with edit_config(herd, "sed -i s/payments/billing/", tmp_path) as terminal:
        terminal.wait_for("Apply these changes? [y/N]")
        assert b"billing" in terminal.shown
        terminal.type(answer)
        assert (terminal.process.wait(60) == 0) == is_applied
    assert stored(herd)["team"] == ("billing" if is_applied else "payments")
    assert not list(tmp_path.iterdir())


@pytest.mark.parametrize(("editor", "error"), [("false", "the editor `false` failed"), ("echo '- a list' >", "expected a mapping")])
def test_an_edit_that_fails_changes_nothing(herd, tmp_path, editor, error):
    before = stored(herd)
    with edit_config(herd, editor, tmp_path) as terminal:
        terminal.wait_for(error)
        assert terminal.process.wait(60) != 0
    assert stored(herd) == before


def test_up_redraws_its_table_in_place_and_stops_the_cluster_at_an_interrupt(herd):
    herd.stop()
    with on_a_terminal("up", "--dir", herd.directory) as terminal:
        terminal.wait_for("member-1")
        terminal.wait_for("\033[J")
        herd.wait_healthy()
        assert herd.sql("select 1") == "1"
        terminal.process.send_signal(signal.SIGINT)
        assert terminal.process.wait(60) == 0
    assert not os.path.exists(f"{herd.directory}/member-1/data/postmaster.pid")
    herd.start()
