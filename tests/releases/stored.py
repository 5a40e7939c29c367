"""What a release has left behind, and the place in which it is made and opened.

Data directories, records and backups name paths and ports. So they always live at PLACE and on the same ports, in a network and a
mount namespace of the testing process. The machine gets nothing but the empty folder PLACE."""
import base64
import contextlib
import ctypes
import json
import os
import pathlib
import typing

import pytest

from herdtest import paths, privileges, programs, unix_http
from herdtest.cluster import Cluster
from herdtest.etcd import Etcd
from herdtest.imports import Source
from herdtest.local import LocalHerd
from herdtest.member import Member
from herdtest.namespaces import sh
from herdtest.net import Loopback
from herdtest.sites import LocalSite

HERE = pathlib.Path(__file__).resolve().parent
PLACE = pathlib.Path("/var/lib/pgherd-release")
# What an application has kept: its passwords and the CA certificate. The cluster's own files could be replaced unnoticed.
CLIENT = PLACE / "client"
FACTS = PLACE / "facts.json"
ROWS = "select count(*), md5(string_agg(id || ':' || note, ',' order by id)) from orders"
ADD = "insert into orders (note) select md5(n::text) from generate_series(1, 100) n"
RESTORE_POINT = "before_the_last_orders"

_REVISIONS = 300  # more than the etcd of any release has seen
_CLONE_NEWNS, _CLONE_NEWUTS, _CLONE_NEWNET = 0x20000, 0x4000000, 0x40000000
_libc = ctypes.CDLL(None, use_errno=True)


class Release(typing.NamedTuple):
    version: str
    commit: str

    def __str__(self):
        return f"{self.version}-{self.commit}"

    def archive(self, name):
        return HERE / str(self) / f"{name}.tar.xz"

    @property
    def surface(self):
        return HERE / str(self) / "surface.txt"

    def promises(self):
        """The lines of its surface, with those that were recorded later."""
        return {line for path in self.surface.parent.glob("surface*.txt") for line in path.read_text().splitlines()}


def releases():
    """The oldest comes first."""
    found = [Release(*folder.name.split("-")) for folder in HERE.glob("[0-9]*-*")]
    assert found, f"there is no release in {HERE}"
    return sorted(found, key=lambda release: [int(number) for number in release.version.split(".")])


def releases_with(archive):
    found = [release for release in releases() if release.archive(archive).exists()]
    assert found, f"no release in {HERE} has {archive}.tar.xz"
    return found


def newest_as_journey():
    """All releases as the parameters of a test that starts a cluster."""
    *earlier, newest = releases()
    return [*earlier, pytest.param(newest, marks=pytest.mark.journey)]


def begins_with(now, then):
    """Whether the list still begins with what it had. Entries may have gained fields."""
    return 0 < len(then) <= len(now) and all(old.items() <= new.items() for new, old in zip(now, then, strict=False))


@contextlib.contextmanager
def empty_place():
    """Meanwhile this thread, and all that it starts, has an empty PLACE, a loopback of its own, and the host name `example`."""
    privileges.require("namespaces")
    PLACE.mkdir(exist_ok=True)
    with open("/proc/thread-self/ns/net") as network, open("/proc/thread-self/ns/uts") as names:
        if _libc.unshare(_CLONE_NEWNS | _CLONE_NEWUTS | _CLONE_NEWNET):
            raise OSError(ctypes.get_errno(), "cannot make namespaces")
        try:
            sh("hostname", "example")
            sh("ip", "link", "set", "lo", "up")
            sh("mount", "--make-rslave", "/")
            sh("mount", "-t", "tmpfs", "-o", "mode=0755", "none", str(PLACE))
            try:
                yield
            finally:
                sh("umount", "--lazy", str(PLACE))
        finally:
            if _libc.setns(network.fileno(), _CLONE_NEWNET) or _libc.setns(names.fileno(), _CLONE_NEWUTS):
                raise OSError(ctypes.get_errno(), "cannot leave the namespaces")


@contextlib.contextmanager
def unpacked(release, archive="stored"):
    """Meanwhile PLACE is as the release has left it. Gives the facts that were true then."""
    with empty_place():
        sh("tar", "--extract", "--file", str(release.archive(archive)), "--directory", str(PLACE))
        facts = json.loads(FACTS.read_text())
        with programs.using(postgres=facts["postgres"]):
            yield facts


class UpCluster(LocalHerd):
    """The cluster of `pgherd up` at PLACE."""

    def __init__(self):
        self.parent, self.directory, self.writers = str(PLACE), str(PLACE / "up"), []

    def json(self, *words):
        return json.loads(self.ctl(*words, "--format", "json"))

    def sql(self, text, user="shop", port="port"):
        """As an application asks: with its password, and over verified TLS. `pooler_port` goes through PgBouncer."""
        return self.psql(f"host=127.0.0.1 port={self.ports[self.wait_healthy()][port]} user={user} dbname=shop"
                         f" passfile={CLIENT}/pgpass sslmode=verify-full sslrootcert={CLIENT}/ca.crt", text)

    def close(self):
        self.run("down", "--dir", self.directory)


class NamedCluster(LocalSite):
    """A cluster of `pgherd up` at PLACE: one of two sites, or the target of an import."""

    def __init__(self, name):
        self.parent, self.directory, self.writers = str(PLACE), str(PLACE / name), []

    def json(self, *words):
        return json.loads(self.ctl(*words, "--format", "json"))

    def as_application(self, text, password):
        """Through the gateway."""
        return self.psql(f"host=127.0.0.1 port={self.ports['member-1']['gateway_port']} user=shop dbname=shop password='{password}'", text)

    def close(self):
        self.stop()


class ImportSource(Source):
    """The plain PostgreSQL at PLACE. It is stopped at first."""

    def __init__(self):
        self.binaries, self.inside, self.port = paths.postgres_bin(), list, 5452
        self.folder = PLACE / "source"
        self.password_file = self.folder / "password"

    def close(self):
        self.control("stop")


class EtcdCluster(Cluster):
    """Two agents at PLACE, each with a patroni.yml, and an etcd that is empty at first."""

    def __init__(self):
        self.scope, self.keep, self.net, self.writers = "store", True, None, []
        self.client, self.directory = Loopback(), str(PLACE / "agents")
        self.members = [Member(name, self.client, os.path.join(self.directory, name), 5442 + number, 8018 + number)
                        for number, name in enumerate("ab")]
        self.etcd = Etcd(self.client, str(PLACE / "etcd"))
        self.etcd.start()

    def json(self, *words):
        return json.loads(sh(*self.ctl(*words, "--format", "json")))

    def records(self):
        found = self._ask_etcd("range", key="/", range_end="0")["kvs"]
        return {base64.b64decode(record["key"]).decode(): base64.b64decode(record.get("value", "")).decode() for record in found}

    def put_records(self, records):
        """At later revisions than the members recall. At earlier ones the store would look as if it had lost records."""
        for _ in range(_REVISIONS):
            self._ask_etcd("put", key="filler", value="")
        for key, value in records.items():
            self._ask_etcd("put", key=key, value=value)

    def _ask_etcd(self, verb, **texts):
        body = {name: base64.b64encode(text.encode()).decode() for name, text in texts.items()}
        answer = unix_http.request((self.client.address, self.etcd.client_port), "POST", f"/v3/kv/{verb}", body)
        assert answer.status == 200, answer
        return answer.json
