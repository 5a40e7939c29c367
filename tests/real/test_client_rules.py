"""The cluster spec's `pg_hba`, on every port, and logins by LDAP."""
import contextlib
import time

import pytest

from herdtest import backed_up, soaks
from herdtest.ldap import LdapServer
from herdtest.libpq import Connection, Refused
from herdtest.waiting import wait_for

PORTS = ("port", "pooler_port", "gateway_port")
BIND_PASSWORD = 'it has "quotes", and #more'


def logs_in(herd, user, password, port="port", more=""):
    with contextlib.suppress(Refused), Connection(f"host=127.0.0.1 port={herd.ports[herd.leader()][port]} dbname=postgres user={user} "
                                                  f"password={password} connect_timeout=10 {more}") as session:
        return session.value("select current_user") == user
    return False


@pytest.mark.programs(pgbouncer=soaks.versions("oldest"))
def test_the_rules_hold_on_every_port_and_lock_out_no_member(repository):
    (repository / "password").write_text("secret\n")
    users = {name: {"password_file": str(repository / "password")} for name in ("app", "guest")}
    # PostgreSQL admits the guest from the members' address, and so also by way of the pooler and the gateway.
    rules = ["hostnossl all all all reject", "host all guest 127.0.0.1/32 scram-sha-256", "host all app, nobody all scram-sha-256",
             "host all all all reject  # the rest"]
    with backed_up.cluster(members=2, pooler=True, users=users, pg_hba=rules[:1] + rules[2:]) as herd:
        for port in PORTS:
            wait_for(f"a login at {port}", lambda port=port: logs_in(herd, "app", "secret", port), 60)
            assert not logs_in(herd, "app", "secret", port, "sslmode=disable")
            assert not logs_in(herd, "guest", "secret", port)
        herd.ctl("switchover", "--force")
        herd.wait_healthy()
        wait_for("a status without failures", lambda: herd.try_ctl("status").returncode == 0)
        herd.configure(pgherd__pg_hba=rules)
        for port in PORTS:
            wait_for(f"the guest's login at {port}", lambda port=port: logs_in(herd, "guest", "secret", port), 60)
        refused = herd.try_ctl("edit-config", "--force", "-s", 'pgherd.pg_hba=["host all all 10.0.0.1 md5"]')
        assert refused.returncode and "rule 1" in refused.stderr, refused


def test_ldap_logins_follow_the_bind_password_which_stays_out_of_logs_and_backups(repository):
    with LdapServer(repository / "ldap", BIND_PASSWORD) as ldap:
        password = repository / "bind-password"
        spec = {"users": {"staff": {"login": False}, "alice": {"roles": ["staff"]}},
                "pg_hba": [f"hostssl all +staff all ldap {ldap.options()}"],
                "ldap": {"bind_password_file": str(password), "ca_file": ldap.ca_file}}
        with backed_up.cluster() as herd:
            herd.configure(**{f"pgherd__{key}": value for key, value in spec.items()})
            herd.wait_report("access", "bind-password")
            assert not logs_in(herd, "alice", "wonderland")
            password.write_text("outdated\n")
            herd.wait_report("access", "1 pg_hba rule")
            assert not logs_in(herd, "alice", "wonderland")
            password.write_text(BIND_PASSWORD + "\r\n")
            wait_for("a login by LDAP", lambda: logs_in(herd, "alice", "wonderland"))
            assert not logs_in(herd, "alice", "wrong")
            herd.ctl("restart", "--force", "shop")
            assert logs_in(herd, "alice", "wonderland")
            assert herd.files_with("and #more") == ["data.ldap"]

            herd.configure(pgherd__ldap__ca_file=None)
            wait_for("an LDAP server that is no longer trusted", lambda: not logs_in(herd, "alice", "wonderland"))


def test_a_rule_that_cannot_work_is_reported():
    with backed_up.cluster() as herd:
        herd.configure(pgherd__pg_hba=["hostssl all all all ldap ldapserver=localhost ldapport=none ldapprefix=cn="])
        herd.wait_report("access", "invalid LDAP port number")
        assert "pg_hba.conf" in herd.try_ctl("status").stdout
        herd.configure(pgherd__pg_hba=["hostssl all all all cert"])
        herd.wait_report("access", "ssl_ca_file is not set")


def warns_of(herd, words):
    return words in " ".join(herd.ctl("status").split())


def test_rules_that_the_pooler_or_the_gateway_cannot_apply_are_reported():
    with backed_up.cluster(pooler=True) as herd:
        herd.configure(postgresql__pg_hba=["local all all scram-sha-256", "host all all 127.0.0.1/32 scram-sha-256",
                                           'host "sameuser" all all scram-sha-256'],
                       pgherd__users__app={"from": ["samenet", "localhost", "nowhere.invalid"]})
        for words in ("pooler bypass line 8 of pg_hba.conf", "quoted name in line 9", "pooler: nowhere.invalid, samenet"):
            wait_for(words, lambda words=words: warns_of(herd, words), 60)

        own = herd.data("own_hba.conf")
        own.write_text("local all all scram-sha-256\nhost all all all scram-sha-256\n")
        herd.configure(postgresql__pg_hba=None, postgresql__parameters__hba_file=str(own), pgherd__users__app={})
        herd.ctl("restart", "--force", "shop")
        wait_for("no warning", lambda: not herd.duty("access").get("warning") and not herd.duty("pooler").get("warning"))
        loaded = float(herd.sql("select extract(epoch from pg_conf_load_time())"))
        wait_for("the next second", lambda: time.time() > loaded + 1.1)
        own.write_text(own.read_text() + "# edited\n")
        wait_for("the warning", lambda: warns_of(herd, "edits that PostgreSQL has not loaded"))
        herd.ctl("reload", "--force", "shop")
        wait_for("its end", lambda: not herd.duty("access").get("warning"))
