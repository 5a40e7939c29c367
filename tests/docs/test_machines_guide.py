"""The commands of docs/install/machines.md, word for word, from the package and under a real systemd."""
import pathlib
import re
import time

from herdtest import booted, guides, joined, paths

GUIDE = "docs/install/machines.md"
STARTED = "systemctl show --property=ExecMainStartTimestampMonotonic pgherd; head -1 /var/lib/pgherd/data/postmaster.pid"


def test_the_six_commands_of_the_guide_give_a_healthy_cluster_within_a_minute():
    page = pathlib.Path(paths.ROOT, GUIDE).read_text()
    with joined.cluster() as cluster:
        db1, db2, db3 = cluster.machines = cluster.site.boot("db1", "db2", "db3")
        commands = {machine: block.splitlines()[1:] for machine, block in zip(cluster.machines, guides.blocks_of(GUIDE), strict=True)}
        assert [len(lines) for lines in commands.values()] == [2, 2, 2]
        db1.write("shop.yml", re.search(r"```yaml\n(.*?)```", page, re.DOTALL)[1])
        booted.on_each(commands, lambda machine: machine.run(commands[machine][0]))

        began = time.monotonic()
        token = db1.run(commands[db1][1]).stdout.split()[-1]
        for machine in (db2, db3):
            machine.run(commands[machine][1].replace("TOKEN", token))
        db3.run("pgherd ctl status")
        took = time.monotonic() - began
        print(f"healthy after {took:.1f} s")
        assert took < 60

        assert cluster.etcd_members() == ["db1", "db2", "db3"]
        connect = re.search(r"```\n(PGPASSWORD=.*?)\n```", page, re.DOTALL)[1]
        assert db3.run(connect + " -Atc \"select pg_size_bytes(current_setting('shared_buffers')) > 2^27\"").stdout == "t\n"
        db2.run("cd /; sudo -u postgres pgherd ctl list")
        postmaster = db2.run("cat /proc/$(head -1 /var/lib/pgherd/data/postmaster.pid)/{status,mounts}").stdout
        assert "NoNewPrivs:\t1" in postmaster
        assert re.search(r" /usr \w+ ro,", postmaster)
        assert "as root or as postgres" in db2.run("cd /; sudo -u nobody pgherd ctl list", check=False).stderr
        assert len({machine.run("cat /etc/pgherd/tls/server.key").stdout for machine in commands}) == 3
        for machine in commands:
            assert token[:32] not in machine.journal()
            assert not machine.run("cd /; sudo -u nobody grep -rlsE 'PRIVATE KEY|SCRAM-SHA-256.4096' /etc/pgherd /var/lib/pgherd",
                                   check=False).stdout
            machine.run("test -e /var/lib/postgresql/15/main/PG_VERSION")
            before = machine.run(STARTED).stdout
            machine.run(commands[machine][1].replace("TOKEN", token))
            assert machine.run(STARTED).stdout == before
