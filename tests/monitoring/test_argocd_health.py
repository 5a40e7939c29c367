"""The health checks for Argo CD, run by Lua 5.1, which is the language that Argo CD embeds."""
import json
import pathlib
import subprocess

import pytest
import yaml

from herdtest import paths

CHECKS = yaml.safe_load(pathlib.Path(paths.ROOT, "deploy", "kubernetes", "argocd-health.yaml").read_text())["data"]


def as_lua(value):
    if isinstance(value, dict):
        return "{" + ", ".join(f"{key} = {as_lua(inner)}" for key, inner in value.items()) + "}"
    return "{" + ", ".join(map(as_lua, value)) + "}" if isinstance(value, list) else json.dumps(value)


def health(kind, **resource):
    check = CHECKS[f"resource.customizations.health.pgherd.dev_{kind}"]
    script = f"obj = {as_lua({'metadata': {'generation': 2}, **resource})}\nprint((function()\n{check}\nend)().status)"
    return subprocess.run(["lua5.1", "-"], input=script, stdout=subprocess.PIPE, text=True, check=True).stdout.strip()


def conditions(generation=2, **reasons):
    """A condition is true unless it is given a reason."""
    return [{"type": kind, "status": str(kind not in reasons), "reason": reasons.get(kind, kind), "observedGeneration": generation}
            for kind in ("Ready", "Synced", "Healthy", "Available")]


@pytest.mark.parametrize("status, expected", [
    ({}, "Progressing"),
    ({"conditions": conditions()}, "Healthy"),
    ({"conditions": conditions(generation=1)}, "Progressing"),
    ({"conditions": conditions(Ready="Hibernated")}, "Suspended"),
    ({"conditions": conditions(Ready="Unschedulable", Synced="InvalidSpec")}, "Degraded"),
    ({"conditions": conditions(Ready="NoAnswer", Available="NoLeader")}, "Progressing"),
    ({"conditions": conditions(Ready="NoAnswer", Available="NoLeader"), "announced": {}}, "Degraded"),
    ({"conditions": conditions(Ready="RollingUpdate", Synced="RollingUpdate", Available="NoLeader"), "announced": {}}, "Progressing")])
def test_a_cluster_is_degraded_only_by_what_does_not_pass_by_itself(status, expected):
    assert health("PostgresCluster", status=status) == expected


def test_a_backup_is_healthy_when_it_is_complete():
    assert health("PostgresBackup") == "Progressing"
    assert [health("PostgresBackup", status={"phase": phase}) for phase in ("Running", "Completed", "Failed")] == [
        "Progressing", "Healthy", "Degraded"]
