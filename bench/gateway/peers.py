"""HAProxy from Debian: in front of one server, and in front of three members of Patroni."""
import contextlib
import pathlib
import socket
import subprocess
import tempfile
from collections.abc import Callable, Iterator, Mapping
from typing import Protocol

from herdtest import cache, debian, patroni, privileges
from herdtest.cluster import Cluster, free_ports
from herdtest.waiting import wait_for

PROGRAMS = {"haproxy": "/usr/sbin/haproxy"}
PATRONI = {"ttl": 20, "loop_wait": 1, "retry_timeout": 3, "synchronous_mode": "quorum"}  # the shortest times that it accepts
CHECK = "option httpchk GET /primary"
# With `fall 1`, one late answer from a busy primary would end all its sessions. A primary that stops ends them itself.
CHECK_SETTINGS = "inter 250ms fall 3 rise 1 on-marked-down shutdown-sessions"
# Without `retries 0`, a client would wait a second for each further attempt at a server that has stopped.
HAPROXY = """
global
    maxconn {connections}
defaults
    mode tcp
    retries 0
    timeout connect 5s
    timeout check 5s
    timeout client 1h
    timeout server 1h
listen primary
    bind 127.0.0.1:{port}
{routes}
"""


class Host(Protocol):
    def command(self, words: list[str]) -> list[str]: ...
    def call(self, function: Callable[[], object]) -> object: ...


def haproxy_program() -> str:
    root = cache.folder("haproxy", cache.digest(*PROGRAMS), lambda into: debian.unpack_other(into, "bookworm", PROGRAMS))
    return f"{root}{PROGRAMS['haproxy']}"


@contextlib.contextmanager
def haproxy(host: Host, directory: str, routes: list[str], connections: int = 100) -> Iterator[int]:
    """Gives its port. It passes TLS through, so it encrypts nothing itself."""
    [port] = free_ports(1)
    file = pathlib.Path(directory, "haproxy.cfg")
    file.write_text(HAPROXY.format(port=port, connections=connections, routes="\n".join(routes)))
    with subprocess.Popen(host.command([haproxy_program(), "-db", "-q", "-f", str(file)])) as process:
        try:
            host.call(lambda: wait_for("HAProxy to listen", lambda: socket.create_connection(("127.0.0.1", port)), 10).close())
            yield port
        finally:
            process.terminate()


@contextlib.contextmanager
def tls_parameters() -> Iterator[dict[str, str]]:
    """With the same kind of key as in pgherd's own certificates."""
    with tempfile.TemporaryDirectory(prefix="pgherd-tls-") as directory:
        key, certificate = f"{directory}/server.key", f"{directory}/server.crt"
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=bench",
                        "-keyout", key, "-out", certificate], check=True, capture_output=True)
        for path in (directory, key, certificate):
            privileges.give_to_server_user(path)
        yield {"ssl": "on", "ssl_key_file": key, "ssl_cert_file": certificate}


@contextlib.contextmanager
def patroni_behind_haproxy(parameters: Mapping[str, object], connections: int) -> Iterator[tuple[Cluster, int]]:
    """Gives the cluster, and HAProxy's port on the cluster's host `client`."""
    with tls_parameters() as tls:
        dcs = {**PATRONI, "postgresql": {"use_pg_rewind": True, "use_slots": True, "parameters": {**parameters, **tls}}}
        with contextlib.closing(Cluster(dcs, agent=patroni.agent(), user="postgres")) as cluster:
            cluster.start(180)
            servers = [f"server {member.name} {member.host.address}:{member.port} check port {member.rest_port} {CHECK_SETTINGS}"
                       for member in cluster.members]
            with haproxy(cluster.client, cluster.directory, [CHECK, *servers], connections) as port:
                yield cluster, port


def wait_for_voters(cluster: Cluster) -> None:
    cluster.wait_healthy(180)
    wait_for("synchronous standbys", lambda: all(member.status().get("quorum_standby") for member in cluster.standbys()))


def switch_over(cluster: Cluster) -> None:
    leader = cluster.wait_leader()
    status, text = leader.request("POST", "/switchover", {"leader": leader.name}, 180)
    if status != 200:
        raise RuntimeError(f"Patroni cannot switch over: {text}")


def describe() -> str:
    version = subprocess.check_output([haproxy_program(), "-v"], text=True).split()[2]
    settings = ", ".join(f"{name}: {value}" for name, value in PATRONI.items())
    return f"Patroni {patroni.VERSION}: {settings}\nHAProxy {version}: {CHECK}, {CHECK_SETTINGS}, retries 0"
