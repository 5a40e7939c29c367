"""The root file system of the machines in booted.py: Debian 12 with systemd, and with everything that pgherd's package asks for.

The packages are as `apt install` leaves them, so PostgreSQL has its cluster `main`, and Debian's services start at boot.
pgherd itself is not installed, which lets one root serve every build."""
import pathlib
import subprocess

from . import cache

SYSTEM = ("systemd", "systemd-sysv", "systemd-container", "dbus", "libpam-systemd", "iproute2", "procps", "curl", "openssl", "sudo",
          "faketime")
# The machines cannot download, so this must cover Depends and Recommends of the package.
FOR_PGHERD = ("postgresql-15", "pgbouncer", "pgbackrest", "prometheus-postgres-exporter", "etcd-server", "etcd-client",
              "libboost-json1.81.0", "libfmt9", "libsqlite3-0", "libyaml-cpp0.7")
_STEPS = (f"apt-get -qq install --install-recommends {' '.join(FOR_PGHERD)} >/dev/null",
          "pg_conftool 15 main set port 5432",  # it got another one if the host uses this port
          "rm -f /var/lib/dbus/machine-id /etc/resolv.conf")


def root() -> pathlib.Path:
    options = ["--variant=minbase", f"--include={','.join(SYSTEM)}", "--dpkgopt=force-unsafe-io",
               *(f'--customize-hook=chroot "$1" {step}' for step in _STEPS)]

    def make(folder: str) -> None:
        subprocess.run(["mmdebstrap", "--quiet", *options, "bookworm", f"{folder}/root"], stdin=subprocess.DEVNULL, check=True)
    return pathlib.Path(cache.folder("booted", cache.digest(*options), make), "root")


def program(name: str) -> list[str]:
    """The command that runs one of the root's systemd programs on the host, which therefore needs no systemd of its own."""
    libraries = root() / "usr/lib/x86_64-linux-gnu"
    return [f"{libraries}/ld-linux-x86-64.so.2", "--library-path", f"{libraries}:{libraries}/systemd", f"{root()}/usr/bin/{name}"]
