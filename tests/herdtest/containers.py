"""`pgherd container` as an image starts it: PID 1 of its own namespaces, on a host of a test's network."""
import contextlib
import json
import os
import pathlib
import shutil
import signal
import socket
import ssl
import struct
import subprocess
import urllib.request

from . import backed_up, paths, processes
from .etcd import Etcd
from .net import Net, endpoint
from .waiting import CommandFailed, wait_for

SECRETS = {"superuser-password": "secret", "replication-password": "of the standbys", "rewind-password": "rewind",
           "restapi-password": "rest"}
NAME = "db.example"
REST = 8008
START = """
set -e
mount -t tmpfs tmpfs /run
install -d -o postgres /run/pgherd /run/postgresql
mount --bind "$place/mounted" "$place/mounted"
mount -o remount,ro,bind "$place/mounted"
cd /
exec setpriv --reuid postgres --regid postgres --init-groups env --ignore-environment "PATH=$PATH" "PGDATA=$place/state/data" \\
    "PGHERD_SECRETS=$place/mounted" "PGHERD_TLS=$place/mounted/tls" "PGHERD_HOST_NAMES=db.example" "$@"
"""


class Container:
    def __init__(self, host, folder, mounted, **variables):
        self.host, self.place = host, os.path.join(folder, host.name)
        os.makedirs(os.path.join(self.place, "state"))
        shutil.chown(os.path.join(self.place, "state"), "postgres", "postgres")
        self.words = [f"{name}={value}" for name, value in variables.items()]
        self.mount(mounted)
        self.start()

    def mount(self, files, where=""):
        """Gives the container these files, also while it runs."""
        shutil.copytree(files, os.path.join(self.place, "mounted", where), symlinks=True, dirs_exist_ok=True)
        subprocess.run(["chown", "-R", "root:postgres", os.path.join(self.place, "mounted")], check=True)
        subprocess.run(["chmod", "-R", "u=rX,g=rX,o=", os.path.join(self.place, "mounted")], check=True)

    def start(self):
        with open(os.path.join(self.place, "log"), "ab") as log:
            self.process = subprocess.Popen(
                self.host.command(["unshare", "--mount", "--pid", "--fork", "--mount-proc", "--kill-child=TERM", "sh", "-c", START, "sh",
                                   *self.words, paths.PGHERD, "container"]),
                stdout=log, stderr=log, stdin=subprocess.DEVNULL, env={"PATH": os.environ["PATH"], "place": self.place})

    def log(self):
        with open(os.path.join(self.place, "log"), errors="replace") as file:
            return file.read()[-6000:]

    def ask(self, authority, statement, port=5432):
        """The answer to a client that verifies the server, if it has an authority to do so; None while there is none."""
        dsn = (f"host={NAME} hostaddr={self.host.address} port={port} user=postgres dbname=postgres connect_timeout=5 "
               + (f"sslmode=verify-full sslrootcert={authority}" if authority else "sslmode=prefer"))
        done = subprocess.run(self.host.command([paths.psql(), "-XAtqw", dsn, "-c", statement]), capture_output=True, text=True,
                              env={**os.environ, "PGPASSWORD": SECRETS["superuser-password"]}, timeout=30, check=False)
        return done.stdout.strip() if done.returncode == 0 else None

    def certificate(self, port):
        """What the server at this port shows; None while it shows none."""
        def fetch():
            with socket.create_connection((self.host.address, port), 5) as connection:
                if port != REST:
                    connection.sendall(struct.pack("!ii", 8, 80877103))  # SSLRequest
                    if connection.recv(1) != b"S":
                        return None
                with ssl._create_unverified_context().wrap_socket(connection) as session:
                    return ssl.DER_cert_to_PEM_cert(session.getpeercert(True)).split()
        try:
            return self.host.call(fetch)
        except OSError:
            return None

    def metrics(self, port):
        def fetch():
            with urllib.request.urlopen(f"http://{endpoint(self.host.address, port)}/metrics", timeout=5) as answer:
                return answer.read().decode()
        return self.host.call(fetch)

    def get(self, path):
        def fetch():
            with urllib.request.urlopen(f"http://{endpoint(self.host.address, REST)}{path}", timeout=5) as answer:
                return json.load(answer)
        return self.host.call(fetch)

    def published(self):
        """How members of the cluster say that they are reached."""
        return {member["api_url"].split(":")[0] for member in self.get("/cluster")["members"]}

    def ctl(self, *words):
        """As `docker exec` runs it."""
        done = subprocess.run(["nsenter", f"--target={processes.descendants(self.process.pid)[0]}", "--net", "--mount", "--pid",
                               "setpriv", "--reuid", "postgres", "--regid", "postgres", "--init-groups",
                               "env", f"HOME={self.place}", *self.words, paths.PGHERD, "ctl", "-c", "/run/pgherd/agent.d", *words],
                              capture_output=True, text=True, stdin=subprocess.DEVNULL, timeout=180, check=False)
        if done.returncode:
            raise CommandFailed(f"{done}\n{self.log()}")
        return done.stdout + done.stderr

    def stop(self):
        # unshare ignores SIGTERM; the first process in it is the supervisor.
        for pid in processes.descendants(self.process.pid)[:1]:
            processes.send(pid, signal.SIGTERM)
        try:
            self.process.wait(60)
        finally:
            processes.end(self.process, 5)


