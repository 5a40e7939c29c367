"""usage: canonical_charms.py postgresql-test-app | pgbouncer-k8s    in a checkout of that charm

Runs one of Canonical's charms, unchanged, with `ops.testing`. Input and output are those of partner_charms.py, except that a line
with the key "do" calls that method of the charm's class here."""
import dataclasses
import importlib
import json
import signal
import subprocess
import sys
from unittest import mock

from ops import testing

IMPORTED_ANEW = ("charm", "charms", "relations")
ONLY_ONCE = "charms.data_platform_libs.v0.upgrade"  # pydantic refuses its validators a second time
POOLER_FOLDERS = ("/var/lib/pgbouncer", "/var/log/pgbouncer", "/dev/shm")


class Charm:
    def __init__(self, name, state):
        self.name, self.state, self.context = name, state, None

    def run(self, make_event):
        """Imports the charm anew, as Juju does for each hook, because its libraries add events to their classes."""
        for module in [module for module in sys.modules if module.split(".")[0] in IMPORTED_ANEW and module != ONLY_ONCE]:
            del sys.modules[module]
        with testing.Context(getattr(importlib.import_module("charm"), self.name), juju_version="4.0.13") as self.context:
            self.state = self.context.run(make_event(self.context.on), self.state)

    def put(self, relation):
        others = [one for one in self.state.relations if one.id != relation.id]
        self.state = dataclasses.replace(self.state, relations=[relation, *others])
        return relation

    def relate(self, hook):
        former = next((one for one in self.state.relations if one.id == hook["id"]), testing.Relation(hook["charm"], id=hook["id"]))
        relation = self.put(dataclasses.replace(former, remote_app_name="pgherd", remote_app_data=hook["application"],
                                                remote_units_data={int(number): bag for number, bag in hook["units"].items()}))
        labels = {secret.id: secret.label for secret in self.state.secrets}
        granted = [testing.Secret(content, id=address, label=labels.get(address)) for address, content in hook["secrets"].items()]
        self.state = dataclasses.replace(self.state, secrets=[*granted, *(secret for secret in self.state.secrets if secret.owner)])
        self.run(lambda on: on.relation_created(relation) if hook["is_first"] else on.relation_changed(relation, remote_unit=0))
        seen = [{"event": emitted.handle.kind} for emitted in self.context.emitted_events]
        return {"bag": self.state.get_relation(relation.id).local_app_data, "secrets": {}, "seen": seen}


class TestApp(Charm):
    def __init__(self):
        peers = testing.PeerRelation("postgresql-test-peers", id=0)
        super().__init__("ApplicationCharm", testing.State(leader=True, relations=[peers], config={"sleep_interval": 20}))

    def action(self, hook):
        try:
            self.run(lambda on: on.action(hook["name"], params=hook["parameters"]))
        except testing.errors.UncaughtCharmError as error:
            return {"error": str(error.__cause__)}
        return self.context.action_results


class PgBouncer(Charm):
    """Its container's directories are those of this process, and a real PgBouncer runs the first configuration that it writes."""

    def __init__(self):
        places = {**{folder: folder for folder in POOLER_FOLDERS}, "/etc/logrotate.d": "/var/log/pgbouncer"}
        subprocess.run(["mkdir", "-p", *POOLER_FOLDERS], check=True)
        mock.patch("lightkube.Client").start().return_value.get.return_value.spec.type = "ClusterIP"
        container = testing.Container("pgbouncer", can_connect=True, execs=[testing.Exec(["pgbouncer"], stdout="PgBouncer 1.21.0")],
                                      mounts={inside: testing.Mount(location=inside, source=here) for inside, here in places.items()})
        peers = [testing.PeerRelation("pgb-peers", id=0), testing.PeerRelation("upgrade", id=1)]
        super().__init__("PgBouncerK8sCharm", testing.State(leader=True, relations=peers, containers=[container], model=testing.Model("m")))
        self.pooler = None
        self.run(lambda on: on.pebble_ready(container))

    def run(self, make_event):
        super().run(make_event)
        subprocess.run(["chown", "-R", "postgres", *POOLER_FOLDERS], check=True)
        if self.pooler:
            self.pooler.send_signal(signal.SIGHUP)
        elif any(secret.owner for secret in self.state.secrets):
            self.pooler = subprocess.Popen(["pgbouncer", "/var/lib/pgbouncer/instance_0/pgbouncer.ini"], stdout=sys.stderr)

    def add_client(self, hook):
        relation = self.put(testing.Relation(hook["endpoint"], id=hook["id"], remote_app_data=hook["bag"]))
        self.run(lambda on: (on.relation_changed if hook["endpoint"] == "database" else on.relation_joined)(relation, remote_unit=0))
        return {"bag": self.state.get_relation(relation.id).local_app_data, "status": self.state.unit_status.message,
                "warnings": [line.message for line in self.context.juju_log if line.level in ("WARNING", "ERROR")]}

    def remove_client(self, hook):
        self.run(lambda on: on.relation_broken(self.state.get_relation(hook["id"])))
        self.state = dataclasses.replace(self.state, relations=[one for one in self.state.relations if one.id != hook["id"]])


def main():
    sys.path[:0] = ["src", "lib"]
    charm = {"postgresql-test-app": TestApp, "pgbouncer-k8s": PgBouncer}[sys.argv[1]]()
    for line in sys.stdin:
        hook = json.loads(line)
        print(json.dumps(getattr(charm, hook.get("do", "relate"))(hook)), flush=True)


if __name__ == "__main__":
    main()
