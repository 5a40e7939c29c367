"""A single unit of the charm with a real PostgreSQL: from the first hook to an application's login, and the actions."""
import json
import os
import re
import subprocess
from urllib.parse import quote

import pytest
import yaml

from alone import Alone
from authority import Authority
from herdtest import unix_http
from juju import DISPATCH


@pytest.fixture(scope="module")
def charm():
    charm = Alone()
    try:
        charm.until("the primary", lambda: charm.juju.status("pgherd/0") == ("active", "Primary"))
        yield charm
    finally:
        charm.close()


@pytest.mark.journey
def test_an_application_gets_a_login_that_works(charm):
    charm.juju.relate("database:4", "shop", {"database": "shop", "extra-user-roles": "pg_monitor"})
    charm.hook("pgherd/0", "database-relation-changed", JUJU_RELATION_ID="database:4")
    charm.until("credentials", lambda: charm.juju.data("database:4").get("secret-user"), 30)
    secret = charm.juju.secret(charm.juju.data("database:4")["secret-user"])
    assert [access["target"] for access in secret["access"]] == ["application-shop"]
    done = charm.psql(secret["content"]["uris"], "create table t as select 1 as n; select n from t")
    assert done.stdout.split()[-1] == "1", done.stderr
    # It has not asked for secrets, as libraries from before they had them.
    assert secret["content"].items() <= charm.juju.data("database:4").items()


def test_an_application_may_ask_for_databases_by_prefix_and_for_all_rights(charm):
    charm.juju.relate("database:5", "tools", {"database": "sho*", "extra-user-roles": "SUPERUSER"})
    charm.hook("pgherd/0", "database-relation-changed", JUJU_RELATION_ID="database:5")
    charm.until("credentials", lambda: charm.juju.data("database:5").get("secret-user"), 30)
    assert charm.juju.data("database:5")["prefix-databases"] == "shop"
    uri = charm.juju.secret(charm.juju.data("database:5")["secret-user"])["content"]["uris"]
    done = charm.psql(uri, "select usesuper, current_database() from pg_user where usename = current_user")
    assert done.stdout.strip() == "t|shop", done.stderr


def test_an_application_may_choose_its_name_and_password(charm):
    chosen = {"entity-name": "kim", "password": "it's 100% a/b@c"}
    charm.juju.relate("database:21", "wiki", {"database": "wiki", "requested-entity-secret": charm.juju.put_secret("login", chosen)})
    charm.hook("pgherd/0", "database-relation-changed", JUJU_RELATION_ID="database:21")
    charm.until("credentials", lambda: charm.juju.data("database:21").get("secret-user"))
    charm.juju.put_secret("login", chosen, granted=False)
    charm.hook("pgherd/0", "update-status")
    assert charm.is_active()
    login = charm.juju.secret(charm.juju.data("database:21")["secret-user"])["content"]
    assert (charm.psql(login["uris"], "select current_user").stdout.strip(), login["password"]) == ("kim", chosen["password"])
    charm.juju.unrelate("database:21")
    charm.hook("pgherd/0", "database-relation-broken", JUJU_RELATION_ID="database:21")
    charm.until("the user to be gone", lambda: "password authentication failed" in charm.psql(login["uris"], "select 1").stderr)


