"""Random histories of changes to a PostgresCluster, and what they must end with.

A history is played in two namespaces: under an operator that is left alone, and under one that is killed all the time. In a third, its
last spec is applied at once. All three must end with the same objects. Many histories run side by side, in rounds. The changes of a round
come in quick succession, so that an operator misses some of them."""
import base64
import contextlib
import copy
import difflib
import http.client
import json
import random
import re
import threading
from concurrent.futures import ThreadPoolExecutor

from nodeless import OWNED, PATIENCE, KilledOperator, Namespace, Operator, condition, is_applied, is_seen
from testbed.api import ApiError
from testbed.waiting import wait_for

ROUNDS = 3
CLUSTERS = "postgresclusters"
USERS = ("app", "batch", "report")
OWN = "chosen-"  # each password that a history sets begins so
# Each of these is refused, or waits for a Secret that never comes. A later change of the spec corrects it.
MISTAKES = [{"backup": {"full": "0 25 * * *"}}, {"tls": {"secretName": "missing"}}, {"superuserSecretRef": {"name": "missing"}},
            {"resources": {"requests": {"cpu": 2}, "limits": {"cpu": 1}}}, {"podTemplate": {"spec": {"dnsPolicy": "Wrong"}}},
            {"users": {"app": {"passwordSecretRef": {"name": "missing"}}}}, {"services": {"primary": {"labels": {"no label": "x"}}}}]
# The operator must undo each of these.
EDITS = {
    "serviceaccounts": {"metadata": {"labels": {"pgherd.dev/cluster": None}}},
    "roles": {"rules": []},
    "rolebindings": {"subjects": []},
    "configmaps": {"data": {"cluster.yml": "edited"}},
    "services": {"spec": {"selector": {"edited": "yes"}}},
    "poddisruptionbudgets": {"spec": {"maxUnavailable": 3}},
    "statefulsets": {"spec": {"replicas": 0}},
    "deployments": {"spec": {"replicas": 1}},
}


class History:
    """`rounds` are lists of steps. A step is the name of a function of Stage, and its arguments."""

    def __init__(self, seed):
        self.seed, self.name, self.dice = seed, f"h{seed}", random.Random(seed)
        self.spec = {"members": 1, "storage": {"size": "1Gi"}, "users": {"app": {}}}
        self.own = {"password": f"{OWN}first", "key": "first"}
        self.rounds = [[("write_own_secret", dict(self.own)), ("create", copy.deepcopy(self.spec))]]
        for _ in range(ROUNDS):
            self.rounds.append([self._step() for _ in range(self.dice.randint(2, 5))])
            if self.dice.random() < 0.5:
                self.rounds[-1].append(("replace", copy.deepcopy(self.spec) | self.dice.choice(MISTAKES)))
        self.rounds.append([("replace", copy.deepcopy(self.spec))])

    def __str__(self):
        return f"seed {self.seed}; HISTORY={self.seed} plays it alone:\n" + "\n".join(f"  {steps}" for steps in self.rounds)

    def _step(self):
        dice = self.dice
        kind, suffix = dice.choice(OWNED)
        match dice.choices(["spec", "rotate", "again", "delete", "edit", "lose"], weights=[20, 2, 2, 2, 2, 1])[0]:
            case "spec":
                self._change_spec()
                return "replace", copy.deepcopy(self.spec)
            case "rotate":
                self.own[dice.choice(["password", "key"])] = f"{OWN}{dice.randrange(10**6)}"
                return "write_own_secret", dict(self.own)
            case "again":
                return "delete_and_create", copy.deepcopy(self.spec)
            case "delete":
                return "delete", kind, suffix
            case "edit":
                return "edit", kind, suffix
            case _:
                return "delete", "secrets", dice.choice(["-passwords", "-backup", "-app"])

    def _change_spec(self):
        dice, spec = self.dice, self.spec
        own_key = {"name": f"{self.name}-own", "key": "key"}
        repository = {"bucket": "backups", "endpoint": "https://127.0.0.1:9", "accessKeySecretRef": own_key, "secretKeySecretRef": own_key}
        wishes = [{}, {"connections": 5}, {"passwordSecretRef": {"name": f"{self.name}-own"}}, {"absent": True}]
        services = [{"type": "NodePort"}, {"type": "LoadBalancer", "externalTrafficPolicy": "Local"}, {"annotations": {"a": "1"}},
                    {"labels": {"b": "2"}}]

        def grown(volume):
            return {"size": f"{int(spec.get(volume, {'size': '0Gi'})['size'].removesuffix('Gi')) + 1}Gi"}

        choices = {
            "members": [1, 2, 3],
            "parameters": [None, {"work_mem": "8MB"}, {"max_connections": 150, "jit": False}, {"shared_buffers": "64MB"}],
            "users": [{user: dice.choice(wishes) for user in USERS if dice.random() < 0.7}],
            "resources": [None, {"requests": {"cpu": "0.5", "memory": "1024Mi"}}, {"limits": {"cpu": 1, "memory": "512Mi"}}],
            "image": [None, "pgherd:one", "pgherd:two"],
            "storage": [grown("storage")],
            "walStorage": [grown("walStorage")],
            "services": [{purpose: dice.choice(services) for purpose in ("primary", "replicas", "pooler") if dice.random() < 0.5}],
            "backup": [None, {"repositories": {"near": repository}},
                       {"repositories": {"near": repository, "far": {**repository, "bucket": "far"}}}],
            "hibernated": [None, True, False],
            "deletionPolicy": [None, "Delete", "Delete", "Retain"],
        }
        key = dice.choice([*choices, "users", "users"])
        spec[key] = dice.choice(choices[key])
        if spec[key] is None:
            del spec[key]