def until(container, what, condition):
    try:
        return wait_for(what, condition, 90)
    except AssertionError:
        print(container.log())
        raise


# pg_basebackup streams WAL too while it copies a new member, but only a standby replays it.
STREAMS = "select count(*) from pg_stat_replication where state = 'streaming' and replay_lsn is not null"


def write_secrets(folder):
    """Gives a directory of mounted passwords, with the authority that `render` has made."""
    subprocess.run([paths.PGHERD, "render", "--for", "systemd", "--etcd", "e:2379", "--into", "machines",
                    *(f"--machine=m{number}=10.0.0.{number}" for number in (1, 2, 3))], cwd=folder, check=True)
    path = os.path.join(folder, "machines", "authority")
    for name, value in SECRETS.items():
        pathlib.Path(path, name).write_text(value + "\n")
    return path


class Pair:
    """A cluster of two containers with TLS, and a directory for its backups."""

    def __init__(self, members, folder):
        self.members, self.folder = members, folder
        self.authority = str(folder / "machines/authority/ca.crt")

    def roles(self):
        """The primary and the standby, once the one streams to the other and both take connections."""
        def found():
            streams = tuple(member.ask(None, STREAMS) for member in self.members)
            return {("1", "0"): self.members, ("0", "1"): self.members[::-1]}.get(streams)
        try:
            return wait_for("a stream", found, 90)
        except AssertionError:
            print(*(member.log() for member in self.members), sep="\n-----\n")
            raise

    def back_up(self):
        """Gives what `ctl backup` says."""
        primary, _ = self.roles()
        primary.ctl("edit-config", "--force", "--set", f"pgherd.backup.repositories.far.path={self.folder}/repository")
        until(primary, "the first backup", lambda: "window" in (duty := primary.get("/steward")["backup"]) and "work" not in duty)
        return primary.ctl("backup")


@contextlib.contextmanager
def pair(ipv6=False, **variables):
    with backed_up.folder() as folder, contextlib.closing(Net(["etcd", "db1", "db2"], ipv6)) as net, contextlib.ExitStack() as stack:
        secrets = write_secrets(folder)
        etcd = Etcd(net["etcd"], folder / "etcd")
        stack.callback(etcd.stop)
        etcd.start()
        members = []
        for name in ("db1", "db2"):
            members.append(Container(net[name], folder, secrets, PATRONI_SCOPE="shop", PATRONI_NAME=name, PATRONI_ETCD3_HOSTS=etcd.endpoint,
                                     PATRONI_RESTAPI_CONNECT_ADDRESS=endpoint(net[name].address, REST),
                                     PATRONI_POSTGRESQL_CONNECT_ADDRESS=endpoint(net[name].address, 5432), **variables))
            stack.callback(members[-1].stop)
        yield Pair(members, folder)
