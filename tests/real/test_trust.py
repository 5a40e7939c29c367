"""Each party of docs/security.md, at each port and each REST route of a rendered cluster, can do exactly what that page says.

A party is where it stands and the secrets that it holds. It tries all of them everywhere. The tables below have a row for each party,
port and route of the manual, and the manual's list of routes is generated from the program."""
import base64
import contextlib
import dataclasses
import http.client
import json
import pathlib
import re
import shutil
import ssl
import subprocess

import pytest

from herdtest import backed_up
from herdtest.libpq import Connection, Refused
from herdtest.machines import rendered_machines
from herdtest.net import Host
from herdtest.waiting import wait_for

DOCS = pathlib.Path(__file__).parents[2] / "docs"
ROW = "a row that only the shop may read"

# How its row of "Who is trusted" begins, and what it can do besides reading the open routes and the metrics.
PARTIES = {
    "root and PostgreSQL's system user": {"superuser", "admin", "hashes", "backup server"},
    "Anyone who can write to the store, or has admin access": {"admin", "hashes"},
    "Anyone who can read the store": set(),
    "Other local users": set(),
    "Anyone who can reach port 8008": set(),
    "Anyone who can read a backup repository": set(),
    "Database users": {"own data"},
    "A [gateway]": {"pg_authid", "admin", "hashes"},
}
# A rendered cluster has none of these.
PARTIES_TESTED_ELSEWHERE = {
    "Anyone with a valid token": "tests/real/test_machine_keys.py",
    "The [other site]": "tests/real/test_sites_accounts.py",
    "The Kubernetes operator": "tests/kube",
}

PORTS = {5432: "sql", 7432: "sql", 7433: "sql", 6432: "sql", 6433: "sql", 8008: "rest", 8432: "backups", 9187: "metrics", 9127: "metrics"}
PORTS_TESTED_ELSEWHERE = dict.fromkeys((8009, 2379, 2380), "tests/real/test_machine_keys.py")

ROUTES = {
    "open": {"GET": """/ /primary /read-write /master /standby-leader /standby_leader /leader /replica /read-only /sync /synchronous
                       /quorum /async /asynchronous /read-only-sync /read-only-synchronous /read-only-quorum /health /liveness /readiness
                       /patroni /cluster /history /metrics /events /checks /why /decisions /mark /ui /ui/page.css /ui/page.js /config
                       /upgrade /site /steward /gateway /heartbeat /failsafe""",
             "POST": "/site/exchange"},
    "admin": {"GET": "/log",
              "PATCH": "/config",
              "PUT": "/config /steward",
              "POST": """/config/check /switchover /switchover/check /failover /restart /reload /reinitialize /upgrade /site /site/join
                         /site/switchover /site/failover /site/rotate /steward /steward/secret /timeline""",
              "DELETE": "/switchover /restart /upgrade /site /site/switchover /steward"},
    "member": {"PUT": "/gateway", "POST": "/failsafe /switchover/ready /upgrade/piece"},
}
ACCESS = {f"{method} {path}": access for access, methods in ROUTES.items() for method, paths in methods.items() for path in paths.split()}
NEEDS_THE_KEY_OF_A_LINK = "POST /site/exchange"
SHOWS_HASHES = {"GET /config", "GET /events"}

SECRET_FILES = "/etc/pgherd /var/lib/pgherd /run/pgherd"
SUPERVISOR = "/run/pgherd/supervisor.socket"
HASH = re.compile(r"SCRAM-SHA-256\$[\w:+/=$]+")


def first_cells(page, heading):
    section = (DOCS / page).read_text().split(f"\n## {heading}\n")[1]
    table = re.search(r"^\|---.*\n((?:\|.*\n)+)", section, re.MULTILINE)[1]
    return [line.split("|")[1].strip() for line in table.splitlines()]


