"""An application of the charm without Juju: its state, and the hooks that people's wishes lead to."""
import contextlib
import json
import os
import subprocess
import sys
import tempfile
import time

import yaml

from herdtest import unix_http
from herdtest.waiting import NOT_YET

HERE = os.path.dirname(os.path.abspath(__file__))
DISPATCH = os.environ.get("PGHERD_DISPATCH", os.path.join(HERE, "..", "..", "build", "charm", "dispatch"))
TOOLS = ("is-leader", "config-get", "goal-state", "relation-ids", "relation-list", "relation-get", "relation-set", "secret-add", "secret-set",
         "secret-get", "secret-info-get", "secret-grant", "secret-ids", "secret-remove",
         "status-set", "application-version-set", "juju-log", "action-get", "action-set",
         "action-fail", "action-log", "open-port", "close-port", "relation-model-get", "state-get", "state-set")
MODEL, OTHER_MODEL = "0b54a7b2-6d0c-4a3f-8c53-0d8a0f1f0b1a", "7c1d9e40-2f6b-4d58-9a17-5e3b8c6f2d94"


class Juju:
    """`run(unit, command, environment)` runs a command where the unit's charm container is, and gives a CompletedProcess."""

    def __init__(self, dispatch, app, model, run):
        self.dispatch, self.app, self.run = dispatch, app, run
        self.folder = tempfile.mkdtemp(prefix="pgherd-juju-")
        self.model = model
        self.now = None  # the time that hooks go by, if it is not the real one
        os.mkdir(os.path.join(self.folder, "tools"))
        for tool in TOOLS:
            os.symlink(os.path.join(HERE, "call_tool"), os.path.join(self.folder, "tools", tool))
        options = yaml.safe_load(subprocess.run([dispatch, "config"], stdout=subprocess.PIPE, check=True).stdout)["options"]
        self._write("state.json", {
            "leader": f"{app}/0", "units": [], "secrets": {}, "config": {name: o["default"] for name, o in options.items() if "default" in o},
            "relations": {"database-peers:0": {"app": app, "bags": {}, "model": MODEL}}, "ports": {}, "kept": {},
            "dying": [],            # units that are being removed
            "goal_fails": False,    # as in Juju 3.6 after a relation between models was removed by force
            "unreadable": {}})      # relations that are still listed then, with the words of the failure

    def _path(self, name):
        return os.path.join(self.folder, name)

    def _write(self, name, content):
        with open(self._path(name), "w") as file:
            json.dump(content, file)

    @property
    def state(self):
        with open(self._path("state.json")) as file:
            return json.load(file)

    def change(self, **wishes):
        self._write("state.json", {**self.state, **wishes})

    def relate(self, key, app, bag, offer=None, **units):
        """`offer`: "ours" if an application of another model consumes an offer of this one, "theirs" if it is the other way round.
        `units`: what single ones of them say, by their numbers, as in `_0={…}`."""
        state = self.state
        state["relations"][key] = {"app": app, "bags": {app: bag, **{f"{app}/{number[1:]}": said for number, said in units.items()}},
                                   "offer": offer, "model": OTHER_MODEL if offer else MODEL}
        self._write("state.json", state)

    def unrelate(self, key):
        state = self.state
        del state["relations"][key]
        self._write("state.json", state)

    @contextlib.contextmanager
    def suspended(self, key):
        """As `juju suspend-relation` and `resume-relation`: the relation is gone meanwhile, and returns with its data."""
        relation = self.state["relations"][key]
        self.unrelate(key)
        yield
        self.change(relations={**self.state["relations"], key: relation})

    def put_secret(self, name, content, granted=True):
        """A person or another application makes a secret, or changes it. Gives its address."""
        secret = {"label": name, "owner": "other", "content": content, "access": [self.app] if granted else []}
        self.change(secrets={**self.state["secrets"], name: secret})
        return f"secret:{name}"

    def _environment(self, unit, **more):
        return {"JUJU_DOUBLE": self.folder, "JUJU_CONTEXT_ID": f"{unit}-x", "JUJU_UNIT_NAME": unit, "JUJU_MODEL_NAME": self.model,
                "JUJU_MODEL_UUID": MODEL, "JUJU_CHARM_DIR": self.folder, "JUJU_VERSION": "4.0.13",
                "PATH": self._path("tools") + ":/usr/bin:/bin", **({"PGHERD_NOW": self.now.isoformat()} if self.now else {}), **more}

    def hook(self, unit, name, **more):
        """What the hook has set takes effect if it ends well."""
        self._write("pending.json", self.state)
        command = [sys.executable, "-SE", os.path.join(HERE, "hook_tools"), self.dispatch]
        done = self.run(unit, command, self._environment(unit, JUJU_HOOK_NAME=name, JUJU_DISPATCH_PATH=f"hooks/{name}", **more))
        if done.returncode == 0:
            with open(self._path("pending.json")) as file:
                state = json.load(file)
            if "refused" in state:
                return subprocess.CompletedProcess(done.args, 1, done.stdout, state["refused"])
            for secret in state["secrets"].values():
                secret.pop("new", None)
            self._write("state.json", state)
        return done

    def calls_of(self, unit, name, **more):
        """Runs a hook. Gives each tool that it has called, with its arguments but the options."""
        os.truncate(self._path("calls"), 0)
        done = self.hook(unit, name, **more)
        assert done.returncode == 0, done.stderr
        with open(self._path("calls")) as file:
            return [json.loads(line) for line in file]

    def action(self, unit, name, **parameters):
        """(results, the failure's text or None)"""
        self._write("action.json", {"parameters": parameters, "results": {}})
        done = self.hook(unit, "", JUJU_ACTION_NAME=name)
        assert done.returncode == 0, done.stderr
        with open(self._path("action.json")) as file:
            action = json.load(file)
        return action["results"], action.get("failure")

    def log(self):
        """[unit, tool, words] of status-set, juju-log, action-log and application-version-set."""
        if not os.path.exists(self._path("log")):
            return []
        with open(self._path("log")) as file:
            return [json.loads(line) for line in file]

    def status(self, unit):
        """For instance ("active", "Primary"). As in Juju, it is "unknown" until a hook has set one."""
        found = [words for name, tool, words in self.log() if tool == "status-set" and name == unit]
        return tuple(found[-1]) if found else ("unknown", "")

    def tell(self, key, bag):
        """The other application writes."""
        state = self.state
        state["relations"][key]["bags"][state["relations"][key]["app"]].update(bag)
        self._write("state.json", state)

    def data(self, key, whose=None):
        """What this application has written for the other side, or one of its units."""
        return self.state["relations"][key]["bags"].get(whose or self.app, {})

    def secret(self, address):
        return self.state["secrets"][address.split("/")[-1]]


