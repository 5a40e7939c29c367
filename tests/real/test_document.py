"""A cluster from its document: `up cluster.yml`, `check`, `ctl apply`, and a second `up` with a changed document."""
import json
import os
import re
import shutil
import subprocess
import tempfile

import pytest
import yaml

from herdtest import backed_up, paths
from herdtest.local import pgherd
from herdtest.waiting import wait_for

SHOP = """
name: shop
members: 2
parameters: {work_mem: 16MB}
databases:
  shop: {owner: shop}
users:
  shop: {connections: 20}
  reporting: {password_file: secrets/reporting, reads: [shop]}
"""


@pytest.fixture(scope="module")
def place():
    """A folder with the document, and room for the cluster beside it."""
    path = tempfile.mkdtemp(prefix="pgherd-document-")
    os.chmod(path, 0o755)
    os.mkdir(os.path.join(path, "secrets"), 0o700)
    write(path, "secrets/reporting", "a secret: \\ of mine\n")
    write(path, "shop.yml", SHOP)
    yield path
    subprocess.run([paths.PGHERD, "down", "--dir", os.path.join(path, "herd"), "--purge"], capture_output=True)
    shutil.rmtree(path, ignore_errors=True)


def write(place, name, text):
    with open(os.path.join(place, name), "w") as file:
        file.write(text)


def run(place, *words, check=True):
    return pgherd(*words, check=check, cwd=place)


def config(place):
    return json.loads(run(place, "ctl", "--dir", "herd", "show-config", "--format", "json").stdout)


@pytest.fixture(scope="module")
def herd(place):
    return run(place, "up", "shop.yml", "--detach", "--dir", "herd").stdout


def test_check_says_what_is_wrong_and_up_does_not_begin_with_it(place):
    assert run(place, "check", "shop.yml").stdout == "shop.yml: valid\n"
    write(place, "wrong.yml", "name: shop\nmemebrs: 3\nparameters:\n  work_mem: a lot\n  shared_bufers: 1GB\n  port: 5433\n")
    for words in [["check", "wrong.yml"], ["up", "wrong.yml", "--dir", "other"]]:
        done = run(place, *words, check=False)
        lines = [line.split(": ")[:2] for line in done.stderr.removeprefix("pgherd up: ").splitlines()]
        assert done.returncode != 0 and lines == [
            ["wrong.yml:2", 'key "memebrs"'], ["wrong.yml:4", 'key "parameters.work_mem"'],
            ["wrong.yml:5", 'key "parameters.shared_bufers"'], ["wrong.yml:6", 'key "parameters.port"']], done
    assert not os.path.exists(os.path.join(place, "other"))
    assert json.loads(run(place, "check", "--schema").stdout)["properties"]["members"]["default"] == 3


def test_a_new_cluster_is_as_its_document_says(place, herd):
    assert "user=shop dbname=shop" in herd
    now = config(place)
    assert now["synchronous_mode"] == "quorum" and now["postgresql"]["parameters"] == {"work_mem": "16MB"}
    assert now["pgherd"]["databases"] == {"shop": {"owner": "shop"}}
    assert sorted(now["pgherd"]["users"]) == ["reporting", "shop"]
    assert all(user["password"].startswith("SCRAM-SHA-256$") for user in now["pgherd"]["users"].values())


def test_passwords_are_in_the_passfile_and_nowhere_else(place, herd):
    with open(os.path.join(place, "herd", "passwords", "shop")) as file:
        made = file.read().strip()
    with open(os.path.join(place, "herd", "pgpass")) as file:
        passfile = file.read()
    assert f"127.0.0.1:*:*:shop:{made}\n" in passfile
    assert "127.0.0.1:*:*:reporting:a secret\\: \\\\ of mine\n" in passfile
    told = json.dumps(config(place)) + herd
    for folder, _, files in os.walk(os.path.join(place, "herd")):
        for name in files:
            if name.endswith((".log", ".yml", ".yaml", ".json")):
                with open(os.path.join(folder, name)) as file:
                    told += file.read()
    assert made not in told and "of mine" not in told


