"""One or two sites of `pgherd up` that can lose power, with a client that writes and with access that has been withdrawn."""
import contextlib
import itertools
import json
import pathlib
import threading
import time
from collections.abc import Iterator
from typing import Any

from . import backed_up
from .libpq import Connection, Refused
from .power import VolatileDisk
from .sites import LocalSite
from .waiting import meanwhile, wait_for

# Before and after the withdrawal. A replica site keeps the first in its spec.
GRANTED: dict[str, Any] = {"clerk": {"password_file": "leaked"}, "dropped": {"password_file": "leaked"},
                           "confined": {"password_file": "leaked"}, "guest": {"password_file": "secret"}}
WITHDRAWN: dict[str, Any] = {"clerk": {"password_file": "secret"}, "dropped": {"absent": True},
                             "confined": {"password_file": "leaked", "from": ["192.0.2.0/24"]}}
ROWS = "select count(*) || ' ' || md5(string_agg(n::text, ',' order by n)) from entries"
SETTLES = 120  # seconds


class Site(LocalSite):
    def __init__(self, name: str, **spec: object) -> None:
        super().__init__()
        self.name, self.disk = name, VolatileDisk(self.parent)
        self.directory = str(self.disk.path / "herd")
        self.spec: dict[str, Any] = {"pooler": True, "gateway": {"hold": "5s"}, "parameters": {}, "users": dict(GRANTED),
                                     "databases": {"ledger": {"owner": "clerk"}}, **spec}
        for password in ("leaked", "secret"):
            pathlib.Path(self.parent, password).write_text(password)

    def up(self) -> None:
        self.write_document(**self.spec)
        self.start(self.document)

    def found(self, major: int) -> None:
        """A spec that names the version could not be applied after an upgrade."""
        self.write_document(**self.spec, postgres=major)
        self.start(self.document)
        self.configure(ttl=12, retry_timeout=4)  # no lease is to end because the machine is busy

    def apply(self) -> None:
        own = pathlib.Path(self.parent, f"{threading.get_ident()}.yml")
        own.write_text(json.dumps({"name": "shop", "monitoring": False, **self.spec}))
        self.ctl("apply", "--force", str(own))

    def admits(self, user: str, password: str) -> bool:
        """Whether any member does."""
        for member in self.ports:
            try:
                Connection(self.dsn(members=[member], more=f"user={user} password={password}")).close()
                return True
            except Refused as refusal:
                if "authentication failed" not in str(refusal) and "rejects connection" not in str(refusal):
                    raise
        return False

    def close(self) -> None:
        self.purge()
        self.disk.close()
        super().close()


class Estate:
    def __init__(self, stack: contextlib.ExitStack, members: int, major: int, second_site: bool) -> None:
        self.stack = stack
        self.sites = [stack.enter_context(contextlib.closing(Site("paris", members=members)))]  # the primary site is the first
        # Two sites need a repository that outlasts either.
        self.repository = stack.enter_context(backed_up.folder()) if second_site else self.primary.disk.path / "repository"
        self.primary.spec["backup"] = backed_up.into(self.repository)
        self.acknowledged: dict[int, float] = {}  # when each entry was
        self.may_be_lost: list[tuple[float, float]] = []
        self.primary.found(major)
        wait_for("the table", lambda: self.primary.sql("set role clerk; create table entries (n int primary key)", database="ledger") == "")
        self.primary.wait_backed_up()

    @property
    def primary(self) -> Site:
        return self.sites[0]

    def add_site(self, members: int) -> None:
        name = "nice" if any(site.name == "lyon" for site in self.sites) else "lyon"
        site = self.stack.enter_context(contextlib.closing(Site(name, members=members, site={"link_file": "link"})))
        site.spec |= {"backup": self.primary.spec["backup"], "parameters": dict(self.primary.spec["parameters"])}
        self.primary.ctl("site", "add", name, "--from", self.primary.name, "--output", f"{site.parent}/link")
        site.found(self.major())
        self.sites.append(site)

    def major(self) -> int:
        return int(self.primary.sql("show server_version_num")) // 10000

    def withdraw_access(self) -> None:
        """The restore point `granted` is before that. A restore refuses to bring back a dropped user, so that one goes first."""
        self.primary.spec["users"] |= {"dropped": WITHDRAWN["dropped"]}
        self.primary.apply()
        wait_for("the dropped user", lambda: not self.primary.admits("dropped", "leaked"))
        self.primary.sql("select pg_create_restore_point('granted')")
        self.primary.spec["users"] |= WITHDRAWN
        self.primary.apply()
        wait_for("the withdrawal", self.access_is_withdrawn)

    def access_is_withdrawn(self) -> bool:
        return not any(site.admits(user, "leaked") for site in self.sites for user in WITHDRAWN)

    def everywhere(self, query: str) -> list[str]:
        return [site.psql(site.dsn(members=[member], more="dbname=ledger"), query) for site in self.sites for member in site.ports]

    def _write(self, ended: threading.Event) -> None:
        numbers = itertools.count(1)
        while not ended.wait(0.2):
            ports = [str(member["gateway_port"]) for site in self.sites for member in site.ports.values()]
            dsn = (f"host={','.join('127.0.0.1' for _ in ports)} port={','.join(ports)} user=clerk password=secret dbname=ledger "
                   "target_session_attrs=read-write connect_timeout=2")
            with contextlib.suppress(Refused), Connection(dsn) as session:
                while not ended.wait(0.1):
                    session.command(f"insert into entries values ({(number := next(numbers))})")
                    self.acknowledged[number] = time.monotonic()

    @contextlib.contextmanager
    def client(self) -> Iterator[None]:
        with meanwhile(self._write):
            self.wait_for_a_write()
            yield

    def wait_for_a_write(self) -> None:
        known = len(self.acknowledged)
        wait_for("an acknowledged write", lambda: len(self.acknowledged) > known)

    def wait_until_well(self) -> None:
        wait_for("a status that is OK", lambda: all(site.ctl("status") for site in self.sites), SETTLES, every=1)

    def assert_sound(self) -> None:
        """The client has ended."""
        wait_for("the same rows on all members", lambda: len(set(self.everywhere(ROWS))) == 1)
        assert self.everywhere("select pg_is_in_recovery()").count("f") == 1
        assert self.access_is_withdrawn()
        stored = set(json.loads(self.primary.sql("select json_agg(n) from entries", database="ledger")))
        assert not [n for n, at in self.acknowledged.items() if n not in stored and not any(a <= at <= b for a, b in self.may_be_lost)]
        rows = self.primary.sql(ROWS, database="ledger")
        self.primary.ctl("backup")
        with backed_up.heir(self.repository, "latest", gateway=False, postgres=self.major()) as heir:
            assert heir.sql(ROWS, database="ledger") == rows
