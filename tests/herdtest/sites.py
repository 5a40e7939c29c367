"""Two sites: a pair of `pgherd up` clusters on loopback, or agents with an etcd each and a slow link between them."""
import contextlib
import json
import subprocess
from collections.abc import Iterator
from typing import Any

from . import backed_up
from .cluster import SHORT_LEASE, Cluster
from .local import LocalHerd
from .member import PASSWORDS, Member
from .net import Net
from .waiting import CommandFailed, wait_for
from .wan import Wan
from .writer import Writer

Status = dict[str, Any]


def is_well(status: Status) -> bool:
    if status["fails"] or status["warning"] or status["switchover"]:
        raise ValueError(f"{status['name']}: {status['text']}")
    return True


class LocalSite(LocalHerd):
    def leaders_in(self, rows: dict[str, Status]) -> list[str]:
        """A standby leader counts too."""
        return [name for name, row in rows.items() if row["Role"].endswith("Leader") and row["State"] not in ("starting", "stopped")]

    def leader(self) -> str:
        return {row["Role"].endswith("Leader"): name for name, row in self.members().items()}[True]

    def sql(self, *commands: str, database: str = "postgres") -> str:
        """Asks the leader alone: libpq tries no other host after a standby that is just being stopped for its rewind."""
        return [self.psql(self.dsn(members=[self.leader()], more=f"dbname={database}"), command) for command in commands][-1]

    def site(self) -> Status:
        return json.loads(self.get("site"))

    def read(self, query: str) -> set[str]:
        """The answers of all members."""
        return {self.psql(self.dsn(members=[name]), query) for name in self.ports}

    def wait_reads(self, query: str, answer: str, deadline: float = 60) -> None:
        wait_for(f"{answer} from each member", lambda: self.read(query) == {answer}, deadline)


def wait_in_step(*sites: LocalSite, deadline: float = 90) -> None:
    wait_for("sites that are well", lambda: all(site.healthy() and is_well(site.site()) for site in sites), deadline)


@contextlib.contextmanager
def local_pair(replica: Status | None = None, replica_name: str = "shop", **spec: object) -> Iterator[tuple[LocalSite, LocalSite]]:
    """paris and its replica lyon, from the same spec. `replica` is lyon's section `site`."""
    with contextlib.closing(LocalSite()) as paris, contextlib.closing(LocalSite()) as lyon:
        paris.begin(**spec)
        if "backup" in spec:
            paris.wait_backed_up()
        paris.ctl("site", "add", "lyon", "--from", "paris", "--output", f"{lyon.parent}/link")
        lyon.begin(**spec, name=replica_name, site={"link_file": "link", **(replica or {})})
        wait_in_step(paris, lyon)
        yield paris, lyon


@contextlib.contextmanager
def backed_up_pair(replica: Status | None = None, **spec: object) -> Iterator[tuple[LocalSite, LocalSite]]:
    """Both have the same repository."""
    with backed_up.folder() as repository, local_pair(replica, backup=backed_up.into(repository), **spec) as pair:
        yield pair


class FarSite(Cluster):
    def run(self, *words: str, program: list[str] | None = None) -> str:
        done = subprocess.run(self.ctl(*words, program=program), capture_output=True, text=True, timeout=180, stdin=subprocess.DEVNULL,
                              check=False)
        if done.returncode:
            raise CommandFailed(f"{words}: {done.stdout}{done.stderr}")
        return done.stdout

    def lock_holder(self) -> Member:
        return {member.request("GET", "/leader", timeout=2)[0]: member for member in self.members if member.process}[200]

    def site(self) -> Status:
        return json.loads(self.lock_holder().request("GET", "/site", timeout=2)[1])

    def streams(self) -> bool:
        """Each member but a primary."""
        statuses = [member.status() for member in self.members]
        return all(status["role"] == "primary" or status.get("replication_state") == "streaming" for status in statuses)


class FarSites:
    """Two members and a store at each site. Nothing is started but the stores."""

    def __init__(self, stack: contextlib.ExitStack, round_trip: float, dcs: Status, **options: object) -> None:
        def site(name: str, first: int) -> FarSite:
            made = FarSite(dcs, (f"{name}1", f"{name}2"), net=lambda names: Net(names, subnet="10.77.0", first=first),
                           lease=SHORT_LEASE, **options)
            stack.callback(made.close)
            return made
        self.paris, self.lyon = self.both = site("paris", 0), site("lyon", 10)
        self.link = stack.enter_context(contextlib.closing(Wan(self.paris.net, self.lyon.net, round_trip)))

    def join(self) -> None:
        """Starts both as clusters of their own, and makes lyon a replica of paris."""
        for member in self.lyon.members:
            member.start()
        self.paris.start()
        self.lyon.wait_healthy()
        link = f"{self.paris.directory}/link"
        self.paris.run("site", "add", "lyon", "--from", "paris", "--output", link)
        self.lyon.run("site", "join", link, "--force")
        self.wait_in_step()

    def other(self, site: FarSite) -> FarSite:
        return self.lyon if site is self.paris else self.paris

    def wait_in_step(self, deadline: float = 90) -> FarSite:
        """Gives the primary site."""
        def primary() -> FarSite | None:
            if not all(site.streams() and is_well(site.site()) for site in self.both):
                return None
            return next((site for site in self.both if site.healthy()), None)
        try:
            return wait_for("sites that are well", primary, deadline)
        except AssertionError as error:
            raise AssertionError(f"{error}\n{self.paris.story()}\n{self.lyon.story()}") from None

    def writes(self, site: FarSite, **options: str) -> Writer:
        """A client at this site, which knows the members of both."""
        hosts = ",".join(member.host.address for each in self.both for member in each.members)
        dsn = f"host={hosts} user=postgres password={PASSWORDS['postgres']} dbname=postgres"
        number = len(self.paris.writers + self.lyon.writers)
        site.writers.append(Writer(site.client, dsn, site.directory, number, connect_timeout="1s", **options))
        return site.writers[-1].start()


@contextlib.contextmanager
def far_pair(dcs: Status, round_trip: float = 0.04, **options: object) -> Iterator[FarSites]:
    with contextlib.ExitStack() as stack:
        yield FarSites(stack, round_trip, dcs, **options)
