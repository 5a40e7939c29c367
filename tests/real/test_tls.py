"""TLS of a cluster of `pgherd up`: clients verify it, also while certificates and their authority are renewed.

PGHERD_LONG=1 renews for ten minutes. For other times: ./dev python tests/real/test_tls.py CERTIFICATE AUTHORITY DURATION, in seconds.
"""
import collections
import contextlib
import glob
import hashlib
import json
import os
import re
import shlex
import sys
import threading
import time

if __name__ == "__main__":
    sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

import pytest

from herdtest import soaks
from herdtest.libpq import Connection, Refused
from herdtest.local import LocalHerd
from herdtest.waiting import wait_for


class Herd(LocalHerd):
    """A cluster, and the connection string that `up` has printed for it."""

    def start(self):
        super().start()
        self.printed = shlex.split(self.hint("connect"))[1]
        self.servers = {f"{what} of {name}": member[port] for name, member in self.ports.items()
                        for what, port in (("PostgreSQL", "port"), ("pooler", "pooler_port"))}

    def file(self, *names):
        return os.path.join(self.directory, *names)

    def dsn_of(self, server):
        return (f"host=127.0.0.1 port={self.servers[server]} user=postgres dbname=postgres passfile={self.file('pgpass')} "
                f"sslmode=verify-full sslrootcert={self.file('tls', 'ca.crt')} connect_timeout=10")

    def complaints(self):
        """What the poolers, and the servers' logs about TLS, say of what went wrong."""
        lines = []
        for name in glob.glob(self.file("log", "*.log")):
            with open(name, errors="replace") as file:
                lines += [line for line in file if re.search("pooler.*(WARNING|ERROR|closing because)|SSL|certificate", line)]
        return "".join(sorted(lines)[-200:])

    def streaming(self):
        return sorted(row["State"] for row in self.members().values()) == ["running", "streaming", "streaming"]

    def schemes(self):
        """How members reach one another."""
        return {member["api_url"].split(":")[0] for member in json.loads(self.get("cluster", "member-1"))["members"]}

    def standbys_with_tls(self):
        """None while standbys are missing."""
        sql = "select string_agg(ssl::text, ' ') from pg_stat_replication join pg_stat_ssl using (pid)"
        found = self.ctl("query", "-c", sql, "--format", "tsv").split()[1:]
        return found.count("true") if len(found) == 2 else None


class Writing:
    """A client of a pooler that writes all the time, and comes anew for each transaction."""

    def __init__(self, herd):
        self.dsn = re.sub("sslmode=.* connect", "sslmode=prefer connect", herd.dsn_of("pooler of member-1"))
        self.written, self.failures, self.ended = 0, collections.Counter(), threading.Event()
        self.thread = threading.Thread(target=self.write)

    def write(self):
        while not self.ended.wait(0.02):
            try:
                with Connection(self.dsn) as session:
                    session.value("select txid_current()")
                self.written += 1
            except Refused as error:
                self.failures[str(error)] += 1

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.ended.set()
        self.thread.join()


class Clients:
    """For each PostgreSQL and each pooler a client that connects again and again, and a session that stays."""

    def __init__(self, herd):
        self.handshakes = 0
        self.failures = collections.Counter()
        self.certificates = collections.defaultdict(set)
        self.ended = threading.Event()
        self.herd = herd
        work = [threading.Thread(target=task, args=[server]) for server in herd.servers for task in (self.reconnect, self.stay)]
        self.threads = [*work, threading.Thread(target=self.watch_files)]
        for thread in self.threads:
            thread.start()

    def reconnect(self, server):
        while not self.ended.wait(0.02):
            try:
                with Connection(self.herd.dsn_of(server)) as session:
                    assert session.value("select ssl from pg_stat_ssl where pid = pg_backend_pid()") == "t"
                self.handshakes += 1
            except Refused as error:
                self.failures[f"{server}: {error}"] += 1

    def stay(self, server):
        try:
            with Connection(self.herd.dsn_of(server)) as session:
                while not self.ended.wait(0.2):
                    session.value("select 1")
        except Refused as error:
            self.failures[f"session with {server} dropped: {error}"] += 1

    def watch_files(self):
        while not self.ended.wait(0.1):
            for name in [("tls", "ca.key"), *[(member, "tls", "server.crt") for member in self.herd.ports]]:
                with open(self.herd.file(*name), "rb") as file:
                    self.certificates["/".join(name)].add(hashlib.sha256(file.read()).digest())

    def finish(self):
        self.ended.set()
        for thread in self.threads:
            thread.join()


