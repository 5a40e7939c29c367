"""Who may change something when no credentials are configured: whoever is on the member's own machine."""
import json
import subprocess

from herdtest import paths
from herdtest.cluster import Cluster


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
