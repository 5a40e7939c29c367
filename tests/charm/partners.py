"""Relates the charms of partner_charms.py to a deployment, and carries data and granted secrets between them as Juju does."""
import json
import os
import subprocess

from juju import HERE, MODEL, OTHER_MODEL

from herdtest import charm_libraries


class Partners:
    def __init__(self, deployment, command=None):
        """`command`: another program than partner_charms.py, with the same input and output."""
        self.deployment = deployment
        command = command or [os.path.join(charm_libraries.environment(), "bin", "python"), "-I", os.path.join(HERE, "partner_charms.py")]
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def relate(self, key, application, charm, options, offer=None, juju="3.6.14"):
        """`offer`: as in Juju.relate. `juju`: the version that the partner's library takes Juju for."""
        self.deployment.juju.relate(key, application, {}, offer=offer)
        partner = Partner(self, key, {"charm": charm, "options": options, "juju": juju, "model": OTHER_MODEL if offer else MODEL})
        partner.run(is_first=True)
        partner.tell_units("created")
        return partner

    def run(self, hook):
        print(json.dumps(hook), file=self.process.stdin, flush=True)
        answer = self.process.stdout.readline()
        assert answer, "the partner's hook has failed; see its traceback"
        return json.loads(answer)

    def close(self):
        self.process.communicate(timeout=30)


class Partner:
    def __init__(self, partners, key, description):
        self.partners, self.key, self.description = partners, key, description
        self.deployment, self.juju = partners.deployment, partners.deployment.juju
        self.seen = []  # the events of its library

    def run(self, is_first=False):
        state = self.juju.state
        reader = f"application-{state['relations'][self.key]['app']}"
        secrets = {f"secret://{MODEL}/{name}": secret["content"] for name, secret in state["secrets"].items()
                   if secret["owner"] != "other" and any(access["target"] == reader for access in secret["access"])}
        units = {unit.split("/")[1]: self.juju.data(self.key, unit) for unit in state["units"]}
        done = self.partners.run({
            **self.description, "is_first": is_first, "id": int(self.key.split(":")[1]), "pgherd_model": MODEL, "secrets": secrets,
            "application": self.juju.data(self.key), "units": units})
        for address, content in done["secrets"].items():
            self.juju.put_secret(address.split("/")[-1].split(":")[-1], content)
        self.juju.tell(self.key, done["bag"])
        self.seen += done["seen"]

    def tell_units(self, what):
        self.deployment.everywhere(f"{self.key.split(':')[0]}-relation-{what}", JUJU_RELATION_ID=self.key)

    def answer(self):
        """It reads what the units have written, and they read its answer."""
        self.run()
        self.tell_units("changed")

    def wait_for(self, event, count=1):
        """What its library has reported with the first events of this kind."""
        def found():
            return [seen for seen in self.seen if seen["event"] == event]

        def has_come():
            nonlocal read
            if self.juju.data(self.key) != read:
                read = self.juju.data(self.key)
                self.run()
            return len(found()) >= count
        read = {}
        self.deployment.until(f"the event {event}", has_come)
        return found()[:count]

    def leave(self):
        self.juju.unrelate(self.key)
        self.tell_units("broken")