def test_secrets_go_with_their_relation_and_one_that_returns_without_them_gets_new_ones(charm):
    def labels():
        return [secret["label"] for secret in charm.juju.state["secrets"].values() if secret["label"].startswith("database.31.")]

    def works():
        address = charm.juju.data("database:31").get("secret-user", "")
        secret = charm.juju.state["secrets"].get(address.split("/")[-1])
        return secret and charm.psql(secret["content"]["uris"], "select 1").stdout.strip() == "1"

    charm.juju.relate("database:31", "journal", {"database": "journal"})
    charm.hook("pgherd/0", "database-relation-changed", JUJU_RELATION_ID="database:31")
    charm.until("a login", works)
    address, relations = charm.juju.data("database:31")["secret-user"], charm.juju.state["relations"]
    for version, revision in (("3.6.9", "2"), ("3.6.11", "1")):
        charm.hook("pgherd/0", "secret-remove", JUJU_SECRET_ID=address, JUJU_SECRET_LABEL=labels()[0], JUJU_SECRET_REVISION=revision,
                   JUJU_VERSION=version)
    charm.hook("pgherd/0", "secret-remove", JUJU_SECRET_ID="secret:removed", JUJU_SECRET_REVISION="1")
    assert charm.juju.secret(address)["removed_revisions"] == ["1"]

    others = len(charm.juju.state["secrets"]) - len(labels())
    charm.juju.unrelate("database:31")
    charm.hook("pgherd/0", "database-relation-broken", JUJU_RELATION_ID="database:31")
    assert (labels(), len(charm.juju.state["secrets"])) == ([], others)
    charm.juju.change(relations=relations)
    charm.hook("pgherd/0", "database-relation-joined", JUJU_RELATION_ID="database:31")
    charm.until("a new login", works)
    charm.juju.unrelate("database:31")
    charm.hook("pgherd/0", "database-relation-broken", JUJU_RELATION_ID="database:31")


def as_operator(charm, statement):
    password = charm.juju.action("pgherd/0", "get-password")[0]["password"]
    done = charm.psql(f"postgresql://operator:{quote(password, safe='')}@x:5432/postgres", statement)
    assert done.returncode == 0, done.stderr
    return done.stdout.strip()


def test_an_application_does_not_get_a_role_that_somebody_has_made_by_hand(charm):
    as_operator(charm, "create role dba login password 'own'")
    charm.juju.relate("database:22", "diary", {"database": "diary", "requested-entity-secret": charm.juju.put_secret("other", {"entity-name": "dba"})})
    charm.hook("pgherd/0", "database-relation-changed", JUJU_RELATION_ID="database:22")
    charm.until("the complaint", lambda: '"dba" already exists' in charm.juju.status("pgherd/0")[1])
    assert "secret-user" not in charm.juju.data("database:22")
    charm.juju.unrelate("database:22")
    charm.hook("pgherd/0", "database-relation-broken", JUJU_RELATION_ID="database:22")
    charm.until("its end", charm.is_active)
    assert charm.psql("postgresql://dba:own@x:5432/postgres", "select 1").stdout.strip() == "1"


@pytest.mark.journey
def test_jujus_pebble_runs_the_exporter(charm):
    container, since = charm.containers["pgherd/0"], as_operator(charm, "select pg_postmaster_start_time()")

    def metrics():
        return container.run(["curl", "-s", "http://127.0.0.1:9187/metrics"]).stdout
    charm.until("metrics", lambda: "\npg_up 1" in metrics())
    assert container.services() == {"postgresql", "metrics_server"}
    container.ask_pebble("stop", "metrics_server")
    assert metrics() == ""
    with container.steward_frozen():  # it would give the role its login back at its next look
        as_operator(charm, "alter role pgherd_monitor nologin")
        container.ask_pebble("restart", "metrics_server")
        charm.until("its complaint", lambda: metrics() and "not permitted to log in" in container.ask_pebble("logs", "metrics_server"))
        as_operator(charm, "alter role pgherd_monitor login")
    charm.until("metrics again", lambda: "\npg_up 1" in metrics())
    assert as_operator(charm, "select pg_postmaster_start_time()") == since


@pytest.mark.journey
def test_an_option_reaches_the_server(charm):
    charm.juju.change(config={**charm.juju.state["config"], "memory-work-mem": 8192})
    charm.hook("pgherd/0", "config-changed")
    uri = charm.juju.secret(charm.juju.data("database:4")["secret-user"])["content"]["uris"]
    charm.until("the new setting", lambda: charm.psql(uri, "show work_mem").stdout.strip() == "8MB", 30)


def switch_pooler(charm, on):
    """Gives the address that the application has then."""
    charm.juju.change(config={**charm.juju.state["config"], "pooler_enable": on})
    charm.hook("pgherd/0", "config-changed")
    return charm.juju.secret(charm.juju.data("database:4")["secret-user"])["content"]["uris"]


