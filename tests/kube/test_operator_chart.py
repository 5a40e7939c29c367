"""What the operator's chart renders. It needs Helm, but no Kubernetes; test_operator_api.py installs it."""
import json
import os
import pathlib
import re

import pytest
import yaml

from herdtest import helm, paths

ONE_FILE = pathlib.Path(paths.ROOT, "deploy", "kubernetes", "operator.yaml")
HEAD = """\
# The operator for all namespaces, with its two resources: `kubectl apply -f FILE`.
# Made from the chart deploy/helm/pgherd-operator, which has further choices.
#
# `kubectl delete -f FILE` deletes the definitions too, and with them every PostgresCluster and its pods.
# To remove only the operator: `kubectl delete namespace pgherd-system`.
apiVersion: v1
kind: Namespace
metadata:
  name: pgherd-system
  labels:
    pod-security.kubernetes.io/enforce: restricted
    pod-security.kubernetes.io/warn: restricted
"""


@pytest.fixture
def healed():
    """It replaces the fixture of conftest.py, which would start a Kubernetes."""


def template(**values):
    settings = [f"--set-json={key}={json.dumps(value)}" for key, value in values.items()]
    return helm.run("template", "pgherd-operator", helm.CHART, "--namespace=pgherd-system", *settings)


def objects(**values):
    return list(filter(None, yaml.safe_load_all(template(**values))))


def test_the_one_file_is_the_chart_with_its_defaults():
    """REWRITE=1 writes the file anew."""
    text = HEAD + re.sub(r"\n+", "\n", re.sub(r"(?m)^# Source: .*\n", "", template()))
    if os.environ.get("REWRITE"):
        ONE_FILE.write_text(text)
    assert ONE_FILE.read_text() == text, "run this test with REWRITE=1"
    assert list(yaml.safe_load_all(text))[1:] == objects()


def test_the_chart_passes_lint_and_has_the_version_of_the_program():
    helm.run("lint", "--strict", helm.CHART)
    chart = yaml.safe_load(helm.run("show", "chart", helm.CHART))
    version = re.search(r"project\(pgherd VERSION (\S+)", pathlib.Path(paths.ROOT, "CMakeLists.txt").read_text())[1]
    assert (chart["version"], chart["appVersion"]) == (version, version)


def test_the_values_reach_the_pod():
    of_pod = {"imagePullSecrets": [{"name": "registry"}], "nodeSelector": {"pool": "system"}, "tolerations": [{"operator": "Exists"}]}
    resources = {"requests": {"cpu": 1, "memory": "64Mi"}, "limits": {"memory": "1Gi"}}
    rendered = objects(image="own:1", imagePullPolicy="Always", memberImage="members:2", watchNamespace="123", resources=resources,
                       **of_pod)
    pod = next(one for one in rendered if one["kind"] == "Deployment")["spec"]["template"]["spec"]
    assert {key: pod[key] for key in of_pod} == of_pod
    (container,) = pod["containers"]
    assert (container["image"], container["imagePullPolicy"], container["resources"]) == ("own:1", "Always", resources)
    assert container["command"] + container["args"] == ["pgherd", "operator", "--image", "members:2", "--namespace", "123"]


def test_another_image_replaces_that_of_a_release_for_all_its_versions():
    rendered = objects(image="mirror/pgherd:1", memberImageVersions=[15, 17], memberImages={"15": "own:15"})
    (container,) = next(one for one in rendered if one["kind"] == "Deployment")["spec"]["template"]["spec"]["containers"]
    assert container["args"] == ["--image", "mirror/pgherd:1", "--image-for", "15=own:15", "--image-for", "17=mirror/pgherd:1"]


def test_a_release_for_one_namespace_can_do_without_anything_cluster_wide():
    rendered = objects(watchNamespace="shop", crds=False, readNodes=False)
    assert {one["kind"]: one["metadata"]["namespace"] for one in rendered} == {
        "ServiceAccount": "pgherd-system", "Deployment": "pgherd-system", "Role": "shop", "RoleBinding": "shop"}


def test_monitoring_gets_the_labels_and_the_login_that_prometheus_needs():
    login = {"scheme": "https", "basicAuth": {"password": {"name": "scrape", "key": "password"}}}
    values = {"enabled": True, "namespace": "metrics", "labels": {"release": "stack"}, "exporters": login}
    added = [one for one in objects(monitoring=values, watchNamespace="shop") if one["metadata"].get("namespace") == "metrics"]
    dashboards, _, monitor, rules = sorted(added, key=lambda one: (one["kind"], one["metadata"]["name"]))
    assert {one["metadata"]["labels"]["release"] for one in added} == {"stack"}
    assert monitor["spec"]["namespaceSelector"] == {"matchNames": ["shop"]}
    assert [one["port"] for one in monitor["spec"]["podMetricsEndpoints"] if login.items() <= one.items()] == ["metrics", "pooler-metrics"]
    assert rules["spec"] == yaml.safe_load(pathlib.Path(paths.ROOT, "deploy", "monitoring", "alerts.yml").read_text())
    assert dashboards["metadata"]["labels"]["grafana_dashboard"] == "1"


@pytest.mark.parametrize("key, value, named", [
    ("replicas", 2, "replicas"), ("resources", {"limit": {}}, "limit"), ("image", {"tag": "1"}, "image"), ("crds", "no", "crds"),
    ("watchNamespace", "a,b", "watchNamespace")])
def test_a_mistake_in_the_values_is_refused_by_name(key, value, named):
    with pytest.raises(RuntimeError, match=rf"(?s)specifications of the schema.*{named}"):
        template(**{key: value})