class Deployment:
    """Units whose containers are real, and a Juju that runs the hooks that are due. Subclasses know `container(unit)`, which names the
    running container or raises OSError, `socket(unit)`, where its Pebble is, and `story()`, for the reader of a failure."""

    def __init__(self, juju):
        self.juju = juju
        self.heard = {}     # by unit, the time of the latest notice
        self.told = {}      # by unit, what its hooks have seen of the leader's data for its peers
        self.started = {}   # by unit, the container that its hooks have seen

    def hook(self, unit, name, **more):
        """Raises OSError if the unit's container has ended; its hook goes with it."""
        done = self.juju.hook(unit, name, **more)
        if done.returncode != 0:
            unix_http.request(self.socket(unit), "GET", "/v1/system-info")
        assert done.returncode == 0, f"{unit} {name}: {done.stderr}"

    def everywhere(self, name, **more):
        for unit in self.juju.state["units"]:
            if unit in self.started:
                self.hook(unit, name, **more)

    def follow(self):
        """Runs the hooks that are due: of containers that have started, of news from the leader, and of notices."""
        for unit in self.juju.state["units"]:
            try:
                self._follow(unit)
            except (OSError, KeyError, IndexError):
                pass  # The container is starting, or it has just ended.

    def _follow(self, unit):
        container = self.container(unit)
        notices = unix_http.request(self.socket(unit), "GET", "/v1/notices").result or []
        news = self.juju.data("database-peers:0")
        if self.started.get(unit) != container:
            self.heard.pop(unit, None)
            # A pod that replaces another one runs this too, though the charm is the same.
            if unit in self.started:
                self.hook(unit, "upgrade-charm")
            self.hook(unit, "postgresql-pebble-ready")
            self.started[unit] = container
        elif self.told.get(unit) != news and unit != self.juju.state["leader"]:
            self.hook(unit, "database-peers-relation-changed", JUJU_RELATION_ID="database-peers:0")
        self.told[unit] = news
        for notice in notices:
            if notice["last-repeated"] > self.heard.get(unit, ""):
                self.heard[unit] = notice["last-repeated"]
                name, more = self._hook_of(unit, notice)
                if name:
                    self.hook(unit, f"postgresql-pebble-{name}", **more)

    def _hook_of(self, unit, notice):
        """As Juju's agent: custom notices, and what has become of the changes that perform checks."""
        data = notice.get("last-data", {})
        if notice["type"] == "custom":
            return "custom-notice", {}
        if data.get("kind") not in ("perform-check", "recover-check"):
            return None, {}
        status = unix_http.request(self.socket(unit), "GET", f"/v1/changes/{notice['key']}").result["status"]
        name = {("perform-check", "Error"): "check-failed", ("recover-check", "Done"): "check-recovered"}.get((data["kind"], status))
        return name, {"JUJU_PEBBLE_CHECK_NAME": data["check-name"]}

    def until(self, what, condition, deadline=60):
        """Lets Juju work until the condition holds. Gives the seconds that it took."""
        begun = time.monotonic()
        while True:
            with contextlib.suppress(*NOT_YET):
                if condition():
                    return time.monotonic() - begun
            assert time.monotonic() < begun + deadline, f"waited {deadline} s in vain for {what}\n{self.story()}"
            self.follow()
            time.sleep(0.1)

    def statuses(self):
        return [self.juju.status(unit) for unit in self.juju.state["units"]]

    def _is_seen(self, unit):
        """Whether the unit's status is of the container that runs now."""
        try:
            return self.started.get(unit) == self.container(unit)
        except (OSError, KeyError, IndexError):
            return False

    def is_active(self):
        found = self.statuses()
        if not all(map(self._is_seen, self.juju.state["units"])):
            return False
        return found.count(("active", "Primary")) == 1 and found.count(("active", "Standby")) == len(found) - 1
