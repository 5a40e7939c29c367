"""Operations on an Estate, and two of them at once.

Each operation sets `begun` at the moment from which the next one may join in. If it returns, it has reported success, and gives a
condition that shows its effect."""
import contextlib
import random
import re
import signal
import threading
import time
from collections.abc import Callable
from typing import NamedTuple

from . import imports, paths, processes, programs
from .estate import Estate
from .waiting import NOT_YET, CommandFailed, wait_for

Effect = Callable[[], object] | None
NEW_MAJOR = 17
NEED_TWO_SITES = {"site_switchover", "site_failover", "site_remove"}
NEED_A_STANDBY = {"switchover", "crash", "rolling_restart", "reinit", "remove_member"}


class Pair(NamedTuple):
    first: str
    second: str
    delay: float | None  # after the first has begun; None: after its end

    def __str__(self) -> str:
        return f"{self.first}-{'then' if self.delay is None else self.delay}-{self.second}"


class Operations:
    def __init__(self, stack: contextlib.ExitStack, pair: Pair) -> None:
        self.names = {pair.first, pair.second}
        if "upgrade" in self.names:
            stack.enter_context(programs.using(postgres=programs.UPGRADABLE, pgbackrest="newest"))
            stack.enter_context(programs.beside(NEW_MAJOR))
        self.dice = random.Random(str(pair))
        self.machines = threading.Lock()  # `up` and `down` do not overlap
        linked = bool(NEED_TWO_SITES & self.names) and pair.first != "site_add"
        self.estate = Estate(stack, members=3 if "remove_member" in self.names else 2, major=int(programs.in_use("postgres")[:2]),
                             second_site=linked or "site_add" in self.names)
        if linked:
            self.site_add(threading.Event())
        if "import_database" in self.names:
            self.source = stack.enter_context(contextlib.closing(imports.Source(paths.postgres_bin() if "upgrade" not in self.names
                                                                                else programs.postgres_bin(programs.UPGRADABLE))))
            self.source.create("create table notes (n serial primary key)", "insert into notes select from generate_series(1, 20000)")
        self.estate.withdraw_access()
        self.estate.wait_until_well()
        self.is_undone = False  # a restore or a failover has said that it loses whatever the other operation did

    def _ctl(self, begun: threading.Event, *words: str) -> None:
        begun.set()
        self.estate.primary.ctl(*words)

    def _apply(self, begun: threading.Event, section: str, **entries: object) -> None:
        begun.set()
        for site in list(self.estate.sites):
            site.spec[section] = site.spec[section] | entries
            site.apply()

    def switchover(self, begun: threading.Event) -> None:
        self._ctl(begun, "switchover", "--force")

    def crash(self, begun: threading.Event) -> None:
        site = self.estate.primary
        processes.send(site.postmaster(site.leader()), signal.SIGKILL)
        begun.set()

    def rolling_restart(self, begun: threading.Event) -> Effect:
        site = self.estate.primary
        self._apply(threading.Event(), "parameters", max_files_per_process=900)
        with contextlib.suppress(AssertionError):  # the other operation may have restarted a member
            wait_for("the pending restarts", lambda: all(site.seen_by(name).get("pending_restart") for name in site.ports), 10)
        begun.set()
        site.ctl("restart", "--rolling", "--force")
        return lambda: site not in self.estate.sites or site.read("show max_files_per_process") == {"900"}

    def add_user(self, begun: threading.Event) -> Effect:
        self._apply(begun, "users", auditor={"password_file": "secret", "reads": ["ledger"]})
        return lambda: self.estate.primary.admits("auditor", "secret")

    def drop_user(self, begun: threading.Event) -> Effect:
        self._apply(begun, "users", guest={"absent": True})
        return lambda: not any(site.admits("guest", "secret") for site in self.estate.sites)

    def backup(self, begun: threading.Event) -> None:
        self._ctl(begun, "backup", "--type", "full")

    def verify(self, begun: threading.Event) -> None:
        self._ctl(begun, "verify")

    def restore(self, begun: threading.Event) -> Effect:
        undone = max(self.estate.acknowledged)
        try:
            self._ctl(begun, "restore", "--force", "--to", "granted")
        except CommandFailed as error:
            if not re.search("nothing was restored|is in progress", str(error)):
                self.estate.may_be_lost.append((0, time.monotonic()))
            raise
        self.estate.may_be_lost.append((0, time.monotonic()))
        return lambda: self.is_undone or set(self.estate.everywhere(f"select count(*) from entries where n <= {undone}")) == {"0"}

    def upgrade(self, begun: threading.Event) -> Effect:
        self._ctl(begun, "upgrade", "--force", "--to", str(NEW_MAJOR))
        return lambda: self.is_undone or {text[:2] for text in self.estate.everywhere("show server_version")} == {str(NEW_MAJOR)}

    def reinit(self, begun: threading.Event) -> None:
        site = self.estate.primary
        self._ctl(begun, "reinit", min(set(site.ports) - {site.leader()}), "--force", "--wait")

    def add_member(self, begun: threading.Event, change: int = 1) -> Effect:
        with self.machines:
            site = self.estate.primary
            site.stop()
            site.spec["members"] += change
            begun.set()
            try:
                site.up()
            except CommandFailed:
                site.spec["members"] -= change
                site.up()
                raise
        return lambda: len(site.members()) == site.spec["members"] if site in self.estate.sites else True

    def remove_member(self, begun: threading.Event) -> Effect:
        return self.add_member(begun, -1)

    def pause(self, begun: threading.Event) -> None:
        site = self.estate.primary
        try:
            site.ctl("pause", "--wait")
            begun.set()
            time.sleep(6)
        finally:
            wait_for("the end of the pause", lambda: "pause: true" not in site.ctl("show-config") or site.ctl("resume", "--wait"), 120)

    def import_database(self, begun: threading.Event) -> Effect:
        try:
            self._ctl(begun, *imports.import_words(self.source, user="postgres"))
            self.source.sql("insert into notes default values")
            self._ctl(begun, "import", "--cutover", "--force")
        except CommandFailed:
            self.estate.wait_for_a_write()
            self.estate.primary.try_ctl("cancel")
            raise
        loses = bool({"restore", "site_failover"} & self.names)
        return lambda: loses or self.estate.primary.sql("select count(*) from notes", database="shop") == "20001"

    def site_add(self, begun: threading.Event) -> None:
        with self.machines:
            begun.set()
            self.estate.add_site(members=2 if NEED_A_STANDBY & self.names else 1)

    def site_switchover(self, begun: threading.Event) -> None:
        self._ctl(begun, "site", "switchover", "--force")
        self.estate.sites.reverse()

    def site_failover(self, begun: threading.Event) -> None:
        """No more may be lost than the command says."""
        with self.machines:
            old, new = self.estate.sites
            old.disk.cut_power(self.dice.random() < 0.5)
            try:
                asked = time.monotonic()
                span = re.search(r"Commits of the last (\d+) s", new.ctl("site", "failover", "--accept-loss"))
                self.estate.may_be_lost.append((asked - int(span[1]) if span else 0, asked))
                self.is_undone = not span
                self.estate.sites.reverse()
                begun.set()
            finally:
                old.up()

    def site_remove(self, begun: threading.Event) -> None:
        self._ctl(begun, "site", "remove", "--force")
        with self.machines:
            self.estate.sites.pop().stop()

    def down_and_up(self, begun: threading.Event) -> None:
        with self.machines:
            for site in self.estate.sites:
                site.stop()
            begun.set()
            for site in reversed(self.estate.sites):
                site.up()

    def power_cut(self, begun: threading.Event) -> None:
        with self.machines:
            site = self.estate.primary
            site.disk.cut_power(self.dice.random() < 0.5)
            begun.set()
            site.up()


