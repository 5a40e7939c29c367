"""OpenSSH's server with SFTP. It runs as the user postgres, and admits only that user with one key."""
import subprocess

from . import cache, debian, privileges
from .servers import Server

_PROGRAMS = {"openssh-server": "/usr/sbin/sshd", "openssh-client": "/usr/bin/ssh-keygen"}


def root():
    return cache.folder("openssh", cache.digest(*_PROGRAMS), lambda into: debian.unpack_other(into, "bookworm", _PROGRAMS), public=True)


class SftpServer(Server):
    def new_key(self, name):
        """Gives the public key."""
        privileges.require("root")
        subprocess.run([root() + _PROGRAMS["openssh-client"], "-q", "-t", "ed25519", "-N", "", "-f", self.folder / name], check=True)
        subprocess.run(["chown", "-R", "postgres", self.folder], check=True)
        return (self.folder / f"{name}.pub").read_text().strip()

    def trust(self, host_key):
        """What clients read, as it is saved on Windows."""
        return self.write("known_hosts", f"[localhost]:{self.port} {' '.join(host_key.split()[:2])}\r")

    def command(self):
        self.host_key = self.new_key("host")
        self.trust(self.host_key)
        settings = {"ListenAddress": f"127.0.0.1:{self.port}", "HostKey": self.folder / "host", "PidFile": "none", "StrictModes": "no",
                    "AuthorizedKeysFile": self.write("authorized", self.new_key("client")), "Subsystem": "sftp internal-sftp",
                    "MaxStartups": 100}
        configuration = self.write("sshd_config", "\n".join(f"{name} {value}" for name, value in settings.items()))
        return ["setpriv", "--reuid=postgres", "--regid=postgres", "--init-groups", root() + _PROGRAMS["openssh-server"], "-De",
                "-f", configuration]

    def repository(self):
        return {"type": "sftp", "endpoint": f"LocalHost:{self.port}", "account": "postgres", "path": str(self.folder / "backups"),
                "secret_file": str(self.folder / "client"), "known_hosts_file": str(self.folder / "known_hosts")}
