"""Two applications in two models as two sites."""
import contextlib
import functools
import os
import re

import pytest
from alone import Together

from herdtest import paths
from herdtest.net import Net
from herdtest.wan import Wan

UNIT = "pgherd/0"


class Models:
    """Carries relation data and granted secrets between the two controllers."""

    def __init__(self, paris, lyon):
        self.paris, self.lyon = paris, lyon
        self.keys = {}

    def relate(self, number):
        self.keys = {self.paris: f"replication-offer:{number}", self.lyon: f"replication:{number}"}
        for charm, offer in ((self.paris, "ours"), (self.lyon, "theirs")):
            charm.juju.relate(self.keys[charm], "remote", {}, offer, _0={})
            self._hook(charm, "changed")
        self.carry()

    def remove_by_force(self):
        """No hook runs."""
        for charm, key in self.keys.items():
            charm.juju.unrelate(key)
        self.keys = {}

    @contextlib.contextmanager
    def suspended(self):
        keys, self.keys = self.keys, {}
        with self.paris.juju.suspended(keys[self.paris]), self.lyon.juju.suspended(keys[self.lyon]):
            for charm, key in keys.items():
                charm.everywhere(f"{key.split(':')[0]}-relation-broken", JUJU_RELATION_ID=key)
            yield
        self.keys = keys
        for charm in keys:
            self._hook(charm, "joined")

    def _hook(self, charm, event):
        key = self.keys[charm]
        charm.everywhere(f"{key.split(':')[0]}-relation-{event}", JUJU_RELATION_ID=key)

    def carry(self):
        for name, secret in self.paris.juju.state["secrets"].items():
            if secret["access"] and "link" in secret["content"]:
                self.lyon.juju.put_secret(name, secret["content"])
        for source, target in zip(self.keys, reversed(self.keys), strict=True):
            said = {"remote": source.juju.data(self.keys[source]), "remote/0": source.juju.data(self.keys[source], UNIT)}
            state = target.juju.state
            bags = state["relations"][self.keys[target]]["bags"]
            if any(bags.get(whose) != bag for whose, bag in said.items()):
                bags.update(said)
                target.juju.change(relations=state["relations"])
                self._hook(target, "changed")

    def until(self, what, condition):
        def carried():
            self.paris.follow()
            self.carry()
            return condition()
        self.lyon.until(what, carried, 120)

    def wait_roles(self, primary, replica):
        self.until("the roles", lambda: primary.statuses() + replica.statuses() == [("active", "Primary"), ("active", "Standby leader")])


def ask(charm, statement):
    password = charm.juju.action(UNIT, "get-password")[0]["password"]
    return charm.psql(f"postgresql://operator:{password}@x/postgres", statement).stdout.strip()


def assert_keeps_the_other_sites_password(models):
    """Also when another password changes, after which the charm looks at all of them."""
    password = models.paris.juju.action(UNIT, "get-password", username="monitoring")[0]["password"]
    assert models.lyon.juju.action(UNIT, "set-password", username="patroni")[1] is None
    models.until("the check of the passwords", lambda: "checked-logins" in models.lyon.juju.data("database-peers:0"))
    assert "from the other site" in models.lyon.juju.action(UNIT, "get-password", username="monitoring")[1]
    assert models.lyon.psql(f"postgresql://monitoring:{password}@x/postgres", "select 1").stdout.strip() == "1"


def link_of(charm):
    return charm.juju.data("database-peers:0")["replication-link"]


def serve(charm, key, database):
    charm.juju.relate(key, database, {"database": database})
    charm.hook(UNIT, "database-relation-changed", JUJU_RELATION_ID=key)
    charm.until("credentials", lambda: charm.juju.data(key).get("uris"), 30)
    return charm.juju.data(key)["uris"]


def is_locked_out(charm, uri):
    return "is not permitted to log in" in charm.psql(uri, "select 1").stderr


def ctl(charm, *arguments):
    return charm.containers[UNIT].run([os.path.abspath(paths.PGHERD), "ctl", *arguments],
                                      env={"PATRONICTL_CONFIG_FILE": "/run/pgherd/agent.d", "PATRONI_ETCD3_HOSTS": charm.etcd.endpoint})


def lock_out(charm, user):
    done = ctl(charm, "edit-config", "--force", "--set", f"pgherd.users.{user}.login=false")
    assert done.returncode == 0, done.stderr


