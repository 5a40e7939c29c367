"""PostgreSQL without pgherd: servers that a test starts and changes itself."""
import os
import shutil
import subprocess
import tempfile

from . import paths, privileges
from .cluster import free_ports


class ByHand:
    def __init__(self, *names, superuser="postgres"):
        self.directory = tempfile.mkdtemp(prefix="pgherd-by-hand-")
        privileges.give_to_server_user(self.directory)
        self.ports = dict(zip(names, free_ports(len(names))))
        self.superuser = superuser

    def run(self, program, *words):
        """Of PostgreSQL's programs, or of others by their path."""
        done = subprocess.run(privileges.as_server_user(os.path.join(paths.postgres_bin(), program), *words), stdin=subprocess.DEVNULL,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, cwd=self.directory, timeout=120)
        assert done.returncode == 0, f"{program} {' '.join(words)}: {done.stdout}"
        return done.stdout

    def data(self, name):
        return os.path.join(self.directory, name)

    def address(self, name):
        return f"host={self.directory} port={self.ports[name]} user={self.superuser} dbname=postgres"

    def start(self, name):
        self.run("pg_ctl", "-D", self.data(name), "-w", "-l", self.data(name) + ".log", "-o",
                 f"-p {self.ports[name]} -k {self.directory} -c listen_addresses= -c fsync=off", "start")

    def stop(self, name):
        self.run("pg_ctl", "-D", self.data(name), "-w", "-m", "fast", "stop")

    def sql(self, name, text):
        return self.run("psql", "-XAtq", self.address(name), "-c", text).strip()

    def close(self):
        for name in self.ports:
            if os.path.exists(os.path.join(self.data(name), "postmaster.pid")):
                self.run("pg_ctl", "-D", self.data(name), "-w", "-m", "immediate", "stop")
        shutil.rmtree(self.directory)
