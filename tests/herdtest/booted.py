"""Debian 12 machines that boot a real systemd, under systemd-nspawn.

usage: ./dev python -m herdtest.booted COUNT    boots so many, until Ctrl-C or SIGTERM

db1 to db7 have the addresses 10.0.0.11 to 10.0.0.17, a client has 10.0.0.1, and no route leads out. Each machine's disk is an overlay
on the root from booted_root.py, with pgherd's package in root's home. The machines share the host's clock, memory and page cache, so a
power cut does not lose writes that were never synced."""
import contextlib
import itertools
import os
import resource
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import uuid
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import ClassVar

from . import booted_root, cache, cgroups, fresh_debian, paths, privileges, processes
from .etcd import Etcd
from .namespaces import sh
from .net import Host, Net
from .waiting import CommandFailed, wait_for
from .writer import Writer

NAMES = tuple(f"db{number}" for number in range(1, 8))
_WANTS_REBOOT = 133  # an exit status of systemd-nspawn
# Runs in a mount namespace of its own. systemd-nspawn keeps state under /run/systemd by the machine's name, which other sites use too.
_POWER_ON = """
for group in $groups; do echo $$ >"$group/cgroup.procs"; done
mkdir -p work root /run/systemd
mount -t tmpfs tmpfs /run/systemd
mount -t overlay overlay -o "lowerdir=$lower,upperdir=disk,workdir=work,redirect_dir=on" root
exec "$@"
"""
# `timeout` does the fork, because nsenter would stop for good when systemd briefly stops all processes, and so block the shutdown.
# The clock is the host's, so a command must not be able to set it.
_SHELL = """#!/bin/sh
grep -qs {group.name} /proc/{init}/cgroup || {{ echo "the machine is off" >&2; exit 255; }}
exec nsenter --target={init} --pid --no-fork timeout --foreground 0 \\
    sh -ec 'echo 0 >{group}/payload/init.scope/cgroup.procs; exec "$@"' sh \\
    nsenter --target={init} --mount --uts --ipc --net --cgroup /usr/bin/setpriv --bounding-set=-sys_time --inh-caps=-all \\
    /usr/bin/env -i -C /root HOME=/root USER=root LANG=C.UTF-8 PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin \\
    DEBIAN_FRONTEND=noninteractive bash -ec "${{*:-bash}}"
"""


class Command(subprocess.Popen[str]):
    """A shell command on a machine. `pid` is that of its parent on the host."""

    def send_signal(self, sig: int) -> None:
        """Signals the shell and all its descendants. `kill` and `terminate` do the same."""
        wait_for("the command to begin", lambda: self.poll() is not None or processes.descendants(self.pid), 10)
        if self.poll() is None:
            for pid in processes.descendants(self.pid):
                processes.send(pid, sig)