def assert_warns_until_the_role_is_not_shared(models):
    """Paris is the primary site, and has a relation with the ID 5."""
    def relate(key):
        models.lyon.juju.relate(key, "wiki", {"database": "wiki"})
        models.lyon.hook(UNIT, "database-relation-changed", JUJU_RELATION_ID=key)

    def accounts():
        (line,) = (line for line in ctl(models.lyon, "status").stdout.splitlines() if line.startswith("accounts"))
        return line

    relate("database:5")
    models.until("the warning", lambda: re.search("WARNING.*same role.*relation_id_5", accounts()))
    models.lyon.juju.unrelate("database:5")
    relate("database:6")
    models.until("the end of that warning", lambda: not re.search("relation_id_5|wiki", accounts()))


@pytest.fixture
def models():
    with contextlib.ExitStack() as stack:
        paris, lyon = (stack.enter_context(contextlib.closing(Together(1, net=functools.partial(Net, subnet="10.78.0", first=first))))
                       for first in (0, 10))
        stack.callback(Wan(paris.net, lyon.net, 0.002).close)
        for number, charm in enumerate((paris, lyon)):
            charm.juju.model = ("paris", "lyon")[number]
            charm.until("an active unit", charm.is_active, 120)
        yield Models(paris, lyon)


def test_a_suspended_relation_resumes_replication_unless_the_replica_was_promoted(models):
    paris, lyon = models.paris, models.lyon
    models.relate(7)
    assert paris.juju.action(UNIT, "create-replication")[1] is None
    models.wait_roles(paris, lyon)
    models.until("the link", lambda: link_of(lyon) == link_of(paris))
    first = link_of(paris)
    with models.suspended():
        models.until("the end of the link", lambda: "paris" not in ctl(paris, "site", "status").stdout)
        ask(paris, "create table t as select 1 as n")
    models.until("the new link", lambda: link_of(lyon) == link_of(paris) != first)
    models.wait_roles(paris, lyon)
    models.until("the row", lambda: ask(lyon, "table t") == "1")

    with models.suspended():
        assert lyon.juju.action(UNIT, "promote-to-primary", scope="cluster", force=True)[1] is None
        lyon.until("an active unit", lyon.is_active)
        ask(lyon, "update t set n = 2")
    models.until("a new offer", lambda: link_of(lyon) != link_of(paris) and "secret-id" in str(paris.juju.data("replication-offer:7")))
    lyon.everywhere("update-status")
    assert "was the primary while" in lyon.juju.status(UNIT)[1]
    assert ask(lyon, "table t") == "2"


def test_two_applications_replicate_switch_over_and_survive_a_forced_removal(models):
    paris, lyon = models.paris, models.lyon
    ask(paris, "create table t as select 1 as n")
    assert "where the offer was created" in paris.juju.action(UNIT, "create-replication")[1]
    shop = serve(paris, "database:4", "shop")

    models.relate(7)
    assert paris.juju.action(UNIT, "create-replication")[1] is None
    models.wait_roles(paris, lyon)
    assert ask(lyon, "table t") == "1"
    assert "already a replication" in paris.juju.action(UNIT, "create-replication")[1]
    assert "already the primary" in paris.juju.action(UNIT, "promote-to-primary", scope="cluster")[1]
    for new, old in ((lyon, paris), (paris, lyon)):
        assert new.juju.action(UNIT, "promote-to-primary", scope="cluster")[1] is None
        ask(new, "insert into t values (2)")
        models.wait_roles(new, old)
        if new is lyon:
            assert_keeps_the_other_sites_password(models)
            lock_out(lyon, "relation_id_4")
            models.until("the lock", lambda: is_locked_out(lyon, shop))
    serve(paris, "database:5", "wiki")  # Paris has applied its accounts by then
    assert is_locked_out(paris, shop)
    assert_warns_until_the_role_is_not_shared(models)
    models.until("the rows", lambda: ask(lyon, "select sum(n) from t") == "5")

    models.remove_by_force()
    models.relate(8)
    assert paris.juju.action(UNIT, "create-replication")[1] is None
    ask(paris, "insert into t values (3)")
    models.until("the new link",
                 lambda: "promoted-cluster-counter" in paris.juju.data("replication-offer:8") and link_of(lyon) == link_of(paris))
    models.wait_roles(paris, lyon)
    models.until("the rows", lambda: ask(lyon, "select sum(n) from t") == "8")

    models.remove_by_force()
    paris.containers[UNIT].end()
    lyon.everywhere("update-status")
    assert lyon.statuses() == [("blocked", "Standalone read-only cluster")]
    lyon.until("a refusal", lambda: "force=true" in (lyon.juju.action(UNIT, "promote-to-primary", scope="cluster")[1] or ""))
    assert lyon.juju.action(UNIT, "promote-to-primary", scope="cluster", force=True)[1] is None
    lyon.until("an active unit", lyon.is_active)
    assert ask(lyon, "insert into t values (4) returning n").startswith("4")
