"""A cluster from `pgherd init` and `pgherd join`, on machines with a real systemd."""
import contextlib
import json
from collections.abc import Iterator

from . import booted
from .booted import Machine
from .waiting import wait_for
from .writer import Writer

SPEC = {"name": "shop", "databases": {"shop": {"owner": "shop"}}, "users": {"shop": {}}}
ETCDCTL = ("cd /var/lib/pgherd/machine; "
           "etcdctl --endpoints https://$(head -1 etcd-hosts) --cacert tls/ca.crt --cert tls/server.crt --key tls/server.key")


class Cluster:
    def __init__(self, site: booted.Site) -> None:
        self.site = site
        self.machines: list[Machine] = []  # those that belong to the cluster

    def boot(self, *names: str) -> list[Machine]:
        """With the package installed."""
        machines = self.site.boot(*names)
        booted.on_each(machines, Machine.install)
        return machines

    def init(self, machine: Machine, options: str = "", **spec: object) -> None:
        machine.write("shop.yml", json.dumps(SPEC | spec))
        machine.run(f"pgherd init shop.yml {options}")
        self.machines.append(machine)

    def token(self, options: str = "") -> str:
        return self.run(f"pgherd machine token {options}")

    def join(self, *machines: Machine, options: str = "") -> None:
        """All at once."""
        token = self.token()
        booted.on_each(machines, lambda machine: machine.run(f"pgherd join --token-file - {options}", input=token))
        self.machines += machines

    def remove(self, machine: Machine) -> None:
        self.machines.remove(machine)
        self.run(f"pgherd machine remove {machine} --force")

    def run(self, command: str) -> str:
        """On the first machine that is on."""
        return next(filter(Machine.is_on, self.machines)).run(command).stdout.strip()

    def wait_healthy(self) -> None:
        def healthy() -> bool:
            self.run("pgherd ctl status")
            return all(row["Role"] in ("Leader", "Quorum Standby") for row in json.loads(self.run("pgherd ctl list -f json")))
        wait_for("a healthy cluster", healthy, 120, every=0.5)

    def check(self) -> tuple[str, str]:
        """The result and the text of the check `machines`."""
        rows = json.loads(self.run("pgherd ctl status -f json || true"))
        return [(row["Result"], row["Text"]) for row in rows if row.get("Duty") == "machines"].pop()

    def leader(self) -> Machine:
        rows = json.loads(self.run("pgherd ctl list -f json"))
        return self.site.machines[{row["Role"]: row["Member"] for row in rows}["Leader"]]

    def switch_to(self, machine: Machine) -> None:
        self.wait_healthy()
        if self.leader() is not machine:
            self.run(f"pgherd ctl switchover --force --candidate {machine}")
            self.wait_healthy()

    def etcd_members(self) -> list[str]:
        members = json.loads(self.run(f"{ETCDCTL} member list -w json"))["members"]
        return sorted("a learner" if member.get("isLearner") else member["name"] for member in members)

    def dsn(self, port: int = 7432, machines: list[Machine] | None = None) -> str:
        hosts = ",".join(machine.address for machine in machines or self.machines)
        return f"host={hosts} port={port} user=shop dbname=shop password={self.run('cat /etc/pgherd/passwords/shop')} connect_timeout=2"

    @contextlib.contextmanager
    def losing_nothing(self) -> Iterator[Writer]:
        """Writes throughout the block, after which the cluster must become healthy."""
        writer = self.site.start_writer(self.dsn(), interval="20ms", duration="30min")
        writer.wait_for_a_write()
        yield writer
        self.wait_healthy()
        writer.wait_for_a_write()
        report = writer.finish()
        assert (report["lost"], report["duplicated"]) == (0, 0), report


@contextlib.contextmanager
def cluster(size: int = 0, on_disk: bool = False, **spec: object) -> Iterator[Cluster]:
    with booted.site(on_disk) as site:
        made = Cluster(site)
        if size:
            first, *others = made.boot(*booted.NAMES[:size])
            made.init(first, "", **spec)
            made.join(*others)
            made.wait_healthy()
        yield made
