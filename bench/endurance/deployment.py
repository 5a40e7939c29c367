"""Two sites on machines with systemd, with a repository on S3, a Prometheus, and clients on every port."""
import contextlib
import itertools
import json
import subprocess
import threading

from herdtest import joined, paths, processes
from herdtest.booted import Machine
from herdtest.s3 import S3Server
from herdtest.waiting import meanwhile, wait_for

# Backups are taken, certificates renewed and etcd's history compacted many times in a run.
BACKUP = {"full": "*/10 * * * *", "incremental": "*/3 * * * *"}
TLS = {"lifetime": "15min"}
ETCD = "auto-compaction-retention: 10m\nsnapshot-count: 500\n"
# etcd keeps 5,000 entries of its Raft log in memory beyond a snapshot, and its memory grows until it has that many. These requests
# fill the log beforehand. Each is about as large as a member's record, and deletes a key that does not exist.
FILL_RAFT_LOG = ("cd /var/lib/pgherd/machine; curl --silent --show-error --fail --fail-early --cacert tls/ca.crt --cert tls/server.crt "
                 f"""--key tls/server.key --data '{{"key": "{'A' * 1000}"}}' """
                 '"https://$(head -1 etcd-hosts)/v3/kv/deleterange?[1-6000]" >/dev/null')
PARAMETERS = {"shared_buffers": "64MB", "max_wal_size": "128MB"}
EXPORTERS = (8008, 9187, 9127)
# The ports of the gateway and of the pooler, each to the primary and to the standbys, with pgbench's script for it.
CLIENTS = {7432: "simple-update", 7433: "select-only", 6432: "simple-update", 6433: "select-only"}


class Deployment:
    def __init__(self, stack: contextlib.ExitStack) -> None:
        self.paris = stack.enter_context(joined.cluster())
        self.site = self.paris.site
        self.lyon = joined.Cluster(self.site)
        self.machines = self.paris.boot("db1", "db2", "db3", "db4", "db5")
        for machine in self.machines:
            machine.write("/etc/pgherd/etcd.yml", ETCD)
        # A restart would hide a leak, so nothing but PostgreSQL is ever ended on the other two machines.
        self.mortal = [self.site.machines[name] for name in ("db2", "db3", "db5")]
        self.s3 = S3Server(str(self.site.folder / "s3"), self.site.client.address, self.site.client.command)
        stack.callback(self.s3.stop)
        self.s3.start()
        self._found(self.paris, self.machines[:3])
        self.machines[3].write("lyon.link", self.paris.run("pgherd ctl site add lyon --from paris --output -"))
        self._found(self.lyon, self.machines[3:], site={"link_file": "lyon.link"})
        self.wait_until_well()
        self._start_prometheus(stack)
        self.password = self.paris.run("cat /etc/pgherd/passwords/shop")
        subprocess.run(self._pgbench(7432, self.machines, "--initialize"), check=True, capture_output=True)
        for port in CLIENTS:
            stack.enter_context(meanwhile(lambda ended, port=port: self._run_clients(port, ended)))

    def _found(self, cluster: joined.Cluster, machines: list[Machine], **more: object) -> None:
        repository = self.s3.repository_on(machines[0])
        cluster.init(machines[0], "", tls=TLS, parameters=PARAMETERS, backup={"repositories": {"s3": repository}, **BACKUP}, **more)
        cluster.join(*machines[1:])
        machines[0].run(FILL_RAFT_LOG)

    def _start_prometheus(self, stack: contextlib.ExitStack) -> None:
        targets = [f"{machine.address}:{port}" for machine in self.machines for port in EXPORTERS]
        config = self.site.folder / "prometheus.yml"
        config.write_text(json.dumps({"global": {"scrape_interval": "15s"},
                                      "scrape_configs": [{"job_name": "all", "static_configs": [{"targets": targets}]}]}))
        command = ["prometheus", f"--config.file={config}", f"--storage.tsdb.path={self.site.folder}/prometheus",
                   "--web.listen-address=127.0.0.1:9090"]
        stack.callback(processes.end, subprocess.Popen(self.site.client.command(command), stderr=subprocess.DEVNULL))

    def scrapes(self) -> int:
        """How many have succeeded."""
        curl = ["curl", "--silent", "--noproxy", "*", "--data-urlencode", "query=sum(sum_over_time(up[1w]))", "127.0.0.1:9090/api/v1/query"]
        return int(json.loads(subprocess.check_output(self.site.client.command(curl)))["data"]["result"][0]["value"][1])

    def dsn(self, port: int, machines: list[Machine]) -> str:
        return (f"host={','.join(machine.address for machine in machines)} port={port} user=shop dbname=shop password={self.password} "
                "connect_timeout=2 keepalives_idle=1 keepalives_interval=1 tcp_user_timeout=15000")

    def _pgbench(self, port: int, machines: list[Machine], *options: str) -> list[str]:
        return [*self.site.client.command([f"{paths.postgres_bin()}/pgbench"]), *options, self.dsn(port, machines)]

    def _run_clients(self, port: int, ended: threading.Event) -> None:
        """Each machine gets new sessions every half minute. pgbench ends at the first error, which the faults cause."""
        for machine in itertools.cycle(self.machines):
            with contextlib.suppress(subprocess.TimeoutExpired):
                subprocess.run(self._pgbench(port, [machine], "--no-vacuum", f"--builtin={CLIENTS[port]}", "--client=4", "--rate=20",
                                             "--time=5"), capture_output=True, timeout=30, check=False)
            if ended.wait(1):
                return

    def wait_until_well(self, primary: joined.Cluster | None = None) -> None:
        for cluster in (self.paris, self.lyon):
            wait_for("a site that is well", lambda cluster=cluster: "follows it" in cluster.run("pgherd ctl status"), 240, every=1)
        (primary or self.paris).wait_healthy()