NAMES = [name for name in vars(Operations) if not name.startswith("_")]


def draw(seed: int) -> list[Pair]:
    """Each operation comes first once, and second once."""
    dice = random.Random(seed)
    while True:
        hand = list(zip(NAMES, dice.sample(NAMES, len(NAMES)), strict=True))
        if not any(a == b or (a == "site_remove" and b in NEED_TWO_SITES) for a, b in hand):
            break
    return [Pair(a, b, round(dice.uniform(0.1, 2.5), 1) if dice.random() < 0.7 and (a != "site_add" or b not in NEED_TWO_SITES) else None)
            for a, b in hand]


def play(pair: Pair) -> dict[str, str]:
    """Checks what must hold after any pair. Gives the errors of the operations that were refused or have failed."""
    effects: dict[str, Effect] = {}
    errors: dict[str, str] = {}
    with contextlib.ExitStack() as stack:
        operations = Operations(stack, pair)
        estate = operations.estate

        def run(name: str, begun: threading.Event) -> None:
            try:
                effects[name] = getattr(operations, name)(begun)
            except NOT_YET as error:
                errors[name] = f"{type(error).__name__}: {error}"
                print(f"{name}: {errors[name]}")
            finally:
                begun.set()

        with estate.client():
            begun = threading.Event()
            first = threading.Thread(target=run, args=(pair.first, begun))
            first.start()
            begun.wait()
            first.join(pair.delay)
            run(pair.second, threading.Event())
            first.join()
            assert not any(error.startswith("TimeoutExpired") for error in errors.values()), "a command hangs"
            assert pair.delay is not None or pair.first not in errors, "an operation has failed by itself"
            estate.wait_for_a_write()
            estate.wait_until_well()
            estate.sites.sort(key=lambda site: "f" not in site.read("select pg_is_in_recovery()"))
        for name, effect in effects.items():
            if effect:
                wait_for(f"the effect of {name}", effect)
        estate.assert_sound()
    return errors