@pytest.mark.journey
def test_applications_can_be_sent_through_the_pooler(charm):
    pooled = switch_pooler(charm, True)
    assert "@pgherd-pooler.m.svc.cluster.local:6432/" in pooled
    charm.until("the pooler", lambda: charm.psql(pooled, "select n from t").stdout.strip() == "1", 30)
    assert "@pgherd-primary.m.svc.cluster.local:5432/" in switch_pooler(charm, False)


def switch_gateway(charm, on):
    """Gives the address that the application has then."""
    charm.juju.change(config={**charm.juju.state["config"], "gateway_enable": on})
    charm.hook("pgherd/0", "config-changed")
    return charm.juju.secret(charm.juju.data("database:4")["secret-user"])["content"]["uris"]


@pytest.mark.journey
def test_applications_can_be_sent_through_the_gateway(charm):
    since = as_operator(charm, "select pg_postmaster_start_time()")
    uri = switch_gateway(charm, True)
    assert "@pgherd-gateway.m.svc.cluster.local:7432/" in uri
    assert charm.juju.state["ports"]["pgherd/0"] == ["7432/tcp", "7433/tcp"]
    charm.until("the gateway", lambda: charm.psql(uri, "select n from t").stdout.strip() == "1", 30)
    assert "@pgherd-primary.m.svc.cluster.local:5432/" in switch_gateway(charm, False)
    charm.until("the gateway to stop", lambda: "refused" in charm.psql(uri, "select 1").stderr, 30)
    assert charm.juju.state["ports"]["pgherd/0"] == []
    assert as_operator(charm, "select pg_postmaster_start_time()") == since


def test_pgbouncer_k8s_can_make_databases_and_users_for_its_clients(charm):
    def run(login, database, *statements):
        done = charm.containers["pgherd/0"].run(["psql", "-XAtwq", "-vON_ERROR_STOP=1", "-h127.0.0.1", database], input=";\n".join(statements),
                                                env={**os.environ, "PGUSER": login[0], "PGPASSWORD": login[1]})
        return (done.stderr if done.returncode else done.stdout).strip()

    def add_client(name, database):  # the steps of src/steward/policy/pgbouncer_charm.h
        assert run(own, database, "set role charmed_databases_owner", "select set_up_predefined_catalog_roles()", "reset role",
                   f"create user {name} password 'x' in role relation_access, charmed_{database}_admin, charmed_{database}_dml",
                   "create schema if not exists lookup") == ""
        assert run(own, "pgbouncer", f"select count(*) > 0 from pg_hba_file_rules where '{name}' = any(user_name)") == "t"
        return name, "x"

    charm.juju.relate("database:20", "pooler", {"database": "pgbouncer", "extra-user-roles": "SUPERUSER"})
    switch_pooler(charm, True)
    charm.until("credentials", lambda: charm.juju.data("database:20").get("secret-user"))
    assert charm.juju.data("database:20")["endpoints"].endswith(":5432")
    switch_pooler(charm, False)
    content = charm.juju.secret(charm.juju.data("database:20")["secret-user"])["content"]
    own, lookup = (content["username"], content["password"]), ("pgbouncer_auth_relation_id_20", "x")
    assert run(own, "pgbouncer", "set password_encryption = md5", f"create user {lookup[0]} superuser password 'x'",
               "set role charmed_databases_owner", "create database blog") == ""
    charm.until("a login by MD5", lambda: run(lookup, "blog", "select 1") == "1")
    first = add_client("first", "blog")
    assert run(first, "blog", "create table posts ()", "select count(*) from pg_event_trigger") == "0"
    assert "ERROR" in run(first, "blog", "select set_up_predefined_catalog_roles()")
    assert "permission denied" in run(first, "shop", "select 1")
    assert run(add_client("second", "blog"), "blog", "alter table posts add title text") == ""
    assert run(add_client("third", "shop"), "shop", "select n from t") == "1"
    charm.juju.unrelate("database:20")
    charm.hook("pgherd/0", "database-relation-broken", JUJU_RELATION_ID="database:20")
    charm.until("both superusers to be gone", lambda: run(first, "blog", "select count(*) from pg_roles where rolname ~ 'relation_id_20'") == "0")