class Machine:
    def __init__(self, name: str, net: Net, folder: Path, system: Path) -> None:
        self.name = name
        self.host = Host(net, name, NAMES.index(name) + 1)
        self.address: str = self.host.address
        self.shell = folder / "shell"  # a program that runs its arguments on this machine
        self._folder, self._system = folder, system
        self._host_process: subprocess.Popen[bytes] | None = None
        self._power = contextlib.ExitStack()
        self._make_disk()

    def __repr__(self) -> str:
        return self.name

    def run(self, command: str, check: bool = True, timeout: float = 180, input: str | None = None) -> subprocess.CompletedProcess[str]:
        """Runs it with `bash -e`, as root and in root's home."""
        with self._spawn(command, subprocess.PIPE, subprocess.PIPE) as process:
            try:
                output, errors = process.communicate(input, timeout)
            except subprocess.TimeoutExpired as late:
                said = ((late.stdout or b"") + (late.stderr or b"")).decode(errors="replace")
                raise CommandFailed(f"{self}: {command}\nstill running after {timeout} s\n{said}") from None
            finally:
                process.kill()
        if check and process.returncode:
            raise CommandFailed(f"{self}: {command}\nexit {process.returncode}\n{output}{errors}")
        return subprocess.CompletedProcess(command, process.returncode, output, errors)

    def start(self, command: str) -> Command:
        """Like `run`, but does not wait. `stdout` includes the errors."""
        return self._spawn(command, subprocess.DEVNULL, subprocess.STDOUT)

    def install(self) -> None:
        self.run("apt install ./pgherd_*.deb")

    def write(self, path: str, text: str) -> None:
        self.run(f"mkdir -p {shlex.quote(str(Path(path).parent))}; cat >{shlex.quote(path)}", input=text)

    def journal(self, unit: str = "pgherd", lines: int | None = None) -> str:
        """Covers all boots, and works while the machine is off."""
        return sh(*booted_root.program("journalctl"), f"--directory={self._folder}/disk/var/log/journal", f"--unit={unit}",
                  f"--lines={lines or 'all'}", "--output=short-precise", "--quiet", check=False)

    def console(self) -> str:
        """Covers all boots."""
        return (self._folder / "console").read_text(errors="replace")

    def is_on(self) -> bool:
        return self._host_process is not None and self._host_process.poll() is None

    def pids(self) -> list[int]:
        """Of all its processes, as the host sees them."""
        return list(processes.descendants(self._host_process.pid)) if self._host_process else []

    def wants_reboot(self) -> bool:
        """A machine that a command has rebooted stays off until `power_on`."""
        return self._host_process is not None and self._host_process.poll() == _WANTS_REBOOT

    def power_on(self) -> None:
        """Returns when each enabled unit has started or failed."""
        assert not self.is_on(), f"{self} is on already"
        self.cut_power()
        groups = self._power.enter_context(cgroups.temporary())
        # A new network namespace knows none of the old connections. The hardware address stays, since the peers remember it.
        self.host.net.add(self.host)
        self._power.callback(self.host.net.remove, self.host)
        sh("ip", "-n", self.host.namespace, "link", "set", "eth0", "address", f"02:00:00:00:00:{NAMES.index(self.name) + 1:02}")
        self._host_process = self._start_nspawn(groups)
        self._power.callback(self._kill, self._host_process)
        with self._showing_the_console():
            self.shell.write_text(_SHELL.format(group=groups[0], init=wait_for(f"systemd on {self}", self._init, 30)))
        self._wait_booted(120)

    def power_off(self) -> None:
        self._shut_down("poweroff")

    def reboot(self) -> None:
        self._shut_down("reboot")
        self.power_on()

    def cut_power(self) -> None:
        """The link goes silent before the processes die, so peers get no resets."""
        self._power.close()

    def wipe(self) -> None:
        """Cuts the power, and boots a fresh machine with the same name and address."""
        self.cut_power()
        shutil.rmtree(self._folder)
        self._make_disk()
        self.power_on()

    def _wait_booted(self, seconds: float) -> None:
        self.shell.chmod(0o755)
        with self._showing_the_console():
            wait_for(f"{self} to boot",
                     lambda: self.run("systemctl is-system-running --wait", check=False).stdout.strip() in ("running", "degraded"), seconds)

    @contextlib.contextmanager
    def _showing_the_console(self) -> Iterator[None]:
        try:
            yield
        except AssertionError as error:
            error.add_note(self.console()[-4000:])
            raise

    def _make_disk(self) -> None:
        disk = self._folder / "disk"
        (disk / "etc").mkdir(parents=True)
        (disk / "etc/hostname").write_text(f"{self.name}\n")
        (disk / "etc/hosts").write_text(f"127.0.0.1\tlocalhost\n127.0.1.1\t{self.name}\n::1\tlocalhost ip6-localhost ip6-loopback\n")
        (disk / "etc/machine-id").write_text(f"{uuid.uuid4().hex}\n")
        (disk / "root").mkdir(mode=0o700)
        shutil.copy(fresh_debian.package(), disk / "root")

    def _start_nspawn(self, groups: list[Path]) -> subprocess.Popen[bytes]:
        nspawn = [*booted_root.program("systemd-nspawn"), "--boot", "--directory=root", f"--machine={self.name}", "--register=no",
                  "--keep-unit", f"--network-namespace-path=/run/netns/{self.host.namespace}", "--resolv-conf=off", "--timezone=off",
                  "--link-journal=no", "--console=read-only", f"--rlimit=NOFILE=1024:{resource.getrlimit(resource.RLIMIT_NOFILE)[1]}"]
        environment = {"PATH": os.environ["PATH"], "SYSTEMD_NSPAWN_UNIFIED_HIERARCHY": "1", "lower": str(self._system),
                       "groups": " ".join(map(str, groups))}
        with open(self._folder / "console", "ab") as console:
            return subprocess.Popen(["unshare", "--mount", "sh", "-ec", _POWER_ON, "sh", *nspawn], cwd=self._folder, env=environment,
                                    stdin=subprocess.DEVNULL, stdout=console, stderr=console, start_new_session=True)

    def _init(self) -> int | None:
        assert self.is_on(), f"{self} did not boot"
        return next((pid for pid in self.pids() if Path(f"/proc/{pid}/comm").read_text() == "systemd\n"), None)

    def _spawn(self, command: str, stdin: int, stderr: int) -> Command:
        if not self.is_on():
            raise CommandFailed(f"{self}: {command}\nthe machine is off")
        return Command(["sh", self.shell, command], stdin=stdin, stdout=subprocess.PIPE, stderr=stderr, text=True, errors="replace")

    def _shut_down(self, verb: str) -> None:
        self.run(f"systemctl {verb}", check=False)  # the shutdown may kill systemctl
        wait_for(f"{self} to shut down", lambda: not self.is_on(), 360)
        self.cut_power()

    def _kill(self, nspawn: subprocess.Popen[bytes]) -> None:
        def ended() -> bool:
            if nspawn.poll() is None:
                processes.kill_all(processes.descendants(nspawn.pid))
            return nspawn.returncode is not None
        self.host.cut()
        self.shell.unlink(missing_ok=True)
        wait_for(f"the processes of {self} to end", ended, 120)