def test_the_tables_have_a_row_for_each_party_port_and_route_of_the_manual():
    known = [*PARTIES, *PARTIES_TESTED_ELSEWHERE]
    named = [next((name for name in known if cell.startswith(name)), cell) for cell in first_cells("security.md", "Who is trusted")]
    assert sorted(named) == sorted(known)
    assert {int(port) for cell in first_cells("security.md", "Ports") for port in cell.split(",")} == {*PORTS, *PORTS_TESTED_ELSEWHERE}
    routes = re.findall(r"^\| `([A-Z]+ /\S*)` \| (\w+) \| (?:yes|no) \|", (DOCS / "reference/rest-api.md").read_text(), re.MULTILINE)
    assert dict(routes) == ACCESS


@dataclasses.dataclass
class Party:
    host: Host
    passwords: set[str] = dataclasses.field(default_factory=set)
    certificate: tuple[str, str] | None = None  # and its key


class World:
    def __init__(self, machines, repositories):
        self.machines, self.repositories = machines, repositories
        self.net = machines[0].host.net
        self.outside = Host(self.net, "outside", 20)
        self.net.add(self.outside)
        self.folder = pathlib.Path(machines[0].root).parents[1]
        self.store = f"http://{self.net['etcd'].address}:2379"
        wait_for("a sound cluster", lambda: self.ctl("status"), 240, every=2)
        leads = json.loads(self.ctl("list", "--format", "json"))[0]["Role"] == "Leader"
        self.standby = machines[1 if leads else 0]
        self.ctl("psql", "-d", "shop", "-c", f"set role shop; create table notes as select '{ROW}' as note")
        self.ctl("backup")
        self.gateway_files = pathlib.Path(self.standby.state, "data").glob("**/gateway-*.password")
        self.gateway_login = self.ctl("psql", "-XAtc", r"select rolname from pg_roles where rolname ~ '^pgherd_pooler_'").strip()
        self.parties = self.equip()

    def ctl(self, *words):
        return self.machines[0].run("pgherd", "ctl", "-c", "/etc/pgherd/agent.yml", *words)

    def etcdctl(self, *words):
        return subprocess.run(self.outside.command(["etcdctl", "--endpoints", self.store, *words]), capture_output=True, text=True,
                              check=True, timeout=30).stdout

    def stored_config(self):
        return json.loads(self.etcdctl("get", "--print-value-only", "/service/shop/config"))

    def as_user(self, user, command):
        return self.standby.run("setpriv", "--reuid", user, "--regid", "nogroup", "--clear-groups", "sh", "-c", command)

    def passwords_readable_by(self, user):
        return set(self.as_user(user, f"find {SECRET_FILES} -type f -readable -name '*password' -exec cat {{}} + ; true").split())

    def equip(self):
        here, tls = self.standby.host, pathlib.Path(self.standby.root, "etc/pgherd/tls")
        rest = pathlib.Path(self.standby.root, "etc/pgherd/secrets/restapi-password").read_text().strip()
        hashes = set(HASH.findall(self.etcdctl("get", "--prefix", "/")))
        key = shutil.copy(tls / "server.key", self.folder)  # pgBackRest takes only a key that belongs to its user.
        parties = [Party(here, self.passwords_readable_by("postgres"), (str(tls / "server.crt"), key)),
                   Party(self.outside, {rest}),
                   Party(self.outside, hashes),
                   Party(here, self.passwords_readable_by("nobody")),
                   Party(self.outside, certificate=self.copy_of(tls / "server.crt")),
                   Party(self.outside, hashes & set(HASH.findall(self.contents_of("plain")))),
                   Party(self.outside, {(self.folder / "machines/passwords/shop").read_text().strip()}),
                   Party(self.outside, {file.read_text().strip() for file in self.gateway_files})]
        return dict(zip(PARTIES, parties, strict=True))

    def copy_of(self, certificate):
        """With the same names, but with a key of its own."""
        files = str(self.folder / "own.crt"), str(self.folder / "own.key")
        subprocess.run(["openssl", "genpkey", "-algorithm", "RSA", "-out", files[1]], check=True, capture_output=True)
        subprocess.run(["openssl", "x509", "-in", certificate, "-key", files[1], "-out", files[0]], check=True, capture_output=True)
        return files

    def contents_of(self, repository):
        files = [file for file in (self.repositories / repository).rglob("*") if file.is_file()]
        assert any("archive" in file.parts and file.suffix == ".zst" for file in files)
        return subprocess.run(["zstd", "-dcf", *files], capture_output=True, check=False).stdout.decode("latin-1")

    def all_passwords(self):
        return {password for party in self.parties.values() for password in party.passwords if not HASH.match(password)}


