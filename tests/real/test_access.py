"""The REST API without credentials, and a steward with the wrong ones."""
import json
import pathlib
import subprocess

from herdtest import backed_up, paths
from herdtest.cluster import Cluster
from herdtest.local import kill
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