def on_each[T](machines: Iterable[Machine], action: Callable[[Machine], T]) -> list[T]:
    """In parallel, as in on_each(machines, Machine.install)."""
    with ThreadPoolExecutor(len(NAMES)) as pool:
        return list(pool.map(action, machines))


class Site:
    in_use: ClassVar[set[Site]] = set()  # conftest.py adds their journals to the report of a failed test

    def __init__(self, folder: Path, cleanup: contextlib.ExitStack, system: Path, ipv6: bool) -> None:
        self.folder, self._system = folder, system
        self.machines: dict[str, Machine] = {}
        self._cleanup = cleanup
        self._writers = itertools.count()
        self._net = Net([], ipv6, subnet="10.0.0")
        cleanup.callback(self._net.close)
        self.client = Host(self._net, "client", 0)
        if not ipv6:
            self.client.address = "10.0.0.1"
        self._net.add(self.client)

    def boot(self, *names: str, kind: type[Machine] = Machine) -> list[Machine]:
        machines = [kind(name, self._net, self.folder / name, self._system) for name in names]
        for machine in machines:
            self.machines[machine.name] = machine
            self._cleanup.callback(machine.cut_power)
        on_each(machines, kind.power_on)
        return machines

    def make_etcd(self) -> Etcd:
        """On the client. Once started, it runs until the site closes."""
        etcd = Etcd(self.client, str(self.folder / "etcd"))
        self._cleanup.callback(etcd.stop)
        return etcd

    def start_writer(self, dsn: str, **options: str) -> Writer:
        """On the client, until the site closes."""
        writer = Writer(self.client, dsn, str(self.folder), next(self._writers), **options)
        self._cleanup.callback(writer.kill)
        return writer.start()

    def psql(self, dsn: str, statement: str) -> str:
        """From the client."""
        done = subprocess.run(self.client.command([paths.psql(), "-XAtw", dsn, "-c", statement]), capture_output=True, text=True,
                              timeout=180, check=False)
        if done.returncode:
            raise CommandFailed(f"{statement}\n{done.stderr}")
        return done.stdout.strip()

    def story(self) -> str:
        """The end of each machine's journal."""
        return "\n".join(f"--- the journal of {machine}\n{machine.journal('pgherd*', lines=60)}" for machine in self.machines.values())


@contextlib.contextmanager
def site(on_disk: bool = False, system: Callable[[], Path] = booted_root.root, ipv6: bool = False) -> Iterator[Site]:
    """The machines' disks are in memory, or with `on_disk` on the file system of the cache."""
    privileges.require("namespaces")
    with contextlib.ExitStack() as cleanup:
        folder = cleanup.enter_context(tempfile.TemporaryDirectory(prefix="pgherd-booted-", dir=cache.ROOT if on_disk else None))
        if not on_disk:
            sh("mount", "-t", "tmpfs", "-o", "mode=700", "tmpfs", folder)
            cleanup.callback(sh, "umount", "--lazy", folder)
        made = Site(Path(folder), cleanup, system(), ipv6)
        Site.in_use.add(made)
        cleanup.callback(Site.in_use.remove, made)
        try:
            yield made
        except BaseException:
            print(made.story())
            raise


def main(arguments: list[str]) -> int:
    if len(arguments) != 1 or f"db{arguments[0]}" not in NAMES:
        print(__doc__, file=sys.stderr)
        return 2
    signals: list[int] = []
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, lambda received, _: signals.append(received))
    with site() as made:
        machines = made.boot(*NAMES[:int(arguments[0])])
        for machine in machines:
            print(f"{machine.address}  {machine.shell} ['COMMAND']")
        print(f"{made.client.address}   {shlex.join(made.client.command(['COMMAND']))}")
        print(f"To end them, press Ctrl-C or run: kill {os.getpid()}", flush=True)
        while not signals:
            on_each(filter(Machine.wants_reboot, machines), Machine.power_on)
            time.sleep(0.2)
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