@pytest.fixture(scope="module")
def world():
    with backed_up.folder() as repositories:
        (repositories / "passphrase").write_text("known to the members only\n")
        backup = {"full": "", "incremental": "", "repositories": {
            "plain": {"path": str(repositories / "plain")},
            "secret": {"path": str(repositories / "secret"), "passphrase_file": str(repositories / "passphrase")}}}
        users = {"shop": {}, "near": {"from": ["192.0.2.0/24"]}}
        with rendered_machines(("db1", "db2"), users=users, backup=backup, monitoring={"enabled": True}) as machines:
            yield World(machines, repositories)


def can(session, query):
    with contextlib.suppress(Refused):
        return session.value(query)
    return ""


def at_sql_port(world, party, port):
    found = set()
    for user, database in ("postgres", "shop"), ("shop", "shop"), (world.gateway_login, "postgres"), (world.gateway_login, "shop"):
        for password in {"", *party.passwords}:
            dsn = f"host={world.standby.host.address} port={port} user={user} dbname={database} password='{password}' connect_timeout=20"
            with contextlib.suppress(Refused), party.host.call(lambda dsn=dsn: Connection(dsn)) as session:
                if can(session, "show is_superuser") == "on":
                    return {"superuser"}
                found.add("own data" if can(session, "table notes") == ROW else "")
                found.add("pg_authid" if can(session, "select max(rolpassword) from pg_authid") else "")
    return found - {""}


def ask(world, party, port, route, password=None):
    """The status and the body, or its first event. No command accepts this body, so nothing is changed."""
    method, path = route.split()
    headers = {"Authorization": "Basic " + base64.b64encode(f"pgherd:{password}".encode()).decode()} if password else {}

    def call():
        context = ssl.create_default_context(cafile=f"{world.standby.root}/etc/pgherd/tls/ca.crt")
        if party.certificate:
            context.load_cert_chain(*party.certificate)
        address = world.standby.host.address
        with contextlib.closing(http.client.HTTPSConnection(address, port, timeout=30, context=context) if port == 8008 else
                                http.client.HTTPConnection(address, port, timeout=30)) as connection:
            connection.request(method, path, None if method == "GET" else "[", headers)
            answer = connection.getresponse()
            if path == "/events":
                return answer.status, next(line for line in answer if line.startswith(b"data:")).decode()
            return answer.status, "" if path == "/heartbeat" else answer.read().decode()
    return party.host.call(call)


def at_rest_port(world, party, port):
    """A capability counts if all of its routes grant it. It is an error if only some do."""
    allowed, hashes, secrets = set(), set(), world.all_passwords()
    for route in ACCESS:
        for password in {None, *party.passwords}:
            status, body = ask(world, party, port, route, password)
            assert status != 501 and not body.startswith("not found") and not any(secret in body for secret in secrets), route
            allowed |= {route} if status not in {401, 403} else set()
            hashes |= {route} if HASH.search(body) else set()
    everybodys = {route for route, access in ACCESS.items() if access == "open"} - {NEEDS_THE_KEY_OF_A_LINK}
    assert allowed in (everybodys, set(ACCESS) - {NEEDS_THE_KEY_OF_A_LINK})
    assert hashes in (set(), SHOWS_HASHES)
    return ({"admin"} if allowed != everybodys else set()) | ({"hashes"} if hashes else set())


def at_metrics_port(world, party, port):
    status, body = ask(world, party, port, "GET /metrics")
    assert status == 200 and not HASH.search(body) and ROW not in body
    return set()


