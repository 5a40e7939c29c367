"""What a user has set for a cluster of `pgherd up` stays in force, whoever else reads, writes or installs something."""
import base64
import contextlib
import http.client
import json
import os
import shlex
import shutil
import ssl
import subprocess

import pytest

from herdtest import paths
from herdtest.local import LocalHerd, pgherd
from herdtest.waiting import wait_for

DATABASE = "$(echo it's) \"a\" `shop`!"
DOCUMENT = {"members": 2, "monitoring": False, "databases": {DATABASE: {"owner": "shop"}}, "users": {"shop": {}}}


class Herd(LocalHerd):
    def __init__(self):
        super().__init__()
        self.directory = os.path.join(self.parent, "it's \"my\" $herd")

    def spec_file(self, **changes):
        path = os.path.join(self.parent, "cluster.yml")
        with open(path, "w") as file:
            json.dump({**DOCUMENT, **changes}, file)
        return path

    def restart(self, *document):
        self.stop()
        self.start(*document)

    def paste(self, hint, *more):
        """Gives a shell the command that `up` has printed."""
        line = f"{self.hint(hint)} {shlex.join(more)}"
        done = subprocess.run(["bash", "-c", line], check=False, capture_output=True, text=True, timeout=60)
        if done.returncode:
            raise ValueError(done.stderr)
        return done.stdout.strip()

    def login(self, member, port="port", **options):
        options = {"host": "127.0.0.1", "port": str(self.ports[member][port]), "user": "postgres", "dbname": "postgres",
                   "passfile": os.path.join(self.directory, "pgpass"), **options}
        return " ".join("{}='{}'".format(key, value.replace("'", "\\'")) for key, value in options.items())

    def credentials(self):
        with open(os.path.join(self.directory, "rest.password")) as file:
            return {"Authorization": "Basic " + base64.b64encode(f"pgherd:{file.read().strip()}".encode()).decode()}

    def connect(self, member):
        context = ssl.create_default_context(cafile=os.path.join(self.directory, "tls", "ca.crt"))
        return contextlib.closing(http.client.HTTPSConnection("127.0.0.1", self.ports[member]["rest_port"], timeout=30, context=context))

    def config(self, method="GET", body=None):
        with self.connect("member-1") as connection:
            connection.request(method, "/config", body and json.dumps(body), self.credentials())
            answer = connection.getresponse()
            assert answer.status == 200, answer.read()
            return json.load(answer)


@pytest.fixture(scope="module")
def herd():
    herd = Herd()
    try:
        herd.start(herd.spec_file())
        yield herd
    finally:
        herd.close()


def test_the_printed_commands_can_be_pasted_into_a_shell(herd):
    for hint in "connect", "pooler":
        assert wait_for("a login", lambda hint=hint: herd.paste(hint, "-XAtwc", "select current_database()"), 60) == DATABASE
    assert "member-2" in herd.paste("inspect")


def test_up_warns_of_a_pooler_without_prepared_statements(herd):
    with herd.connect("member-1") as connection:
        connection.request("GET", "/steward")
        kept = json.load(connection.getresponse())["pooler"].get("prepared_statements")
    assert ("prepared statements" in herd.said) == (kept is False)


def test_readers_without_credentials_leave_room_for_the_steward_and_for_members(herd):
    leader = herd.wait_healthy()
    with contextlib.ExitStack() as readers:
        def read(path, headers):
            connection = readers.enter_context(herd.connect(leader))
            connection.request("GET", path, headers=headers)
            return connection.getresponse().status

        def take_all_places():
            for path, headers in ("/events", {}), ("/events", {"Via": "proxy"}), ("/heartbeat", {}):
                assert any(read(path, {"User-Agent": "pgherd", **headers}) == 503 for _ in range(101))

        def steward(verb):
            subprocess.run([paths.PGHERD, "supervisor", verb, f"{leader}-steward"], check=True, timeout=60,
                           env={"PEBBLE_SOCKET": os.path.join(herd.directory, "supervisor.socket")})
        steward("stop")
        try:
            take_all_places()
        finally:
            steward("start")
        assert read("/heartbeat", {"User-Agent": "pgherd", **herd.credentials()}) == 200
        herd.configure(pgherd__users__late={"connections": 5})
        wait_for("the user", lambda: herd.psql(herd.login(leader), "select 1 from pg_roles where rolname = 'late'"), 30)


