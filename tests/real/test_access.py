"""The REST API without credentials, and a steward with the wrong ones."""
import contextlib
import json
import pathlib
import subprocess

from herdtest import backed_up, paths
from herdtest.cluster import Cluster
from herdtest.local import kill
from herdtest.member import PASSWORDS
from herdtest.net import Net
from herdtest.waiting import wait_for


def test_without_credentials_the_members_own_machine_may_change_something_and_no_other():
    cluster = Cluster(names=("a",))
    try:
        member = cluster["a"]
        with open(member.config_file) as file:
            config = json.load(file)
        del config["restapi"]["authentication"]
        member.write_configuration(config)
        cluster.start()
        reload = [paths.PGHERD, "ctl", "-c", member.config_file, "reload", "--force"]
        here, elsewhere = (subprocess.run(host.command(reload), capture_output=True, text=True, timeout=60)
                           for host in (member.host, cluster.client))
        assert here.returncode == 0, here.stderr
        assert elsewhere.returncode == 1 and "changes are accepted only from this machine" in elsewhere.stderr
    finally:
        cluster.close()


def test_a_steward_that_began_with_another_password_gets_the_hashes_once_it_has_the_right_one():
    with backed_up.cluster(users={"app": {}}) as herd:
        file = pathlib.Path(herd.directory, "member-1", "agent.yml")
        right = file.read_text()
        file.write_text(right + "ctl: {authentication: {username: pgherd, password: outdated}}\n")
        former = herd.stewards()
        kill(former)
        steward, = wait_for("a new steward", lambda: set(herd.stewards()) - set(former))
        files = pathlib.Path(f"/proc/{steward}/fd")
        wait_for("its watch over the file", lambda: any("inotify" in str(each.readlink()) for each in files.iterdir()), every=0.2)
        file.write_text(right)
        herd.configure(pgherd__users__app__connections=7)
        wait_for("the change", lambda: herd.sql("select rolconnlimit from pg_roles where rolname = 'app'") == "7", 30)


def test_a_steward_outside_the_allowlist_gets_the_events_if_it_has_the_login():
    with contextlib.closing(Cluster(net=Net, names="a")) as cluster:
        member = cluster["a"]
        config = json.loads(pathlib.Path(member.config_file).read_text())
        config["restapi"]["allowlist"] = ["127.0.0.1", member.host.address]
        member.write_configuration(config)
        member.start()
        cluster.wait_leader()

        def status(password):
            url = f"http://{member.host.address}:{member.rest_port}/events?hashes=required"
            words = ["curl", "-s", "-m1", "-o/dev/null", "-w%{http_code}", "-Apgherd", f"-urest:{password}", url]
            return subprocess.run(cluster.client.command(words), capture_output=True, text=True, check=False).stdout
        assert (status(PASSWORDS["rest"]), status("wrong")) == ("200", "403")
