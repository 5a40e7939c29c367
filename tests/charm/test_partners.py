"""The charm with partners that are made of Canonical's own libraries, and with relations between models."""
import json
import os
import re

import pytest
import yaml
from alone import Alone
from partners import Partners

from herdtest import paths

REMOTE = "remote-5b8839c0ca426c88d4c99c326d5464ae"
ACTIVE = ("active", "Primary")


@pytest.fixture(scope="module")
def charm():
    charm = Alone()
    try:
        charm.until("the primary", charm.is_active)
        yield charm
    finally:
        charm.close()


@pytest.fixture(scope="module")
def partners(charm):
    partners = Partners(charm)
    yield partners
    partners.close()


def who(charm, uri):
    done = charm.psql(uri, "select current_user, current_database()")
    return (done.stdout or done.stderr).strip()


def configured_users(charm):
    """Those that are to stay. The steward removes the others a moment later."""
    configuration = json.loads(charm.containers["pgherd/0"].run(["curl", "-s", "http://127.0.0.1:8008/config"]).stdout)
    return {name for name, user in configuration["pgherd"]["users"].items() if not user.get("absent")}


def status(charm):
    return charm.juju.status("pgherd/0")


@pytest.fixture(scope="module")
def remote(charm, partners):
    """The login of an application of another model, which is the only one at its endpoint."""
    partner = partners.relate("database:3", REMOTE, "ClientOfVersion0", {"database_name": "far"}, offer="ours")
    return partner.wait_for("database_created")[0]


def test_an_application_of_another_model_is_served_through_an_offer(charm, remote):
    assert who(charm, remote["uris"]) == "relation_id_3|far"
    assert remote["endpoints"] == "pgherd-primary.m.svc.cluster.local:5432"


def test_a_remote_user_stays_when_a_local_application_leaves(charm, partners, remote):
    local = partners.relate("database:4", "shop", "ClientOfVersion0", {"database_name": "shop"})
    login = local.wait_for("database_created")[0]
    assert (who(charm, login["uris"]), login["tls"]) == ("relation_id_4|shop", "False")
    assert login["password"] not in json.dumps(charm.juju.data("database:4"))
    local.leave()
    assert configured_users(charm) == {"monitoring", "relation_id_3"}


def test_hooks_go_on_while_juju_cannot_tell_its_goal(charm, partners, remote):
    charm.juju.change(goal_fails=True)
    partner = partners.relate("database:5", "blog", "ClientOfVersion0", {"database_name": "blog"})
    assert who(charm, partner.wait_for("database_created")[0]["uris"]) == "relation_id_5|blog"
    assert charm.juju.action("pgherd/0", "pre-refresh-check")[1] is None
    partner.leave()
    charm.juju.change(goal_fails=False)
    assert (status(charm), configured_users(charm)) == (ACTIVE, {"monitoring", "relation_id_3"})


@pytest.mark.parametrize("words", ["permission denied", "relation not found"])
def test_a_relation_that_juju_lists_but_cannot_read_fails_no_hook_and_keeps_its_user(charm, remote, words):
    charm.juju.relate("metrics-endpoint:6", "prometheus", {}, offer="theirs")
    charm.juju.change(unreadable={"database:3": words, "metrics-endpoint:6": words})
    charm.hook("pgherd/0", "update-status")
    charm.juju.change(unreadable={})
    charm.juju.unrelate("metrics-endpoint:6")
    assert (status(charm), configured_users(charm)) == (ACTIVE, {"monitoring", "relation_id_3"})


@pytest.mark.parametrize("goal_fails", [False, True])
def test_a_leader_that_is_removed_takes_no_user_along(charm, remote, goal_fails):
    before = charm.juju.state
    charm.juju.change(units=["pgherd/0", "pgherd/1"], dying=["pgherd/0"], goal_fails=goal_fails)
    charm.hook("pgherd/0", "database-relation-departed", JUJU_RELATION_ID="database:3", JUJU_DEPARTING_UNIT="pgherd/0")
    charm.hook("pgherd/0", "database-relation-broken", JUJU_RELATION_ID="database:3")
    charm.juju.change(**before)
    assert "relation_id_3" in configured_users(charm)


