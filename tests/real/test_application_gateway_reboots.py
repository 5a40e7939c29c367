"""The unit in the manual keeps every application free of errors while the members reboot."""
import contextlib

from herdtest import frameworks, guides, joined
from herdtest.waiting import wait_for


def test_no_application_notices_a_reboot_of_any_member(tmp_path):
    with joined.cluster(3) as cluster, contextlib.ExitStack() as stack:
        [home] = cluster.boot("db4")
        stack.callback(lambda: print(home.journal("shop-gateway")))
        password = cluster.run("cat /etc/pgherd/passwords/shop")
        home.write("/etc/shop/password", password)
        home.write("/etc/shop/ca.crt", cluster.run("cat /etc/pgherd/tls/ca.crt"))
        home.run("useradd --system shop")
        [commands] = guides.blocks_of("docs/operate/application-gateway.md")
        home.run(commands)
        wait_for("the gateway", lambda: home.run("pg_isready -h 127.0.0.1 -p 7432"), 10)
        with frameworks.running(tmp_path, user="shop", password=password, database="shop", address=("127.0.0.1", 7432), host=home.host,
                                tls=False) as applications:
            standby, *leaders = sorted(cluster.machines, key=lambda machine: machine is cluster.leader())
            for machine in standby, *leaders:
                if machine in leaders:
                    cluster.switch_to(machine)
                machine.reboot()
                cluster.wait_healthy()
                applications.await_rounds()
            print("rounds:", applications.finish())
