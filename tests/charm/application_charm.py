"""usage: application_charm.py CONFIG_AS_JSON    in the folder of Canonical's postgresql-test-app

Runs that charm, unchanged, with `ops.testing`. Input and output are those of partner_charms.py; a line may also name an action."""
import dataclasses
import importlib
import json
import sys

from ops import testing


def relation_hook(context, state, hook):
    former = next((one for one in state.relations if one.id == hook["id"]), testing.Relation(hook["charm"], id=hook["id"]))
    relation = dataclasses.replace(former, remote_app_name="pgherd", remote_app_data=hook["application"],
                                   remote_units_data={int(number): bag for number, bag in hook["units"].items()})
    labels = {secret.id: secret.label for secret in state.secrets}
    secrets = [testing.Secret(content, id=address, label=labels.get(address)) for address, content in hook["secrets"].items()]
    state = dataclasses.replace(state, relations=[relation, *(one for one in state.relations if one.id != relation.id)],
                                secrets=[*secrets, *(secret for secret in state.secrets if secret.owner)])
    event = context.on.relation_created(relation) if hook["is_first"] else context.on.relation_changed(relation, remote_unit=0)
    state = context.run(event, state)
    seen = [{"event": emitted.handle.kind} for emitted in context.emitted_events]
    return state, {"bag": state.get_relation(relation.id).local_app_data, "secrets": {}, "seen": seen}


def action(context, state, hook):
    try:
        state = context.run(context.on.action(hook["action"], params=hook["parameters"]), state)
    except testing.errors.UncaughtCharmError as error:
        return state, {"error": str(error.__cause__)}
    return state, context.action_results


def load_charm():
    """Anew for each hook, as under Juju, because its library adds events to its classes."""
    for name in [name for name in sys.modules if name.split(".")[0] in ("charm", "charms")]:
        del sys.modules[name]
    return importlib.import_module("charm").ApplicationCharm


def main():
    sys.path[:0] = ["src", "lib"]
    state = testing.State(leader=True, relations=[testing.PeerRelation("postgresql-test-peers", id=0)], config=json.loads(sys.argv[1]))
    for line in sys.stdin:
        hook = json.loads(line)
        with testing.Context(load_charm(), juju_version="4.0.13") as context:
            state, answer = (action if "action" in hook else relation_hook)(context, state, hook)
        print(json.dumps(answer), flush=True)


if __name__ == "__main__":
    main()