def test_a_relation_that_was_suspended_gets_its_login_back(charm, remote):
    relations = charm.juju.state["relations"]
    charm.juju.unrelate("database:3")
    charm.hook("pgherd/0", "database-relation-broken", JUJU_RELATION_ID="database:3")
    charm.until("the user to be gone", lambda: "password authentication failed" in who(charm, remote["uris"]))
    charm.juju.change(relations=relations)
    charm.hook("pgherd/0", "database-relation-joined", JUJU_RELATION_ID="database:3")
    charm.until("the login", lambda: who(charm, remote["uris"]) == "relation_id_3|far")


def test_an_application_that_offers_its_own_endpoint_is_told_why_it_gets_no_secret(charm, partners):
    partner = partners.relate("database:7", "wiki", "ClientOfVersion0", {"database_name": "wiki"}, offer="theirs")
    assert status(charm) == ("blocked", "Cannot serve wiki (database:7): Juju shares no secrets with an offer. "
                                        "Use `juju offer pgherd:database` instead")
    partner.leave()
    assert status(charm) == ACTIVE


@pytest.mark.parametrize(("number", "offer"), [(8, "ours"), (9, "theirs")])
def test_a_library_without_secrets_gets_plain_fields(charm, partners, number, offer):
    name = REMOTE + "1" if offer == "ours" else "old"
    partner = partners.relate(f"database:{number}", name, "ClientOfVersion0", {"database_name": "old"}, offer=offer, juju="2.9.50")
    login = partner.wait_for("database_created")[0]
    assert who(charm, f"postgresql://{login['username']}:{login['password']}@{login['endpoints']}/old") == f"relation_id_{number}|old"
    assert (who(charm, login["uris"]), login["tls"]) == (f"relation_id_{number}|old", "False")
    partner.leave()


def test_each_request_of_version_1_gets_a_login_of_its_own(charm, partners):
    requests = [{"resource": "orders"}, {"resource": "stock", "entity_name": "kim", "entity_password": "chosen"}, {"resource": "ord*"}]
    partner = partners.relate("database:10", "store", "ClientOfVersion1", {"requests": requests})
    logins = {login["resource"]: login for login in partner.wait_for("resource_created", 3)}
    assert re.fullmatch(r"relation_id_10_\w{16}\|orders", who(charm, logins["orders"]["uris"]))
    assert (who(charm, logins["stock"]["uris"]), logins["stock"]["password"]) == ("kim|stock", "chosen")
    assert (logins["ord*"]["prefix_resources"], logins["ord*"]["tls"], logins["ord*"]["tls_ca"]) == ("orders", False, None)
    assert "permission denied" in who(charm, logins["orders"]["uris"].replace("/orders", "/stock"))

    for pooled in (True, False):
        charm.juju.change(config={**charm.juju.state["config"], "pooler_enable": pooled})
        charm.hook("pgherd/0", "config-changed")
        partner.run()
        news = partner.seen[-1]
        assert (news["event"], ":6432" in news["endpoints"], ":6432/" in news["uris"]) == ("endpoints_changed", pooled, pooled)
    partner.leave()
    assert not {login["username"] for login in logins.values()} & configured_users(charm)


def test_version_1_is_served_through_an_offer(charm, partners):
    partner = partners.relate("database:11", REMOTE + "2", "ClientOfVersion1", {"requests": [{"resource": "away"}]}, offer="ours")
    login = partner.wait_for("resource_created")[0]
    assert who(charm, login["uris"]) == f"{login['username']}|away"
    partner.leave()


@pytest.mark.parametrize(("number", "library", "options"), [
    (12, "ClientOfVersion0", {"database_name": "crm", "entity_type": "GROUP"}),
    (13, "ClientOfVersion1", {"requests": [{"resource": "crm", "entity_type": "USER"}]})])
def test_a_request_that_cannot_be_served_shows_in_the_status(charm, partners, number, library, options):
    partner = partners.relate(f"database:{number}", "crm", library, options)
    reason = "additional users and groups (entity-type) are not supported"
    assert status(charm) == ("blocked", f"Cannot serve crm (database:{number}): {reason}")
    partner.leave()
    assert status(charm) == ACTIVE