def test_actions_answer_as_people_know_them(charm):
    assert charm.juju.action("pgherd/0", "get-primary") == ({"primary": "pgherd/0"}, None)
    old = charm.juju.action("pgherd/0", "get-password")[0]["password"]
    assert charm.juju.action("pgherd/0", "set-password", password="another") == ({"password": "another"}, None)
    assert charm.juju.action("pgherd/0", "get-password")[0]["password"] == "another" != old
    charm.until("the new password to work", lambda: charm.psql(
        "postgresql://operator:another@x:5432/postgres", "select 1").stdout.strip() == "1", 60)
    assert charm.juju.action("pgherd/0", "get-password", username="kim")[1].startswith("The action can be run only for system users")
    assert charm.juju.action("pgherd/0", "promote-to-primary", scope="all")[1] == "Scope should be either cluster or unit"
    assert charm.juju.action("pgherd/0", "promote-to-primary", scope="unit", force=True)[1] == "Superfluous force flag with unit scope"
    assert charm.juju.action("pgherd/0", "list-backups")[1] == "Relation with s3-integrator charm missing, cannot create/restore backup."
    assert charm.juju.action("pgherd/0", "pre-refresh-check") == ({"result": "Charm is ready for refresh"}, None)


@pytest.mark.journey
def test_the_passwords_that_actions_give_out_work(charm):
    def rights(user, password):
        return charm.psql(f"postgresql://{user}:{password}@x/postgres", "select current_setting('is_superuser'), pg_has_role('pg_monitor', 'usage')").stdout.strip()

    def password(action, user):
        return charm.juju.action("pgherd/0", action, username=user)[0]["password"]
    first = password("get-password", "monitoring")
    charm.until("the user monitoring", lambda: rights("monitoring", first) == "off|t")
    assert "set-password" in charm.juju.action("pgherd/0", "get-password", username="backup")[1]
    assert as_operator(charm, "select count(*) from pg_roles where rolname = 'backup'") == "0"
    assert "ASCII" in charm.juju.action("pgherd/0", "set-password", username="monitoring", password="größer")[1]
    for user, expected in (("monitoring", "off|t"), ("backup", "on|t"), ("rewind", "off|f"), ("replication", "off|f")):
        new = password("set-password", user)
        assert password("get-password", user) == new
        charm.until(f"the new password of {user}", lambda: rights(user.replace("replication", "replicator"), new) == expected)
    assert rights("monitoring", first) == ""


def test_people_choose_the_passwords_of_system_users_in_a_secret(charm):
    def opens(password):
        return charm.psql(f"postgresql://operator:{password}@x/postgres", "select 1").returncode == 0
    usual, chosen = charm.juju.state["config"], {"operator": "chosen-at-first", "patroni": "chosen-for-agents"}
    charm.juju.change(config={**usual, "system-users": charm.juju.put_secret("users", chosen, granted=False)})
    charm.hook("pgherd/0", "config-changed")
    assert charm.juju.status("pgherd/0") == ("blocked", "Password update for system users failed.")
    charm.juju.put_secret("users", chosen)
    charm.hook("pgherd/0", "update-status")
    charm.until("the chosen password", lambda: opens("chosen-at-first") and charm.is_active())
    charm.juju.put_secret("users", {"operator": "chosen-later"})
    charm.hook("pgherd/0", "secret-changed")
    charm.until("the changed password", lambda: opens("chosen-later"))
    assert not opens("chosen-at-first")
    assert "system-users" in charm.juju.action("pgherd/0", "set-password")[1]
    charm.juju.change(config=usual)
    charm.hook("pgherd/0", "config-changed")
    assert charm.juju.action("pgherd/0", "get-password")[0] == {"password": "chosen-later"}