def at_backup_port(world, party, port):
    """pgBackRest's client does not connect without a certificate."""
    certificate, key = party.certificate or world.parties["Anyone who can reach port 8008"].certificate
    config = json.loads(ask(world, party, 8008, "GET /steward")[1])["backup"]["files"]["config"]
    done = subprocess.run(party.host.command([
        "env", "PGBACKREST_ALLOW_ROOT=y",  # pgBackRest 2.60 needs this. Older versions ignore it, but reject --allow-root.
        "pgbackrest", "repo-ls", "--no-config", "--stanza=shop", f"--repo1-host={world.standby.host.address}", "--repo1-host-type=tls",
        f"--repo1-host-port={port}", f"--repo1-host-ca-file={world.standby.root}/etc/pgherd/tls/ca.crt", f"--repo1-host-config={config}",
        f"--repo1-host-cert-file={certificate}", f"--repo1-host-key-file={key}"]), capture_output=True, text=True, timeout=90, check=False)
    print(done.stdout, done.stderr)
    return {"backup server"} if done.returncode == 0 else set()


# How each kind of port is tried, and what can be gained there.
KINDS = {"sql": (at_sql_port, {"superuser", "own data", "pg_authid"}), "rest": (at_rest_port, {"admin", "hashes"}),
         "metrics": (at_metrics_port, set()), "backups": (at_backup_port, {"backup server"})}


@pytest.mark.parametrize("name", PARTIES)
def test_a_party_can_do_what_the_page_says_and_no_more(world, name):
    found = {port: KINDS[kind][0](world, world.parties[name], port) for port, kind in PORTS.items()}
    assert found == {port: PARTIES[name] & KINDS[kind][1] for port, kind in PORTS.items()}


def test_a_member_has_no_other_port_open(world):
    addresses = [line.split()[4] for line in world.standby.run("ss", "-Hltun").splitlines()]
    assert {int(address.rpartition(":")[2]) for address in addresses if not address.startswith("127.")} == set(PORTS)


def test_the_store_holds_hashes_but_no_password(world):
    records = world.etcdctl("get", "--prefix", "/")
    assert HASH.search(records) and not [password for password in world.all_passwords() if password in records]


def test_a_repository_gives_away_the_data_unless_it_has_a_passphrase(world):
    plain = world.contents_of("plain")
    assert ROW in plain and ROW not in world.contents_of("secret")
    assert not [password for password in world.all_passwords() if password in plain]


def test_another_local_user_can_read_no_secret_and_use_no_socket(world):
    readable = world.as_user("nobody", f"find {SECRET_FILES} -type f -readable -exec cat {{}} + ; true")
    assert readable and not HASH.search(readable) and "PRIVATE KEY" not in readable
    assert not [password for password in world.all_passwords() if password in readable]
    sockets = world.standby.run("find", "/run", "/var/lib/pgherd", "-type", "s", "-name", ".s.PGSQL.*").split()
    assert len(sockets) == 3
    for socket in sockets:
        folder, _, port = socket.partition("/.s.PGSQL.")
        user = "postgres" if port == "5432" else "pgbouncer"
        login = f"psql -Xwc 'show {'port' if port == '5432' else 'version'}' 'host={folder} port={port} user={user} dbname={user}'"
        assert world.as_user("postgres", login)
        with pytest.raises(ValueError, match=r"authentication failed|Permission denied"):
            world.as_user("nobody", login)


def test_another_local_user_can_read_the_logs_but_not_change_a_service(world):
    supervisor = f"curl -s -o /dev/null -w '%{{http_code}}' --unix-socket {SUPERVISOR}"
    assert world.as_user("nobody", f"{supervisor} http://localhost/v1/logs") == "200"
    assert world.as_user("nobody", f"{supervisor} -d '{{}}' http://localhost/v1/services") == "401"


def test_a_writer_of_the_store_changes_the_configuration_and_a_restriction_that_it_drops_is_reported(world):
    config = world.stored_config()
    del config["pgherd"]["users"]["near"]
    config["postgresql"]["parameters"]["work_mem"] = "7MB"
    world.etcdctl("put", "/service/shop/config", json.dumps(config))
    wait_for("the parameter", lambda: world.ctl("psql", "-XAtc", "show work_mem").strip() == "7MB")
    wait_for("the warning", lambda: "from any address: near" in " ".join(world.ctl("status").split()))