class Stage:
    """One history in one namespace."""

    def __init__(self, history, place):
        self.history, self.name, self.place = history, history.name, place

    def play(self, steps):
        for what, *arguments in steps:
            getattr(self, what)(*arguments)

    def write_own_secret(self, values):
        try:
            self.place.merge("secrets", f"{self.name}-own", stringData=values)
        except ApiError as error:
            if error.status != 404:
                raise
            self.place.create("secrets", f"{self.name}-own", stringData=values)

    def create(self, spec):
        self.place.create_cluster(self.name, spec)

    def replace(self, spec):
        patch = [{"op": "replace", "path": "/spec", "value": spec}]
        self.place.api.call("PATCH", self.place.path(CLUSTERS, self.name), patch, "application/json-patch+json")

    def delete_and_create(self, spec):
        self.place.delete(CLUSTERS, self.name)
        wait_for("the resource to go", lambda: self.name not in self.place.all(CLUSTERS), PATIENCE, hint=lambda: self.history)
        self.create(spec)

    def delete(self, kind, suffix):
        with _if_it_exists():
            self.place.delete(kind, self.name + suffix)

    def edit(self, kind, suffix):
        with _if_it_exists():
            self.place.merge(kind, self.name + suffix, **EDITS[kind])


@contextlib.contextmanager
def _if_it_exists():
    try:
        yield
    except ApiError as error:
        if error.status != 404:
            raise


def _values(secret):
    return {key: base64.b64decode(value).decode() for key, value in secret.get("data", {}).items()}


@contextlib.contextmanager
def lasting_passwords(place):
    """Watches every version of every Secret. No generated password or CA may give way to another while its Secret lives."""
    connection = http.client.HTTPSConnection(place.api.host, place.api.port, context=place.api.tls)
    connection.request("GET", place.path("secrets") + "?watch=1&resourceVersion=0&timeoutSeconds=3600")
    events, generated, whole = connection.getresponse(), {}, threading.Event()

    def read():
        for line in events:
            secret = json.loads(line)["object"]
            name, uid = secret["metadata"]["name"], secret["metadata"]["uid"]
            if name == "last":
                return whole.set()
            if name.endswith(".gateway"):  # it has copies
                continue
            for key, value in _values(secret).items():
                if (key.endswith("password") or name.endswith("-passwords")) and not value.startswith(OWN):
                    generated.setdefault((name, key, uid), set()).add(value)

    reader = threading.Thread(target=read)
    reader.start()
    try:
        yield
    finally:
        place.create("secrets", "last")
        reader.join()
        connection.close()
    assert whole.is_set() and generated, "the watch has not seen everything"
    changed = [f"{key} of {name}" for (name, key, _), values in generated.items() if len(values) > 1]
    assert not changed, f"in {place.name} these have changed; each name has its seed: {changed}"


class Ending:
    """The objects of a namespace, without what is random by nature or rightly depends on what the operator has seen."""

    def __init__(self, place):
        self.name_space = place.name
        self.objects = {kind: place.all(kind) for kind in (CLUSTERS, *dict(OWNED), "secrets", "pods")}

    def of(self, history):
        name, resource = history.name, self.objects[CLUSTERS][history.name]
        status = resource.get("status", {})
        found = {f"{kind}/{name}{suffix}": self._owned(self.objects[kind].get(name + suffix)) for kind, suffix in OWNED}
        found |= {"secrets": self._secrets(history), "finalizers": resource["metadata"].get("finalizers", []),
                  "pods": {pod: self._pod(one) for pod, one in self.objects["pods"].items() if re.fullmatch(rf"{name}-\d+", pod)},
                  "status": [status.get("members"), status.get("image"), is_seen(resource) and condition(resource, "Synced")["message"]]}
        text = json.dumps(found, indent=1, sort_keys=True)
        return text.replace(self.name_space, "NAMESPACE").replace(resource["metadata"]["uid"], "UID").splitlines()

    @staticmethod
    def _owned(one):
        if not one:
            return None
        one = copy.deepcopy(one)
        one.pop("status", None)
        for key in ("uid", "resourceVersion", "generation", "creationTimestamp", "managedFields"):
            one["metadata"].pop(key, None)
        one["metadata"].get("annotations", {}).pop("pgherd.dev/applied", None)  # a hash that covers the owner's uid
        one["metadata"].get("annotations", {}).pop("deployment.kubernetes.io/revision", None)
        spec = one.get("spec", {})
        for holder in (spec, *spec.get("ports", [])):
            holder |= {key: "allocated" for key in ("clusterIP", "clusterIPs", "nodePort", "healthCheckNodePort") if key in holder}
        return one

    @staticmethod
    def _pod(pod):
        return {"containers": [[one["image"], one["resources"]] for one in pod["spec"]["containers"]],
                "claims": sorted(one["name"] for one in pod["spec"]["volumes"] if "persistentVolumeClaim" in one),
                "owners": [one["name"] for one in pod["metadata"].get("ownerReferences", []) if one.get("controller")]}

    def _secrets(self, history):
        """A Secret stays when its user leaves the spec or the repositories go. A user without a reference keeps any earlier password."""
        def values(suffix):
            return _values(self.objects["secrets"].get(f"{history.name}-{suffix}", {}))

        passwords = values("passwords")
        found = {"passwords": sorted(passwords), "backup": values("backup"), "own": values("own")}
        for user, wish in history.spec["users"].items():
            found[user] = own = values(user)
            if own.get("ca.crt", "") == passwords.get("ca.crt"):
                own["ca.crt"] = "that of the cluster"
            if "passwordSecretRef" not in wish and (password := own.get("password")):
                found[user] = {key: value.replace(password, "PASSWORD") for key, value in own.items()}
        return found


