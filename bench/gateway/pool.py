"""A pool of sessions that runs the transaction of `pgbench -N` at a fixed rate, and reconnects after an error, which pgbench cannot do."""
import concurrent.futures
import contextlib
import dataclasses
import itertools
import random
import threading
import time
from collections.abc import Iterator

from herdtest import libpq

RATE = 100  # transactions a second, of all sessions together
SCALE = 10  # of pgbench's tables
RETRY_PAUSE = 0.05
PATIENCE = 120
STATEMENTS = ("prepare change (int) as update pgbench_accounts set abalance = abalance + 1 where aid = $1",
              "prepare look (int) as select pg_backend_pid(), abalance from pgbench_accounts where aid = $1",
              "prepare note (int) as insert into pgbench_history (tid, bid, aid, delta, mtime) values (1, 1, $1, 1, current_timestamp)")


@dataclasses.dataclass
class Session:
    dsn: str
    connection: libpq.Connection | None = None
    slowest: float = 0.0  # seconds for one transaction, with all its attempts
    errors: int = 0  # transactions that needed more than one attempt
    backends: set[str] = dataclasses.field(default_factory=set)

    def has_moved(self) -> bool:
        return len(self.backends) > 1 and not self.errors

    def attempt(self) -> None:
        if not self.connection:
            self.connection = libpq.Connection(self.dsn)
            for statement in STATEMENTS:
                self.connection.command(statement)
        account = random.randint(1, SCALE * 100_000)
        self.connection.command("begin")
        self.connection.command(f"execute change({account})")
        self.backends.add(self.connection.value(f"execute look({account})"))
        self.connection.command(f"execute note({account})")
        self.connection.command("commit")

    def transact(self) -> None:
        began = time.monotonic()
        for failures in itertools.count():
            try:
                self.attempt()
                break
            except libpq.Refused:
                self.close()
                if time.monotonic() - began > PATIENCE:
                    raise
                time.sleep(RETRY_PAUSE if failures else 0)
        self.errors += failures > 0
        self.slowest = max(self.slowest, time.monotonic() - began)

    def work(self, first: float, period: float, over: threading.Event) -> None:
        """The last transaction begins after `over`, so an idle session also finds out whether it has lost its connection."""
        for due in itertools.count(first, period):
            time.sleep(max(0, due - time.monotonic()))
            is_last = over.is_set()
            self.transact()
            if is_last:
                return

    def close(self) -> None:
        if self.connection:
            self.connection.close()
        self.connection = None


@contextlib.contextmanager
def working(dsn: str, count: int) -> Iterator[list[Session]]:
    """The sessions take turns. Their figures are complete once the context is left, and exclude the first login."""
    sessions, over = [Session(dsn) for _ in range(count)], threading.Event()
    with contextlib.ExitStack() as stack:
        for session in sessions:
            stack.callback(session.close)
            session.attempt()
        threads = stack.enter_context(concurrent.futures.ThreadPoolExecutor(count))
        stack.callback(over.set)
        now = time.monotonic()
        results = [threads.submit(session.work, now + turn / RATE, count / RATE, over) for turn, session in enumerate(sessions)]
        yield sessions
    for result in results:
        result.result()