def test_a_refresh_that_waits_is_shown_until_somebody_resumes_it(charm):
    def note(**progress):  # as the primary's pod does on Kubernetes
        password = charm.juju.action("pgherd/0", "get-password", username="patroni")[0]["password"]
        done = charm.containers["pgherd/0"].run(["curl", "-sf", "-K-", "-XPATCH", "-d", json.dumps({"rollout": progress}), "http://127.0.0.1:8008/config"],
                                                input=f"user = pgherd:{password}")
        return json.loads(done.stdout)["rollout"]
    assert charm.juju.action("pgherd/0", "resume-refresh")[1] == "No refresh in progress"
    note(revision="b", waits_after=1)
    charm.until("the status", lambda: "`resume-refresh`" in charm.juju.status("pgherd/0")[1])
    assert charm.juju.action("pgherd/0", "resume-refresh") == ({"result": "Refresh resumed"}, None)
    charm.until("its end", charm.is_active)
    assert note(revision=None) == {"pause_after": "first", "resumed_after": 1}


@pytest.mark.journey
def test_clients_can_verify_the_server_once_an_authority_has_signed(charm, tmp_path):
    uri = charm.juju.secret(charm.juju.data("database:4")["secret-user"])["content"]["uris"]
    tls = charm.juju.data("database:4")["secret-tls"]
    assert charm.juju.secret(tls)["content"]["tls"] == "False"
    authority = Authority(tmp_path, charm, "certificates:8")
    charm.juju.relate("certificates:8", "ca", {})
    charm.hook("pgherd/0", "certificates-relation-created", JUJU_RELATION_ID="certificates:8")
    authority.sign()
    assert charm.juju.secret(tls)["content"] == {"tls": "True", "tls-ca": (tmp_path / "ca.crt").read_text()}
    # The certificate names the Service that the address is of.
    verified = f"{uri}?sslmode=verify-full&sslrootcert={tmp_path}/ca.crt"
    charm.until("TLS", lambda: charm.psql(verified, "select ssl from pg_stat_ssl where pid = pg_backend_pid()").stdout.strip() == "t", 30)

    # Another key: the former one stays at work until the authority has signed.
    key = subprocess.run(["openssl", "genpkey", "-algorithm", "RSA", "-pkeyopt", "rsa_keygen_bits:2048"], check=True, capture_output=True, text=True).stdout
    assert charm.juju.action("pgherd/0", "set-tls-private-key", **{"private-key": key}) == ({}, None)
    charm.hook("pgherd/0", "update-status")
    assert charm.psql(verified, "select 1").returncode == 0
    authority.sign()
    charm.until("the new key", lambda: "rsaEncryption" in charm.served_certificate(), 30)
    assert charm.psql(verified, "select 1").returncode == 0

    pooled = f"{switch_pooler(charm, True)}?sslmode=verify-full&sslrootcert={tmp_path}/ca.crt"
    charm.until("TLS of the pooler", lambda: charm.psql(pooled, "select 1").returncode == 0, 30)
    switch_pooler(charm, False)

    # The gateway's Service needs another name in the certificate.
    routed = f"{switch_gateway(charm, True)}?sslmode=verify-full&sslrootcert={tmp_path}/ca.crt"
    authority.sign()
    charm.until("TLS of the gateway", lambda: charm.psql(routed, "select 1").returncode == 0, 30)
    switch_gateway(charm, False)


def test_members_show_each_other_certificates_of_the_authority_that_is_chosen_for_them(charm, tmp_path):
    assert 'Issuer: CN = "pgherd-' in charm.served_certificate(8008)
    authority = Authority(tmp_path, charm, "peer-certificates:9")
    charm.juju.relate("peer-certificates:9", "ca", {})
    charm.hook("pgherd/0", "peer-certificates-relation-created", JUJU_RELATION_ID="peer-certificates:9")
    authority.sign()
    charm.until("the authority's certificate", lambda: "Issuer: CN = test" in charm.served_certificate(8008), 30)
    charm.juju.unrelate("peer-certificates:9")
    charm.hook("pgherd/0", "peer-certificates-relation-broken", JUJU_RELATION_ID="peer-certificates:9")
    charm.until("the application's own again", lambda: 'Issuer: CN = "pgherd-' in charm.served_certificate(8008), 30)