def answers(dsn):
    try:
        with Connection(dsn) as session:
            return session.value("select 1") == "1"
    except Refused:
        return False


def rotate(herd, certificate, authority, duration):
    """Renews everything for `duration` seconds, under clients. Gives what they have seen."""
    for server in herd.servers:
        wait_for(f"the {server}", lambda: answers(herd.dsn_of(server)), 60)
    herd.ctl("edit-config", "--force",
             "--set", f"pgherd.tls.lifetime={certificate}s", "--set", f"pgherd.tls.ca_lifetime={authority}s")
    clients = Clients(herd)
    time.sleep(duration)
    clients.finish()
    return clients


@pytest.fixture(scope="module")
def herd():
    with contextlib.closing(Herd()) as herd:
        herd.start()
        yield herd


@pytest.mark.journey
def test_the_printed_connection_verifies_the_server(herd):
    assert "sslmode=verify-full" in herd.printed
    with Connection(herd.printed) as session:
        assert session.value("select ssl from pg_stat_ssl where pid = pg_backend_pid()") == "t"
    with pytest.raises(Refused, match="certificate verify failed"):
        Connection(herd.printed.replace(herd.file("tls", "ca.crt"), "/etc/ssl/certs/ca-certificates.crt"))


@pytest.mark.journey
def test_clients_may_insist_on_channel_binding(herd):
    with Connection(herd.printed + " channel_binding=require") as session:
        assert session.value("select 1") == "1"


@pytest.mark.journey
def test_standbys_follow_over_tls(herd):
    wait_for("streaming standbys", herd.streaming, 60)
    with Connection(herd.printed) as session:
        assert session.value("select count(*) from pg_stat_replication join pg_stat_ssl using (pid) where ssl") == "2"


def test_a_cluster_leaves_tls_and_comes_back_while_it_runs(herd):
    with Writing(herd) as clients:
        for enabled, scheme in (("false", "http"), ("true", "https")):
            herd.ctl("edit-config", "--force", "--set", f"pgherd.tls.enabled={enabled}")
            wait_for(f"members that speak {scheme}", lambda: herd.schemes() == {scheme}, 60)
            wait_for("standbys that follow", lambda: herd.standbys_with_tls() == (2 if scheme == "https" else 0) and herd.streaming(), 60)
    assert clients.written > 0 and not clients.failures, f"{clients.failures}\n{herd.complaints()}"
    with wait_for("TLS at the gateway", lambda: Connection(herd.printed), 60) as session:
        assert session.value("select ssl from pg_stat_ssl where pid = pg_backend_pid()") == "t"


@pytest.mark.journey
def test_nobody_notices_that_certificates_and_authorities_are_renewed(herd):
    # A certificate is renewed after two thirds of its life. What is left must be enough for a busy machine.
    clients = rotate(herd, certificate=15, authority=60, duration=soaks.length(30, 600))
    assert not clients.failures, f"{clients.failures}\n{herd.complaints()}"
    assert clients.handshakes > 100
    seen = {name: len(versions) for name, versions in clients.certificates.items()}
    assert seen.pop("tls/ca.key") >= 2 and min(seen.values()) >= 3, seen
    herd.ctl("switchover", "--force")
    wait_for("standbys that verify their new primary", herd.streaming, 60)


if __name__ == "__main__":
    with contextlib.closing(Herd()) as cluster:
        cluster.start()
        result = rotate(cluster, *map(int, sys.argv[1:4]))
        if result.failures:
            print(cluster.complaints())
    print(f"{result.handshakes} handshakes, {sum(result.failures.values())} failures")
    print("\n".join(f"{name}: {len(versions)} versions" for name, versions in result.certificates.items()))
    print("\n".join(f"{count} times {what}" for what, count in result.failures.items()))
    sys.exit(bool(result.failures))
