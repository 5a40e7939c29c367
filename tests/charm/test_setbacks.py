"""What the charm and the steward do when a file in the container is missing, unreadable or cannot be written."""
import contextlib
import json

import pytest
from alone import Alone

from herdtest.waiting import wait_for

S3 = "s3-parameters:6"
NOBODY_ANSWERS = {"bucket": "b", "endpoint": "https://127.0.0.1:1", "access-key": "k", "secret-key": "s"}
SECRETS = "/run/pgherd/charm/secrets"
LIMIT = "/sys/fs/cgroup/memory.max"


def in_container(charm, script):
    done = charm.containers["pgherd/0"].run(["sh", "-ec", script])
    assert done.returncode == 0, done.stderr
    return done.stdout


def configuration(charm):
    return json.loads(in_container(charm, "curl -s http://127.0.0.1:8008/config"))


def backup_duty(charm):
    return json.loads(charm.containers["pgherd/0"].duties())["backup"]


@pytest.fixture
def charm():
    with contextlib.closing(Alone()) as charm:
        wait_for("the container", lambda: charm.container("pgherd/0"))
        in_container(charm, f"mount -t tmpfs none /sys/fs/cgroup; echo {2**30} > {LIMIT}")
        charm.until("the primary", charm.is_active)
        yield charm


def test_a_memory_limit_that_cannot_be_read_is_not_taken_for_none(charm):
    before = configuration(charm)
    assert before["postgresql"]["parameters"]["shared_buffers"] == str(2**30 // 4 // 8192)
    in_container(charm, f"mv {LIMIT} {LIMIT}.away; mkdir {LIMIT}")
    charm.hook("pgherd/0", "update-status")
    assert configuration(charm)["postgresql"] == before["postgresql"]
    in_container(charm, f"rmdir {LIMIT}; mv {LIMIT}.away {LIMIT}")
    charm.until("the primary", charm.is_active)


def test_the_cluster_does_not_hear_of_a_repository_whose_keys_cannot_be_written(charm):
    in_container(charm, f"chmod a-w {SECRETS}")
    charm.juju.relate(S3, "s3-integrator", NOBODY_ANSWERS)
    charm.hook("pgherd/0", "s3-parameters-relation-changed", JUJU_RELATION_ID=S3)
    assert "backup" not in configuration(charm)["pgherd"]
    word, text = charm.juju.status("pgherd/0")
    assert word == "waiting" and text.startswith("cannot update the workload container: ") and "s3-key" in text
    in_container(charm, f"chmod u+w {SECRETS}")
    charm.hook("pgherd/0", "update-status")
    assert "s3" in configuration(charm)["pgherd"]["backup"]["repositories"]


def test_the_complaint_about_a_key_ends_before_a_slow_repository_has_answered(charm):
    """As on a unit that hears of the repository before its own hook has run."""
    repository = {"bucket": "b", "endpoint": "127.0.0.1:1", "key_file": f"{SECRETS}/s3-key", "secret_file": f"{SECRETS}/s3-secret"}
    patch = json.dumps({"pgherd": {"backup": {"repositories": {"s3": repository}}}})
    in_container(charm, f"""curl -sf -u "pgherd:$(cat {SECRETS}/restapi-password)" -X PATCH -d '{patch}' http://127.0.0.1:8008/config""")
    wait_for("the complaint", lambda: "cannot read key file" in backup_duty(charm)["text"])
    in_container(charm, f"umask 077; cd {SECRETS}; echo k > s3-key; echo s > s3-secret; chown postgres s3-key s3-secret")
    texts = set()

    def has_answered():
        texts.add(text := backup_duty(charm)["text"])
        return "HostConnectError" in text
    wait_for("the repository's answer", has_answered, 120)
    assert "checking the repositories" in texts