def test_a_backup_brings_back_what_was_there(charm):
    uri = charm.juju.secret(charm.juju.data("database:4")["secret-user"])["content"]["uris"]
    server = charm.start_s3()
    authorities = server.pop("tls-ca-chain")

    def tell(relation, bag):
        charm.juju.tell(relation, bag)
        charm.hook("pgherd/0", f"{relation.split(':')[0]}-relation-changed", JUJU_RELATION_ID=relation)

    charm.juju.relate("s3-parameters:6", "s3-integrator", {})
    charm.juju.relate("receive-ca-cert:12", "ca", {})
    tell("s3-parameters:6", server)
    # No hook says so: Pebble asks the agent.
    charm.until("the complaint", lambda: re.match("backup: .*certificate", charm.juju.status("pgherd/0")[1]), 30)
    tell("receive-ca-cert:12", {"certificates": authorities, "version": "1"})
    charm.until("its end", lambda: charm.juju.status("pgherd/0") == ("active", "Primary"), 60)
    assert charm.juju.data("s3-parameters:6") == {"bucket": "relation-6"}
    assert charm.juju.data("receive-ca-cert:12") == {"version": "1"}
    made = charm.juju.action("pgherd/0", "create-backup")
    assert made == ({"backup-status": "backup created"}, None), made[1]
    listed = charm.juju.action("pgherd/0", "list-backups")[0]["backups"]
    assert "| full backup         | finished | None" in listed, listed
    # From now on the server is known by the authority that its own relation names.
    tell("s3-parameters:6", {"tls-ca-chain": authorities})
    charm.juju.unrelate("receive-ca-cert:12")
    charm.hook("pgherd/0", "receive-ca-cert-relation-broken", JUJU_RELATION_ID="receive-ca-cert:12")
    assert charm.containers["pgherd/0"].run(["cat", "/run/pgherd/charm/received-ca.crt"]).stdout == ""
    assert charm.psql(uri, "drop table t").returncode == 0
    backup = listed.splitlines()[-1].split(" ")[0]
    assert charm.juju.action("pgherd/0", "restore", **{"backup-id": backup}) == ({"restore-status": "restore started"}, None)
    charm.until("the table to be back", lambda: charm.psql(uri, "select n from t").stdout.strip() == "1")


def test_a_secret_describes_a_repository_and_a_mistake_in_it_stops_no_backup(charm):
    def use(content):
        charm.juju.change(config={**options, "backup-repository": charm.juju.put_secret("repository", content)})
        charm.hook("pgherd/0", "config-changed")

    def backs_up_to(path):
        charm.until("a backup", lambda: charm.juju.action("pgherd/0", "create-backup")[1] is None)
        return f"Backups base path: {path}/backup/" in charm.juju.action("pgherd/0", "list-backups")[0]["backups"]

    options, server = charm.juju.state["config"], charm.juju.data("s3-parameters:6", "s3-integrator")
    content = {"bucket": "backups", "endpoint": server["endpoint"], "path": "/own", "key-file": "backup", "host-style": "false",
               "secret-file": "the-right-secret", "ca-file": json.loads(server["tls-ca-chain"])[0], "keep": "30d"}
    use(content)
    assert backs_up_to("/own")
    use({**content, "buckt": "other"})
    assert charm.juju.status("pgherd/0")[0] == "blocked" and 'did you mean "bucket"' in charm.juju.status("pgherd/0")[1]
    assert backs_up_to("/own")
    charm.juju.change(config=options)
    charm.hook("pgherd/0", "config-changed")
    assert backs_up_to("/pg")


def test_the_check_before_a_refresh_fails_while_a_backup_is_made(charm):
    def refusal():
        return charm.juju.action("pgherd/0", "pre-refresh-check")[1]
    charm.until("a cluster that is ready", lambda: refusal() is None)
    run, password = charm.containers["pgherd/0"].run, charm.juju.action("pgherd/0", "get-password", username="patroni")[0]["password"]
    checkpointer = as_operator(charm, "select pid from pg_stat_activity where backend_type = 'checkpointer'")
    run(["kill", "-STOP", checkpointer]).check_returncode()  # a backup begins with a checkpoint
    try:
        order = '{"duty": "backup", "do": "backup", "type": "incr", "id": "held"}'
        run(["curl", "-sf", "-u", f"pgherd:{password}", "-d", order, "http://127.0.0.1:8008/steward"]).check_returncode()
        charm.until("the refusal", lambda: refusal() == "a backup is being created")
    finally:
        run(["kill", "-CONT", checkpointer])
    charm.until("the backup's end", lambda: refusal() is None)