def test_a_user_who_leaves_the_configuration_keeps_its_restriction(herd):
    def restricted():
        rules = herd.psql(herd.login("member-2"), "select user_name[1] from pg_hba_file_rules where auth_method = 'reject'")
        return set(rules.split())

    def written(*names):
        wait_for("the record", lambda: set(herd.config().get("former_users", {})) == set(names), 30)
    users = {name: {"from": ["10.0.0.0/8"]} for name in ("a", "b", "c", "d", "e")}
    herd.ctl("apply", "--force", herd.spec_file(users={"shop": {}, **users}))
    wait_for("the restrictions", lambda: restricted() == set(users), 30)
    herd.configure(pgherd__users__a=None)
    written("a")
    herd.config("PATCH", {"pgherd": {"users": {"b": None}}})
    written("a", "b")
    whole = herd.config()
    del whole["pgherd"]["users"]["c"], whole["former_users"]
    herd.config("PUT", whole)
    herd.ctl("apply", "--force", herd.spec_file(users={"shop": {}, "e": users["e"]}))
    herd.restart(herd.spec_file())
    assert restricted() == set(users)
    herd.configure(former_users__a=False, pgherd__users__b={"connections": 1})
    wait_for("two are lifted", lambda: restricted() == {"c", "d", "e"}, 30)


def test_the_status_says_when_a_file_of_the_user_keeps_restrictions_out(herd):
    own = os.path.join(herd.parent, "pg_hba.conf")
    with open(own, "w") as file:
        file.write("local all all trust\n")

    def said():
        return "need entries in it" in pgherd("ctl", "--dir", herd.directory, "status", check=False).stdout
    herd.configure(postgresql__parameters={"hba_file": own}, pgherd__users__f={"from": ["::1"]})
    try:
        wait_for("the warning", said, 30)
    finally:
        herd.configure(postgresql__parameters=None)
    wait_for("its end", lambda: not said(), 30)


def make_certificate(herd, name):
    certificate, key = (os.path.join(herd.parent, f"{name}.{kind}") for kind in ("crt", "key"))
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-days", "30",
                    "-subj", f"/CN={name}", "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out", certificate],
                   check=True, capture_output=True)
    shutil.chown(key, "postgres")
    return certificate, key


def wait_until_shown(herd, authority, ports=("port", "pooler_port")):
    for member in herd.ports:
        for port in ports:
            login = herd.login(member, port, sslmode="verify-full", sslrootcert=authority, connect_timeout="5")
            wait_for(f"a verified login at the {port} of {member}", lambda login=login: herd.psql(login, "select 1"), 60)


def test_a_certificate_of_the_configuration_is_shown_instead_of_the_members_own(herd):
    certificate, key = make_certificate(herd, "mine")
    herd.configure(postgresql__parameters={"ssl_cert_file": certificate, "ssl_key_file": key})
    wait_until_shown(herd, certificate)
    wait_for("the warning", lambda: "members cannot verify it" in " ".join(herd.try_ctl("status").stdout.split()))
    herd.restart()
    wait_until_shown(herd, certificate)
    assert herd.paste("connect", "-XAtwc", "select bool_and(ssl) from pg_stat_ssl") == "t"
    pgherd("ctl", "-c", os.path.join(herd.directory, "member-1", "agent.yml"), "query", "-c", "select 1")
    for renewed, name in zip(make_certificate(herd, "renewed"), (certificate, key), strict=True):
        os.replace(renewed, name)
    wait_until_shown(herd, certificate)
    herd.configure(postgresql__parameters=None)
    wait_until_shown(herd, os.path.join(herd.directory, "tls", "ca.crt"))
    herd.wait_healthy()


def test_a_certificate_in_the_files_of_postgresql_stays_and_so_does_the_version_of_the_data(herd, tmp_path):
    certificate, key = make_certificate(herd, "in-files")
    for member, name in ("member-1", "postgresql.auto.conf"), ("member-2", "postgresql.base.conf"):
        with open(os.path.join(herd.directory, member, "data", name), "a") as file:
            file.write(f"ssl_cert_file = '{certificate}'\nssl_key_file = '{key}'\n")
    herd.run("down", "--dir", herd.directory)
    with open(os.path.join(herd.directory, "member-1", "data", "PG_VERSION")) as file:
        other = 16 if int(file.read()) == 15 else 15
    refused = pgherd("up", "--detach", "--dir", herd.directory, herd.spec_file(postgres=other), check=False)
    assert refused.returncode == 1 and "the cluster's data is from PostgreSQL" in refused.stderr
    newer = tmp_path / "99" / "bin"
    newer.mkdir(parents=True)
    for program in "postgres", "initdb":
        shutil.copy("/bin/false", newer / program)
    install = f"mount -t overlay overlay -o lowerdir={tmp_path}:/usr/lib/postgresql /usr/lib/postgresql"
    tmp_path.chmod(0o755)
    up = shlex.join([paths.PGHERD, "up", "--detach", "--dir", herd.directory])
    subprocess.run(["unshare", "--mount", "sh", "-c", f"{install} && {up}"], check=True, timeout=180)
    wait_until_shown(herd, certificate, ["port"])