def verifies(charm, login, tmp_path, authorities=None):
    """Whether libpq accepts the server, by its name and by the CA certificates that the application was given."""
    (tmp_path / "ca.crt").write_text(authorities or login["tls_ca"])
    return charm.psql(f"{login['uris']}?sslmode=verify-full&sslrootcert={tmp_path}/ca.crt", "select 1").returncode == 0


def test_clients_verify_a_certificate_of_an_intermediate_authority(charm, partners, tmp_path):
    authority = partners.relate("certificates:14", "ca", "IntermediateAuthority", {"name": "whole", "with_root": True})
    authority.answer()
    clients = [partners.relate("database:15", "a", "ClientOfVersion0", {"database_name": "a"}),
               partners.relate("database:16", REMOTE + "3", "ClientOfVersion0", {"database_name": "a"}, offer="ours", juju="2.9.50"),
               partners.relate("database:17", "c", "ClientOfVersion1", {"requests": [{"resource": "a"}]})]
    for client, event in zip(clients, ("database_created", "database_created", "resource_created"), strict=True):
        login = client.wait_for(event)[0]
        assert login["tls"] in (True, "True")
        charm.until("a verified connection", lambda login=login: verifies(charm, login, tmp_path))
    assert verifies(charm, login, tmp_path, authority.seen[0]["root"])
    for partner in (*clients, authority):
        partner.leave()


def test_a_chain_without_its_root_is_completed_by_received_certificates(charm, partners, remote, tmp_path):
    def told():
        return charm.juju.secret(charm.juju.data("database:3")["secret-tls"])["content"]["tls-ca"]
    authority = partners.relate("certificates:18", "vault", "IntermediateAuthority", {"name": "vault", "with_root": False}, offer="theirs")
    authority.answer()
    root = authority.seen[0]["root"]
    charm.until("a connection that the root verifies", lambda: verifies(charm, remote, tmp_path, root))
    assert not verifies(charm, remote, tmp_path, told())
    sender = partners.relate("receive-ca-cert:19", "root", "SenderOfCertificates", {"certificates": [root]})
    sender.answer()
    assert verifies(charm, remote, tmp_path, told())

    # PgBouncer verifies PostgreSQL without the root.
    sender.leave()
    charm.juju.change(config={**charm.juju.state["config"], "pooler_enable": True})
    charm.hook("pgherd/0", "config-changed")
    pooled = {"uris": remote["uris"].replace("-primary", "-pooler").replace(":5432", ":6432")}
    charm.until("a verified connection through the pooler", lambda: verifies(charm, pooled, tmp_path, root))
    authority.leave()


def test_an_authority_that_refuses_to_sign_shows_in_the_status(charm, partners):
    authority = partners.relate("certificates:20", "vault", "IntermediateAuthority", {"name": "strict", "refusal": "no such domain"})
    authority.answer()
    assert status(charm) == ("blocked", "vault did not sign this unit's certificate: no such domain")
    authority.leave()
    assert status(charm) == ACTIVE


def test_the_library_of_s3_integrator_gives_a_repository(charm, partners):
    server = {"bucket": "kept", "endpoint": "https://127.0.0.1:1", "access-key": "k", "secret-key": "s"}
    integrator = partners.relate("s3-parameters:21", "s3", "S3Integrator", server)
    integrator.answer()
    run = charm.containers["pgherd/0"].run
    charm.until("the bucket", lambda: "s3-bucket=kept" in run(["cat", "/var/lib/postgresql/steward/pgbackrest.conf"]).stdout)
    assert run(["cat", "/run/pgherd/charm/secrets/s3-secret"]).stdout == "s\n"
    integrator.leave()


def test_the_leader_looks_for_relations_at_every_endpoint_of_the_charm(charm):
    with open(os.path.join(paths.ROOT, "deploy", "charm", "metadata.yaml")) as file:
        metadata = yaml.safe_load(file)
    endpoints = {name for side in ("provides", "requires", "peers") for name in metadata[side]}
    assert {words[0] for tool, *words in charm.juju.calls_of("pgherd/0", "update-status") if tool == "relation-ids"} == endpoints
