"""The command line: exec, its streams, signals and exit codes, and what is told at a terminal."""
import contextlib
import os
import signal
import subprocess

import pytest

from herdtest import paths, processes
from herdtest.terminal import Terminal

SLEEP = {"command": "sleep 600"}


def test_exec_passes_streams_and_the_exit_code(daemon):
    done = daemon.run("exec", "sh", "-c", "cat; echo err >&2; exit 7", stdin="typed\n", check=7)
    assert (done.stdout, done.stderr) == ("typed\n", "err\n")


@pytest.mark.parametrize("kind", ["null", "file", "pipe", "closed"])
def test_exec_reads_any_kind_of_standard_input_to_its_end(daemon, kind):
    path = daemon.path("input")
    with open(path, "w") as file:
        file.write("content\n" if kind in ("file", "pipe") else "")
    words = {"null": "< /dev/null", "file": f"< {path}", "pipe": "", "closed": "<&-"}[kind]
    command = f'{f"cat {path} | " if kind == "pipe" else ""}"$0" supervisor exec cat {words}'
    done = subprocess.run(["sh", "-c", command, paths.PGHERD], env=daemon.environment, capture_output=True, text=True, timeout=20)
    assert (done.returncode, done.stdout) == (0, "content\n" if kind in ("file", "pipe") else ""), done.stderr


def test_exec_options_end_where_the_command_begins(daemon):
    assert daemon.run("exec", "-w", daemon.scratch, "--env", "A=b c", "sh", "-c", "echo $PWD $A", check=0).stdout == f"{daemon.scratch} b c\n"
    assert daemon.run("exec", "--", "echo", "-n", "x", check=0).stdout == "x"
    assert daemon.run("exec", "--user", "nobody", "-w", "/", "id", "-un", check=0).stdout == "nobody\n"


def test_exec_of_a_service_context(daemon):
    daemon.add(services={"a": {**SLEEP, "environment": {"FROM": "service"}}})
    assert daemon.run("exec", "--context", "a", "sh", "-c", "echo $FROM", check=0).stdout == "service\n"


def test_exec_joins_the_streams_when_they_go_to_the_same_place(daemon):
    done = subprocess.run([paths.PGHERD, "supervisor", "exec", "sh", "-c", "echo 1; echo 2 >&2; echo 3"], env=daemon.environment,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, stdin=subprocess.DEVNULL, text=True, timeout=20)
    assert done.stdout == "1\n2\n3\n"


def test_exec_tells_why_it_could_not(daemon):
    assert daemon.run("exec", "/no/such/program", check=1).stderr == 'error: cannot find executable "/no/such/program"\n'
    done = daemon.run("exec", "--timeout", "300ms", "sleep", "600", check=1)
    assert done.stderr.startswith("error: cannot perform the following tasks:\n") and "timed out after 300ms" in done.stderr
    assert "required argument" in daemon.run("exec", check=1).stderr


def test_exec_carries_megabytes_both_ways(daemon):
    content = os.urandom(8 << 20)
    assert daemon.run("exec", "cat", stdin=content, check=0, text=False).stdout == content


def test_exec_forwards_signals_and_ends_with_their_number(daemon):
    process = subprocess.Popen([paths.PGHERD, "supervisor", "exec", "sh", "-c", "echo ready; exec sleep 600"], env=daemon.environment,
                               stdin=subprocess.DEVNULL, stdout=subprocess.PIPE)
    assert process.stdout.readline() == b"ready\n"
    process.send_signal(signal.SIGTERM)
    assert process.wait(10) == 128 + signal.SIGTERM
    process.stdout.close()


def test_exec_ends_quietly_when_its_terminal_hangs_up(daemon):
    process = subprocess.Popen([paths.PGHERD, "supervisor", "exec", "sh", "-c", "echo $$; exec sleep 600"], env=daemon.environment,
                               stdin=subprocess.DEVNULL, stdout=subprocess.PIPE)
    pid = int(process.stdout.readline())
    process.send_signal(signal.SIGHUP)
    assert process.wait(10) == 0
    processes.wait_gone([pid], 10)
    process.stdout.close()


@pytest.fixture
def terminal(daemon):
    with contextlib.ExitStack() as opened:
        yield lambda *words: opened.enter_context(Terminal("supervisor", *words, environment={**daemon.environment, "TERM": "xterm-test"}))


def test_exec_in_a_terminal_is_a_terminal_there(daemon, terminal):
    # Not a sleep at the end: dash loses a Ctrl-C that comes while it starts a child.
    screen = terminal("exec", "sh", "-c", "tty; echo $TERM; read x; echo got $x; read y")
    screen.expect("xterm-test")
    assert "/dev/pts/" in screen.seen
    screen.type("typed\r")
    screen.expect("got typed")
    screen.type("\x03")  # Ctrl-C goes through the raw terminal to the remote one
    screen.wait_for_exit()


def test_exec_in_a_terminal_follows_its_size(daemon, terminal):
    screen = terminal("exec", "sh", "-c", "echo ready; until stty size | grep '33 77'; do sleep 0.05; done; read x")
    screen.expect("ready")
    screen.resize(77, 33)
    screen.expect("33 77")


SLOW = {"command": "sh -c 'trap \"\" TERM; while :; do sleep 0.1; done'", "kill-delay": "3s"}


def test_what_takes_long_is_told_at_a_terminal(daemon, terminal):
    daemon.add(services={"slow": SLOW})
    daemon.act("start", "slow")
    screen = terminal("stop", "slow")
    screen.expect('Stop service "slow" ')
    screen.expect("\\")  # it turns
    screen.wait_for_exit()
    screen.expect("\r\x1b[K")
    assert daemon.current("slow") == "inactive"


def test_a_program_that_waits_is_told_nothing(daemon):
    daemon.add(services={"slow": SLOW})
    daemon.act("start", "slow")
    done = daemon.run("stop", "slow", check=0)
    assert (done.stdout, done.stderr) == ("", "")


def test_nothing_but_the_change_is_told_without_waiting(daemon, terminal):
    daemon.add(services={"slow": SLOW})
    daemon.act("start", "slow")
    screen = terminal("stop", "--no-wait", "slow")
    screen.wait_for_exit()
    screen.expect("\r\n")
    assert screen.seen.strip().isdigit()
