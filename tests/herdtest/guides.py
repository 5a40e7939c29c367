"""Debian machines on which the commands of a guide run as they are written.

Each has a network namespace, and an /etc, /var/lib and /run of its own. systemd cannot run there, so a script stands in for
systemctl: it does what the units of pgherd and of Debian's PostgreSQL say.
"""
import os
import re
import shutil
import subprocess
import tempfile
from pathlib import Path

from . import paths, processes
from .etcd import Etcd
from .net import Net
from .waiting import CommandFailed

BOOT = """
set -e
for place in /etc /usr/bin /usr/local/bin; do
    mkdir -p "$state/upper$place" "$state/work$place"
    mount -t overlay overlay -o "lowerdir=$place,upperdir=$state/upper$place,workdir=$state/work$place" $place
done
for place in /var/lib /var/log /run; do mount -t tmpfs -o mode=755 tmpfs $place; done
rm -rf /etc/postgresql/* /etc/pgherd
install -d -o postgres /var/lib/postgresql /var/log/postgresql /run/postgresql
mkdir -p /run/systemd/system
ln -sf "$program" /usr/bin/pgherd
ln -sf "$program" /usr/local/bin/pgherd
install "$state/systemctl" /usr/bin/systemctl
echo booted
exec sleep infinity
"""
SYSTEMCTL = """#!/bin/bash
unit=${!#}
instance=${unit#postgresql@}
setting() { sed -n "s/^$1=//p" /etc/systemd/system/pgherd.service; }
case "$1 $unit" in
"is-active postgresql@"*) test -e "/run/$unit" ;;
"start postgresql@"*) pg_ctlcluster --skip-systemctl-redirect "$instance" start && touch "/run/$unit" ;;
"stop postgresql@"*) pg_ctlcluster --skip-systemctl-redirect "$instance" stop; rm -f "/run/$unit" ;;
"enable pgherd")
    install -d -o postgres -m 700 /var/lib/pgherd
    install -d -o postgres /run/pgherd
    cd /
    setpriv --reuid postgres --regid postgres --init-groups env -i PATH=/usr/sbin:/usr/bin $(setting Environment) $(setting ExecStart) \\
        </dev/null >>/var/log/journal 2>&1 &
    ;;
esac
"""


def blocks_of(page):
    """The commands of a page that say in their first line where they run."""
    return re.findall(r"^```sh\n(# on .*?)^```", Path(paths.ROOT, page).read_text(), re.DOTALL | re.MULTILINE)


class DebianMachine:
    def __init__(self, host, site):
        self.host, self.site = host, site
        state = site.folder / host.name
        state.mkdir()
        (state / "systemctl").write_text(SYSTEMCTL)
        environment = {"PATH": os.environ["PATH"], "state": str(state), "program": os.path.abspath(paths.PGHERD)}
        self.process = subprocess.Popen(host.command(["unshare", "--mount", "bash", "-c", BOOT]), env=environment, stdout=subprocess.PIPE)
        assert self.process.stdout.readline() == b"booted\n"

    def run(self, commands, check=True):
        """As root, in a directory that all machines share, with the addresses of the guides replaced."""
        commands = re.sub(r"\b10\.0\.0\.(\d+)", lambda found: self.site.address(found[1]), commands)
        inside = ["nsenter", "--mount", "--net", f"--target={self.process.pid}", "env", "-C", str(self.site.folder)]
        done = subprocess.run([*inside, "bash", "-e", "-c", commands], capture_output=True, text=True, input="", timeout=180, check=False)
        if check and done.returncode:
            raise CommandFailed(f"{commands}\nexit {done.returncode}\n{done.stdout}{done.stderr}")
        return done

    def switch_off(self):
        found = subprocess.run(["ip", "netns", "pids", self.host.namespace], capture_output=True, text=True, check=True)
        processes.kill_all([int(pid) for pid in found.stdout.split()])
        self.process.communicate()


class Site:
    """etcd on 10.0.0.1, and machines from 10.0.0.11 on."""

    def __init__(self, names):
        self.folder = Path(tempfile.mkdtemp(prefix="pgherd-guide-"))
        self.folder.chmod(0o755)
        self.net = Net(["etcd", *names])
        self.etcd = Etcd(self.net["etcd"], str(self.folder / "etcd"))
        self.machines = {}

    def address(self, last):
        return self.net["etcd"].address if last == "1" else f"{self.net.subnet}.{last}"

    def boot(self, name):
        if not self.etcd.process:
            self.etcd.start()
        self.machines[name] = DebianMachine(self.net[name], self)
        return self.machines[name]

    def close(self):
        for machine in self.machines.values():
            if machine.process.poll() is None:
                print(machine.run("grep -v \"waiting for WAL\" /var/log/journal | tail -n 60", check=False).stdout)
                machine.switch_off()
        self.etcd.stop()
        self.net.close()
        shutil.rmtree(self.folder, ignore_errors=True)
