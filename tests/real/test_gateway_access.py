"""The gateway admits nobody whom PostgreSQL would refuse, and keeps to its limits before a login."""
import contextlib
import random
import socket
import ssl
import struct
import subprocess

import pytest

from herdtest import programs, soaks, wire
from herdtest.gateways import PASSWORD, cluster
from herdtest.waiting import wait_for

USERS = {"near": {"from": ["127.0.0.0/30"], "reads": ["app"]}, "far": {"from": ["127.0.0.9"], "reads": ["app"]},
         "named": {"from": ["localhost"], "reads": ["app"]}}
LONG_NAME = "l" * 63
ROLES = ["ann", "bob", "old_hash", "expired", "no_password", "no_login", LONG_NAME]


@pytest.fixture(scope="module", params=soaks.versions("oldest"))
def herd(request):
    with programs.using(postgres=request.param), cluster(users=USERS, gateway={"max_clients": 20, "max_logins": 10}) as herd:
        login = f"login password '{PASSWORD}'"
        herd.sql("create role staff", f"create role ann {login} in role staff", f"create role bob {login} superuser",
                 f"set password_encryption = md5; create role old_hash {login}", f"create role expired {login} valid until '2001-01-01'",
                 "create role no_password login", f"create role no_login password '{PASSWORD}'", f"create role {LONG_NAME} {login}",
                 "create database ann", "create database staff")
        yield herd


def refusal(herd, **login):
    """Empty if the login succeeds."""
    try:
        herd.session(**login).close()
    except wire.ServerError as error:
        return str(error)
    return ""


@contextlib.contextmanager
def rules(herd):
    """Gives a function that replaces pg_hba.conf, except for the lines that pgherd itself needs."""
    path = herd.data("pg_hba.conf")
    before = path.read_text()
    own = "local all all trust\nhost all postgres,pgherd_pooler_1 127.0.0.1/32 scram-sha-256\n"

    def load(text):
        loaded = herd.sql("select pg_conf_load_time()")
        path.write_text(text)
        herd.sql("select pg_reload_conf()")
        wait_for("the reload", lambda: herd.sql("select pg_conf_load_time()") != loaded)
    try:
        yield lambda *lines: load(own + "".join(f"{line}\n" for line in lines))
    finally:
        load(before)


def random_rule(dice):
    patterns = int(programs.in_use("postgres")) >= 16
    method = dice.choice(["scram-sha-256"] * 4 + ["md5", "md5", "trust", "password", "reject", "reject"])
    return " ".join([dice.choice(["host"] * 3 + ["hostssl", "hostnossl", "hostnogssenc"]),
                     dice.choice(["all"] * 3 + ["ann", "ann,staff", "sameuser", "samerole", "replication", *["/^st"] * patterns]),
                     dice.choice(["all"] * 3 + ["+staff", "ann,bob", "old_hash", LONG_NAME, *['"/^(a|b)"'] * patterns]),
                     dice.choice(["all", "127.0.0.2/32", "127.0.0.2/31", "127.0.0.4 255.255.255.252", "::1/128", "samehost", "localhost"]),
                     method])


def random_login(dice):
    return {"user": dice.choice([*ROLES, "ann", "ann", "nobody", LONG_NAME + "tail"]),
            "database": dice.choice(["ann", "staff", "postgres"]),
            "password": dice.choice([PASSWORD] * 5 + ["wrong"]), "tls": dice.choice([None, "request"]),
            "source": f"127.0.0.{dice.randint(1, 5)}", "replication": dice.choice(["off"] * 6 + ["database", "t"])}


def test_whom_postgres_refuses_the_gateway_refuses(herd):
    outcomes = []
    with rules(herd) as use:
        for seed in range(soaks.length(12, 150)):
            dice = random.Random(seed)
            lines = [random_rule(dice) for _ in range(dice.randint(2, 8))]
            # Half of the files let the gateway's own address in without any check.
            use(*["host all all 127.0.0.1/32 trust", "host replication all 127.0.0.1/32 trust"] * (seed % 2), *lines)
            for login in (random_login(dice) for _ in range(25)):
                direct, relayed = refusal(herd, kind="port", **login), refusal(herd, **login)
                assert relayed or not direct, (seed, lines, login, direct)
                may_differ = (seed % 2 == 0 or login["password"] != PASSWORD or login["user"] in ("expired", "no_password")
                              or any("samehost" in line for line in lines))
                assert direct or not relayed or may_differ, (seed, lines, login, relayed)
                outcomes.append((bool(direct), bool(relayed)))
    print({outcome: outcomes.count(outcome) for outcome in set(outcomes)})
    assert outcomes.count((False, False)) > len(outcomes) / 10 and outcomes.count((True, True)) > len(outcomes) / 10


def test_from_applies_to_the_address_of_the_client(herd):
    assert not refusal(herd, user="near", source="127.0.0.3")
    assert 'host "127.0.0.4"' in refusal(herd, user="near", source="127.0.0.4")
    assert not refusal(herd, user="named")
    assert refusal(herd, user="named", source="127.0.0.2").startswith("28000")
    assert "gateway's address" in refusal(herd, user="far", source="127.0.0.9")


def test_a_trust_rule_is_never_used_and_other_methods_are_refused_with_advice(herd):
    with rules(herd) as use:
        use("host all bob all ident", "host all all all trust")
        assert refusal(herd, password="wrong").startswith("28P01")
        assert not refusal(herd)
        assert "Connect to PostgreSQL directly" in refusal(herd, user="bob")