def test_apply_shows_the_difference_and_changes_the_cluster(place, herd):
    before = config(place)
    write(place, "shop.yml", SHOP.replace("16MB", "32MB"))
    shown = run(place, "ctl", "apply", "shop.yml", "--dir", "herd", "--dry-run").stdout
    assert '-    work_mem: "16MB"\n+    work_mem: "32MB"\n' in shown and config(place) == before
    run(place, "ctl", "apply", "shop.yml", "--dir", "herd", "--force")
    asked = ["ctl", "--dir", "herd", "query", "-c", "show work_mem", "--format", "tsv"]
    wait_for("the new value", lambda: "32MB" in run(place, *asked).stdout, 10)
    assert config(place)["pgherd"] == before["pgherd"]
    write(place, "shop.yml", SHOP.replace("16MB", "a lot"))
    refused = run(place, "ctl", "apply", "shop.yml", "--dir", "herd", "--force", check=False)
    assert refused.returncode == 2 and "work_mem" in refused.stderr


def test_up_brings_a_changed_document_into_the_cluster_that_exists(place, herd):
    passwords = {name: user["password"] for name, user in config(place)["pgherd"]["users"].items()}
    run(place, "down", "--dir", "herd")
    write(place, "shop.yml", SHOP.replace("16MB", "64MB").replace("members: 2", "members: 3"))
    shown = run(place, "up", "shop.yml", "--detach", "--dir", "herd").stdout
    assert '-    work_mem: "32MB"\n+    work_mem: "64MB"\n' in shown
    assert {name: user["password"] for name, user in config(place)["pgherd"]["users"].items()} == passwords
    assert len(json.loads(run(place, "ctl", "--dir", "herd", "list", "--format", "json").stdout)) == 3


def test_up_applies_the_file_of_a_generated_password_again_only_if_it_has_changed(tmp_path):
    with backed_up.cluster(users={"shop": {}}) as shop:
        def verifier_after_a_restart():
            shop.stop()
            shop.write_document(users={"shop": {}})
            shop.start(shop.document)
            return verifier()

        def verifier():
            return re.search(r"SCRAM-SHA-256\S+", shop.ctl("show-config"))[0]
        (tmp_path / "new").write_text("rotated")
        shop.write_document(users={"shop": {"password_file": str(tmp_path / "new")}})
        shop.ctl("apply", "--force", shop.document)
        rotated = verifier()
        assert verifier_after_a_restart() == verifier_after_a_restart() == rotated
        write(shop.directory, "passwords/shop", "edited")
        assert verifier_after_a_restart() != rotated


def test_a_key_that_may_be_a_misplaced_setting_is_stored_with_a_warning(place, herd):
    def warnings(setting):
        return run(place, "ctl", "--dir", "herd", "edit-config", "--force", "-s", setting).stderr
    assert 'has no effect on pgherd; did you mean "pgherd.gateway"?' in warnings("gateway.enable=false")
    assert warnings("team=payments") == ""
    assert config(place)["gateway"] == {"enable": False}


def test_members_restart_by_themselves_when_a_parameter_needs_it(place, herd):
    """A lower limit has to reach the primary first: standbys keep its limit as long as it has not restarted."""
    run(place, "ctl", "--dir", "herd", "edit-config", "--force", "-s", "pgherd.restart_when_needed=true", "-p", "max_connections=60")
    names = [member["Member"] for member in json.loads(run(place, "ctl", "--dir", "herd", "list", "--format", "json").stdout)]

    def limits():
        asked = ["ctl", "--dir", "herd", "query", "-c", "show max_connections", "--format", "tsv", "--member"]
        return [run(place, *asked, name, check=False).stdout.split()[-1:] for name in names]
    wait_for("the new limit on all members", lambda: limits() == [["60"]] * 3, 120)


def test_a_document_of_another_cluster_is_refused(place, herd):
    write(place, "other.yml", "name: other\n")
    refused = run(place, "ctl", "apply", "other.yml", "--dir", "herd", "--force", check=False)
    assert refused.returncode == 2 and 'describes cluster "other"' in refused.stderr
    run(place, "down", "--dir", "herd")
    refused = run(place, "up", "other.yml", "--dir", "herd", check=False)
    assert refused.returncode == 1 and 'already holds cluster "shop"' in refused.stderr


@pytest.mark.parametrize("page", ["operate/backups", "operate/databases-and-users", "operate/pooling", "reference/cluster-spec"])
def test_the_documents_of_the_guide_are_good(page, tmp_path):
    with open(os.path.join(paths.ROOT, "docs", f"{page}.md")) as file:
        examples = re.findall("```yaml\n(.*?)```", file.read(), re.DOTALL)
    assert examples
    for example in map(yaml.safe_load, examples):
        document = tmp_path / "cluster.yml"
        document.write_text(yaml.safe_dump(example.get("pgherd", example)))
        done = subprocess.run([paths.PGHERD, "check", document], capture_output=True, text=True)
        assert done.returncode == 0, f"{example}: {done.stdout}{done.stderr}"
