"""A machine like those of booted.py, but with a kernel, memory and a disk of its own. QEMU emulates it, so it is slow, and needs no KVM."""
import shlex
import subprocess
from pathlib import Path

from .booted import Machine
from .namespaces import sh

MEMORY_MB = 1024
_MAKE_IMAGE = """
mkdir work root
mount -t overlay overlay -o "lowerdir=$1,upperdir=disk,workdir=work" root
chroot root sh -ec 'passwd --delete root; systemctl enable systemd-networkd'
mke2fs -q -t ext4 -d root image 4G
"""
_WIRE = """address flush dev eth0
tuntap add tap0 mode tap
link add wire up type bridge
link set eth0 master wire
link set tap0 master wire up
"""
# The network leads nowhere, so root needs no password.
_SSH = ("ssh", "-F", "none", "-oStrictHostKeyChecking=no", "-oUserKnownHostsFile=/dev/null", "-oLogLevel=error", "-oConnectTimeout=20",
        "-oServerAliveInterval=5")
_SSH_FAILED = 255


class VirtualMachine(Machine):
    """It is off after a reset. `system` must have a kernel and sshd, and the site a client."""

    def journal(self, unit: str = "pgherd", lines: int | None = None) -> str:
        if not self.is_on():
            return self.console()
        done = self.run(f"journalctl --unit='{unit}' --lines={lines or 'all'} --output=short-precise", check=False)
        return self.console() if done.returncode == _SSH_FAILED else done.stdout

    def power_on(self) -> None:
        assert not self.is_on(), f"{self} is on already"
        self.cut_power()
        self.host.net.add(self.host)
        self._power.callback(self.host.net.remove, self.host)
        subprocess.run(["ip", "-n", self.host.namespace, "-batch", "-"], input=_WIRE, text=True, check=True)
        [kernel], [initrd] = (list(self._system.glob(f"boot/{name}-*")) for name in ("vmlinuz", "initrd.img"))
        qemu = ["qemu-system-x86_64", "-nodefaults", "-display", "none", "-serial", "stdio", "-no-reboot",
                "-smp", "2", "-m", str(MEMORY_MB), "-kernel", str(kernel), "-initrd", str(initrd),
                "-append", "root=/dev/vda rw console=ttyS0 quiet net.ifnames=0",
                "-drive", "file=image,format=raw,if=virtio", "-nic", "tap,ifname=tap0,script=no,downscript=no,model=virtio-net-pci"]
        with open(self._folder / "console", "ab") as console:
            self._host_process = subprocess.Popen(self.host.command(qemu), cwd=self._folder, stdin=subprocess.DEVNULL, stdout=console,
                                                  stderr=console)
        self._power.callback(self._host_process.wait)
        self._power.callback(self._host_process.kill)
        ssh = shlex.join(self.host.net["client"].command([*_SSH, f"root@{self.address}"]))
        self.shell.write_text(f'#!/bin/sh\nexec {ssh} "set -e; export LANG=C.UTF-8 DEBIAN_FRONTEND=noninteractive; $*"\n')
        self._wait_booted(300)

    def _make_disk(self) -> None:
        super()._make_disk()
        address = f"{self.address}/{64 if self.host.net.ipv6 else 24}"
        files = {"etc/systemd/network/eth0.network": f"[Match]\nName=eth0\n[Network]\nAddress={address}\n",
                 "etc/ssh/sshd_config.d/open.conf": "PermitRootLogin yes\nPermitEmptyPasswords yes\nUsePAM no\n"}
        for name, text in files.items():
            path = Path(self._folder, "disk", name)
            path.parent.mkdir(parents=True)
            path.write_text(text)
        sh("env", "-C", str(self._folder), "unshare", "--mount", "sh", "-ec", _MAKE_IMAGE, "sh", str(self._system))