def _wait_for_all(what, histories, complaint):
    """`complaint()` gives a function that tells what is wrong with a history."""
    wrong = {}

    def all_is_well():
        wrong.clear()
        of = complaint()
        wrong.update({history: text for history in histories if (text := of(history))})
        return not wrong

    wait_for(what, all_is_well, PATIENCE, every=0.3, hint=lambda: "".join(f"\n{history}\n{text}" for history, text in wrong.items()))


def _wait_for_resources(what, histories, places, is_fine):
    def complaint():
        seen = {place.name: place.all(CLUSTERS) for place in places}
        return lambda history: {name: resources[history.name].get("status", "no status") for name, resources in seen.items()
                                if not is_fine(resources[history.name])}
    _wait_for_all(what, histories, complaint)


def _wait_for_the_same_ending(histories, expected, *places):
    def complaint():
        first, *others = map(Ending, (expected, *places))
        return lambda history: "\n".join(line for other in others for line in difflib.unified_diff(
            first.of(history), other.of(history), first.name_space, other.name_space, lineterm=""))
    _wait_for_all("the same objects in all namespaces", histories, complaint)


def _wait_for_deletion(histories, places):
    """With `deletionPolicy: Delete` nothing stays but the user's own Secret. Otherwise the passwords and the volumes do too."""
    kinds = (CLUSTERS, *dict(OWNED), "pods", "secrets", "persistentvolumeclaims")

    def listed():
        return {(place.name, kind, name) for place in places for kind in kinds for name in place.all(kind)}

    def part_of(history, ids):
        return {one for one in ids if re.search(rf"(^|-){history.name}($|[-.])", one[2])}

    def stays(history, kind, name):
        retains = history.spec.get("deletionPolicy") != "Delete"
        lasts = kind in ("secrets", "persistentvolumeclaims") and not name.endswith(".gateway")
        return name == f"{history.name}-own" or (retains and lasts)

    def complaint():
        now = listed()

        def of(history):
            kept = {one for one in part_of(history, before | now) if stays(history, *one[1:])}
            return part_of(history, now) != kept and f"left: {part_of(history, now) - kept}, lost: {kept - now}"
        return of

    before = listed()
    for place in places:
        place.api.delete(place.path(CLUSTERS))
    _wait_for_all("the deletion of the clusters", histories, complaint)


def play(kube, seeds):
    """Fails with the seeds of the histories that go wrong. Returns how often the operator was killed."""
    histories = [History(seed) for seed in seeds]
    places = direct, calm, killed = [Namespace(kube, f"{name}-from-{seeds[0]}") for name in ("direct", "calm", "killed")]
    stages = [Stage(history, place) for history in histories for place in (calm, killed)]
    with (lasting_passwords(calm), lasting_passwords(killed),
          Operator(kube, "--namespace", direct.name), Operator(kube, "--namespace", calm.name),
          KilledOperator(kube, "--namespace", killed.name, dice=random.Random(seeds[0])) as victim,
          ThreadPoolExecutor(len(stages)) as pool):
        for history in histories:
            Stage(history, direct).play([("write_own_secret", history.own), ("create", history.spec)])
        for number in range(2 + ROUNDS):
            for done in [pool.submit(stage.play, stage.history.rounds[number]) for stage in stages]:
                done.result()
            _wait_for_resources(f"a pass after round {number}", histories, places, is_seen)
        _wait_for_the_same_ending(histories, *places)
        _wait_for_resources("specs that are at work", histories, places, is_applied)
        _wait_for_deletion(histories, places)
    for place in places:
        place.api.delete(f"/api/v1/namespaces/{place.name}")
    return victim.kills
