"""Two PostgresClusters in two namespaces as two sites."""
import subprocess

import pytest

import agents
import operated
from operated import Operated, query_as
from testbed.waiting import wait_for

pytestmark = pytest.mark.skipif(not agents.is_judged(), reason="only pgherd has an operator")
SPEC = {"members": 2, "gateway": {"replicas": 1}, "users": {"app": {}}, "databases": {"shop": {"owner": "app"}}}


def wait_primary(name, *sites):
    def agree():
        return all(site.resource()["status"]["site"]["message"].startswith(f"{name} is the primary site, and") for site in sites)
    wait_for(f"{name} as the primary site", agree, 180, hint=lambda: "".join(site.story() for site in sites))
    for site in sites:
        site.wait_reason("Ready")


def test_two_resources_switch_over_fail_over_and_lose_a_site_for_good(kube, namespace, tmp_path):
    operated.install(kube)
    kube.kubectl("create", "namespace", f"{namespace}-lyon")
    paris, lyon = (Operated(kube, name, str(tmp_path), "shop", 2) for name in (namespace, f"{namespace}-lyon"))
    paris.create(**SPEC)
    paris.wait_reason("Ready")
    lyon.apply(paris.ctl("site", "add", "lyon", "--from", "paris", "--secret", "shop-link"))
    lyon.create(**SPEC, site={"linkSecretRef": {"name": "shop-link"}})
    wait_primary("paris", paris, lyon)
    login = paris.login("app")

    def query(site, statement):
        return query_as(site, {**site.login("app"), "uri": login["uri"].replace(f".{namespace}.", f".{site.namespace}.")}, statement)

    def wait_rows(site, rows):
        wait_for(f"the rows {rows}", lambda: query(site, "select string_agg(n::text, ',' order by n) from t") == rows, hint=site.story)

    query(paris, "create table t as select 1 as n")
    wait_rows(lyon, "1")
    through_gateway = ["psql", "-XAtw", f"postgresql://app:{login['password']}@{lyon.service('gateway')}:5433/shop", "-c", "table t"]
    assert subprocess.run(kube.command(through_gateway), capture_output=True, text=True, check=True).stdout == "1\n"

    for first, second, name in ((lyon, paris, "lyon"), (lyon, paris, "paris")):
        first.patch(site={"primary": name})
        wait_for("a warning", lambda first=first: "site.primary is" in first.resource()["status"]["site"]["message"], hint=first.story)
        second.patch(site={"primary": name})
        wait_primary(name, paris, lyon)
    query(paris, "insert into t values (2)")
    wait_rows(lyon, "1,2")

    paris.patch(hibernated=True)
    wait_for("the end of paris", lambda: not paris.pods(), 120, hint=paris.story)
    lyon.patch(site={"failoverTerm": lyon.resource()["status"]["site"]["failoverTerm"]})
    wait_for("a write", lambda: query(lyon, "insert into t values (3) returning n"), hint=lyon.story)
    paris.patch(hibernated=False)
    wait_rows(paris, "1,2,3")
    wait_for("lyon in the status of paris", lambda: paris.resource()["status"]["site"]["primary"] == "lyon", hint=paris.story)

    kube.kubectl("delete", "namespace", namespace, "--wait=false")
    lyon.ctl("site", "remove", "--force")
    wait_for("a cluster without a site", lambda: "site" not in lyon.resource()["status"], hint=lyon.story)
    lyon.wait_reason("Ready")
    kube.kubectl("delete", "namespace", lyon.namespace, "--wait=false")