def test_no_secret_is_in_a_log(charm):
    secrets = [value for secret in charm.juju.state["secrets"].values() for key, value in secret["content"].items() if "password" in key]
    told = charm.containers["pgherd/0"].log_text() + charm.containers["pgherd/0"].duties() + str(charm.juju.log())
    assert not [value for value in secrets if value in told and len(value) > 8]


def test_a_relation_takes_its_user_along(charm):
    uri = charm.juju.secret(charm.juju.data("database:4")["secret-user"])["content"]["uris"]
    charm.juju.unrelate("database:4")
    charm.hook("pgherd/0", "database-relation-broken", JUJU_RELATION_ID="database:4")
    charm.until("the user to be gone", lambda: charm.psql(uri, "select 1").returncode != 0, 30)


def test_a_unit_opens_its_ports_when_it_starts(charm):
    assert not charm.juju.state["ports"].get("pgherd/0")
    charm.hook("pgherd/0", "start")
    assert charm.juju.state["ports"] == {"pgherd/0": ["5432/tcp", "8008/tcp"]}


def test_hooks_need_few_calls(charm):
    relations = len(charm.juju.state["relations"]) - 1
    endpoints = 14  # in metadata.yaml; Juju lists the relations of each with a call of its own
    assert len(charm.juju.calls_of("pgherd/0", "update-status")) <= 5 + endpoints + 3 * relations


def test_the_pods_readiness_makes_no_work(charm):
    """Juju runs a hook for each change of it, one after the other, and a busy machine has many."""
    assert charm.juju.calls_of("pgherd/0", "postgresql-pebble-check-failed", JUJU_PEBBLE_CHECK_NAME="postgresql") == []


def test_a_slow_answer_of_the_agent_makes_no_hook(charm):
    charm.until("the primary", lambda: charm.juju.status("pgherd/0") == ("active", "Primary"))
    checks = unix_http.request(charm.socket("pgherd/0"), "GET", "/v1/checks?names=part-in-the-cluster").result
    assert [check["threshold"] for check in checks] == [3]


def test_what_the_members_write_passes_jujus_webhook(charm):
    plan = yaml.safe_load(unix_http.request(charm.socket("pgherd/0"), "GET", "/v1/plan?format=yaml").result)
    labels = json.loads(plan["services"]["postgresql"]["environment"]["PATRONI_KUBERNETES_OBJECT_LABELS"])
    assert labels["model.juju.is/disable-webhook"] == "true"
    # By these Juju finds what it removes with the application.
    assert (labels["app.juju.is/created-by"], labels["model.juju.is/name"], labels["app.kubernetes.io/managed-by"]) == ("pgherd", "m", "juju")


def test_a_loki_that_has_left_gets_no_more_logs(charm):
    def services():
        plan = yaml.safe_load(unix_http.request(charm.socket("pgherd/0"), "GET", "/v1/plan?format=yaml").result)
        return {name: target["services"] for name, target in plan.get("log-targets", {}).items()}
    charm.juju.relate("logging:70", "loki", {}, _0={"endpoint": json.dumps({"url": "http://127.0.0.1:9/loki/api/v1/push"})})
    charm.hook("pgherd/0", "logging-relation-changed")
    assert services() == {"loki-loki-0": ["all"]}
    charm.juju.unrelate("logging:70")
    charm.hook("pgherd/0", "logging-relation-broken")
    assert services() == {"loki-loki-0": ["-all"]}


def test_without_juju_it_says_what_it_is():
    done = subprocess.run([DISPATCH], capture_output=True, text=True, env={})
    assert done.returncode == 2 and "Juju runs this program" in done.stderr