def test_a_file_with_a_mistake_leaves_the_former_rules_in_effect(herd):
    with rules(herd) as use:
        use("host all all 127.0.0.1/32 scram-sha-256")
        assert not refusal(herd)
        use("host all all all scram-sha-256", "host all all all no-such-method")
        assert not refusal(herd)
        assert refusal(herd, source="127.0.0.2").startswith("28000")


def test_a_new_password_counts_at_once_and_no_error_shows_which_users_exist(herd):
    herd.sql("create role changing login password 'first'", "alter role changing password 'second'")
    login = {"user": "changing", "database": "postgres"}
    assert not refusal(herd, **login, password="second")
    assert refusal(herd, **login, password="first").replace("changing", "nobody") == refusal(herd, user="nobody")


def test_logins_go_on_after_the_gateways_own_role_has_been_replaced(herd):
    assert not refusal(herd)
    herd.sql("drop role pgherd_pooler_1")
    herd.look()
    wait_for("the new role", lambda: herd.sql("select pg_has_role('pgherd_pooler_1', 'pgherd_pooler', 'usage')") == "t")
    wait_for("a login", lambda: not refusal(herd), 10)


def test_the_oldest_unfinished_login_makes_room(herd):
    with contextlib.ExitStack() as stack:
        silent = [stack.enter_context(wire.Client(herd.port(), "request")) for _ in range(10)]
        assert not refusal(herd)
        with pytest.raises(wire.ServerError, match="53300.*max_logins"):
            silent[0].read()
        with pytest.raises(wire.ServerError, match="did not respond in time"):
            silent[-1].read()


def test_a_client_beyond_the_limit_is_refused(herd):
    with contextlib.ExitStack() as stack, pytest.raises(wire.ServerError, match="53300.*max_clients"):
        for _ in range(21):
            stack.enter_context(herd.session())
    wait_for("room", lambda: not refusal(herd))


@pytest.mark.parametrize(("sent", "told"), [
    (struct.pack("!ii", 1 << 30, 3 << 16), "invalid length of startup packet"),
    (b"GET / HTTP/1.1\r\n\r\n", "invalid length of startup packet"),
    (struct.pack("!ii", 8, 2 << 16), "unsupported frontend protocol 2.0"),
    (wire.startup({"database": "app"}), "no PostgreSQL user name"),
    (wire.startup({"user": b"\xff\0"}), "28000"),
    (wire.startup({"user": "app"}) + b"p" + struct.pack("!i", 1 << 30), "invalid message length"),
    (wire.startup({"user": "app"}) + wire.query("select 1"), "expected a password")])
def test_bad_input_gets_a_clear_error(herd, sent, told):
    with wire.Client(herd.port()) as client, pytest.raises(wire.ServerError, match=told):
        client.send(sent)
        while True:
            client.read()


def test_nothing_that_was_sent_before_the_handshake_counts_as_encrypted(herd):
    with socket.create_connection(("127.0.0.1", herd.port()), 10) as plain:
        plain.sendall(wire.SSL_REQUEST + wire.startup({"user": "app"}))
        assert plain.recv(1) == b"S"
        context = ssl.create_default_context(cafile=f"{herd.directory}/tls/ca.crt")
        with pytest.raises((ssl.SSLError, ConnectionError)):
            context.wrap_socket(plain, server_hostname="127.0.0.1")


def test_direct_tls_needs_the_protocol_name(herd):
    with wire.Client(herd.port(), "direct", alpn=None) as client, pytest.raises(wire.ServerError, match="ALPN"):
        client.read()


def test_the_status_names_a_user_whom_the_server_refuses_at_the_gateways_address(herd):
    with rules(herd) as load:
        load("host all ann all password")
        assert "cannot pass on" in refusal(herd, user="ann", database="ann")
        wait_for("the warning", lambda: 'log in for user "ann"' in " ".join(herd.try_ctl("status").stdout.split()))


def handshake(port, newest):
    """The cipher, or nothing."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode, context.maximum_version = False, ssl.CERT_NONE, newest
    with socket.create_connection(("127.0.0.1", port)) as plain, contextlib.suppress(ssl.SSLError, ConnectionError):
        plain.sendall(wire.SSL_REQUEST)
        plain.recv(1)
        with context.wrap_socket(plain) as secured:
            return secured.cipher()[0]
    return None


def test_the_servers_tls_versions_ciphers_and_keepalives_hold_at_every_port():
    def ciphers(newest):
        return {handshake(herd.port(kind=kind), newest) for kind in ("port", "gateway_port", "standby_gateway_port", "pooler_port")}

    cipher = "ECDHE-ECDSA-CHACHA20-POLY1305"
    with cluster(pooler={}, parameters={"ssl_ciphers": cipher, "tcp_keepalives_idle": "50min"}) as herd:
        wait_for("the one cipher", lambda: ciphers(ssl.TLSVersion.TLSv1_2) == {cipher}, 10)
        with herd.session() as client:
            timer = ["ss", "-Htno", f"dport = :{client.socket.getsockname()[1]}"]
            wait_for("the keepalive", lambda: "keepalive,49min" in subprocess.check_output(timer, text=True), 5)
        herd.configure(postgresql__parameters__ssl_min_protocol_version="TLSv1.3")
        wait_for("the refusals", lambda: ciphers(ssl.TLSVersion.TLSv1_2) == {None}, 10)
        assert None not in ciphers(ssl.TLSVersion.TLSv1_3)


def test_required_tls_holds_for_the_client_too(herd):
    herd.configure(pgherd__tls__required=True)
    wait_for("the refusal", lambda: "no encryption" in refusal(herd, tls=None))
    assert not refusal(herd)
