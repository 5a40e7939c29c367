"""The root file systems of the machines in booted.py: Debian with systemd, and with everything that pgherd's package asks for.

The packages are as `apt install` leaves them, so PostgreSQL has its cluster `main`, and Debian's services start at boot.
pgherd itself is not installed, which lets one root serve every build."""
import pathlib
import subprocess
from collections.abc import Sequence

from . import cache

SYSTEM = ("systemd", "systemd-sysv", "systemd-container", "dbus", "libpam-systemd", "iproute2", "procps", "curl", "openssl", "sudo",
          "faketime")
# The machines cannot download, so this must cover Depends and Recommends of the package.
FOR_PGHERD = ("pgbouncer", "pgbackrest", "prometheus-postgres-exporter", "etcd-server", "etcd-client", "libsqlite3-0")
_FOR_EARLIER_RELEASES = ("libboost-json1.81.0", "libfmt9", "libyaml-cpp0.7")
_FOR_QEMU = ("linux-image-cloud-amd64", "openssh-server")


def _steps(packages: Sequence[str], postgres: int) -> Sequence[str]:
    return (f"apt-get -qq install --install-recommends postgresql-{postgres} {' '.join(packages)} >/dev/null",
            f"pg_conftool {postgres} main set port 5432",  # it got another one if the host uses this port
            "rm -f /var/lib/dbus/machine-id /etc/resolv.conf")


def _made(kind: str, release: str, steps: Sequence[str]) -> pathlib.Path:
    options = ["--variant=minbase", f"--include={','.join(SYSTEM)}", "--dpkgopt=force-unsafe-io",
               *(f'--customize-hook=chroot "$1" {step}' for step in steps)]

    def make(folder: str) -> None:
        subprocess.run(["mmdebstrap", "--quiet", *options, release, f"{folder}/root"], stdin=subprocess.DEVNULL, check=True)
    return pathlib.Path(cache.folder(kind, cache.digest(*options), make), "root")


def root() -> pathlib.Path:
    return _made("booted", "bookworm", _steps((*FOR_PGHERD, *_FOR_EARLIER_RELEASES), 15))


def debian_13() -> pathlib.Path:
    return _made("booted-13", "trixie", _steps((*FOR_PGHERD, *_FOR_QEMU), 17))


def program(name: str) -> list[str]:
    """The command that runs one of the root's systemd programs on the host, which therefore needs no systemd of its own."""
    libraries = root() / "usr/lib/x86_64-linux-gnu"
    return [f"{libraries}/ld-linux-x86-64.so.2", "--library-path", f"{libraries}:{libraries}/systemd", f"{root()}/usr/bin/{name}"]
