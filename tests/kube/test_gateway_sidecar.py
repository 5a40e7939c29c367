"""The sidecar in the manual keeps an application's session while every member is replaced."""
import json
import pathlib
import re

import pytest
import yaml

import agents
import operated
from herdtest import paths
from operated import Operated
from testbed.waiting import wait_for

pytestmark = pytest.mark.skipif(not agents.is_judged(), reason="only pgherd has an operator")

# It prints the address of each server that its one session has been on.
APPLICATION = r"""
{ echo "set shop.tenant = 'acme';"; while sleep 0.1; do echo "select current_setting('shop.tenant'), inet_server_addr();"; done; } |
    PGPASSWORD=$(cat /etc/shop/password) psql -XAtq -v ON_ERROR_STOP=1 "host=127.0.0.1 port=7432 user=shop sslmode=disable"
"""


def test_a_session_outlasts_a_rolling_update(kube, namespace, tmp_path):
    operated.install(kube)
    pg = Operated(kube, namespace, str(tmp_path), "shop")
    pg.apply(operated.SHOP)
    pg.wait_reason("Ready")
    page = pathlib.Path(paths.ROOT, "docs/operate/application-gateway.md").read_text().replace("NAMESPACE", namespace)
    config_map, spec = map(yaml.safe_load, re.findall(r"^```yaml\n(.*?)^```", page, re.DOTALL | re.MULTILINE))
    [sidecar] = spec["initContainers"]
    application = {"name": "application", "image": sidecar["image"], "command": ["sh", "-c", APPLICATION],
                   "volumeMounts": sidecar["volumeMounts"]}
    pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "web"},
           "spec": {**spec, "containers": [application], "restartPolicy": "Never"}}
    kube.apply(json.dumps({"apiVersion": "v1", "kind": "List", "items": [config_map, pod]}), f"--namespace={namespace}")

    def lines():
        return kube.kubectl(f"--namespace={namespace}", "logs", "web", "--container=application", check=False).splitlines()
    wait_for("the application's first rows", lines, 60,
             hint=lambda: kube.kubectl(f"--namespace={namespace}", "logs", "web", "--container=gateway", check=False))
    members = pg.lives()
    pg.change(podLabels={"rolled": "yes"})
    assert not set(pg.lives().items()) & set(members.items())
    seen = len(lines())
    wait_for("more rows", lambda: len(lines()) > seen + 3, 30, hint=lambda: lines()[-5:])
    assert len(set(lines())) > 1 and all(line.startswith("acme|") for line in lines())
