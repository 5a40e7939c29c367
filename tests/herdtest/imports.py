"""A plain PostgreSQL server to import from, a link to it that can be cut or held at a statement, and an application."""
import contextlib
import itertools
import json
import os
import pathlib
import re
import shutil
import socket
import subprocess
import tempfile
import threading

from . import paths, privileges
from .cluster import free_ports
from .libpq import Connection, Refused
from .waiting import CommandFailed, meanwhile, wait_for

PASSWORD = "s3cret 'of\\ the source"
APP_PASSWORD = "app-password"
SHOP = pathlib.Path(paths.ROOT, "tests/real/import/shop.sql")
SMALL = ("create table notes (id serial primary key, note text)", "insert into notes (note) select n from generate_series(1, 100) n",
         "create table log (line text)", "insert into log values ('a')")
# Without a superuser, as on a managed service.
ROLES = ("create role readers", "create role reader login password 'reader-password' in role readers connection limit 7",
         f"create role app login password '{APP_PASSWORD}'", "alter role app set work_mem = '7MB'",
         f"create role admin login createdb replication bypassrls password $${PASSWORD}$$ in role app, pg_signal_backend",
         f"alter role postgres password $${PASSWORD}$$")
WORK = ("update customers set visits = visits + 1, score = random() where id = {n} % 2000 + 1",
        "insert into orders (customer, day) values ({n} % 2000 + 1, date '2025-12-20' + {n} % 20)",
        "update orders set day = day + 15 where id = {n}", "insert into events values ({n} % 50, '[{n}]', point({n}, 0.1))",
        "update events set payload = '[{n}]' where n = {n} % 50", "delete from events where n = ({n} + 7) % 50",
        "update deferred set n = {n}", "update anonymous set n = {n}", "update derived set m = {n}", "update child set extra = {n}",
        "insert into sessions (customer) values (1)", "insert into secrets (tenant) values ('app')",
        "do $$ begin perform nextval('tickets'), lo_put(7001, {n}, 'x'); end $$")


def _run(*words, text=""):
    done = subprocess.run(words, input=text, capture_output=True, text=True, cwd="/", check=False)
    if done.returncode:
        raise CommandFailed(f"{words}: exit {done.returncode}\n{done.stdout}{done.stderr}")
    return done.stdout.strip()


def sorted_dump(dsn):
    """Without what pgherd adds to each database, and without the rows of `pgherd writes`, which has a check of its own."""
    dump = _run(os.path.join(paths.postgres_bin(), "pg_dump"), "--create", "--exclude-table-data=pgherd_writes*", dsn)
    return sorted(line for line in dump.splitlines() if not line.startswith(("--", "\\restrict", "\\unrestrict")) and line.strip()
                  and not (line.startswith(("GRANT", "ALTER DEFAULT PRIVILEGES")) and " TO pgherd_" in line))


class Source:
    """Its superuser needs no password on the Unix socket. `inside` wraps the command that starts it."""

    def __init__(self, binaries, inside=list, **parameters):
        privileges.require("root")  # the superuser is named after the user who runs initdb
        self.binaries, self.inside, self.port = binaries, inside, free_ports(1)[0]
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="pgherd-source-"))
        shutil.chown(self.folder, "postgres")
        self.password_file = self.folder / "password"
        self.password_file.write_text(PASSWORD + "\n")
        self._as_postgres("initdb", "--no-sync", "--locale=C.UTF-8", str(self.folder / "data"))
        (self.folder / "data/pg_hba.conf").write_text("local all postgres trust\nlocal all all md5\nhost all all all md5\n")
        settings = {"port": self.port, "unix_socket_directories": self.folder, "wal_level": "logical",
                    "password_encryption": "scram-sha-256", "max_prepared_transactions": 2, **parameters}
        with open(self.folder / "data/postgresql.conf", "a") as file:
            file.writelines(f"{name} = '{value}'\n" for name, value in settings.items())
        self.control("start")
        self.sql(*ROLES, database="postgres")

    def _as_postgres(self, program, *words):
        _run(*self.inside(["runuser", "-u", "postgres", "--", os.path.join(self.binaries, program), *words]))

    def control(self, *words):
        self._as_postgres("pg_ctl", "-D", str(self.folder / "data"), "-l", str(self.folder / "log"), *words)

    def dsn(self, database="shop"):
        return f"host={self.folder} port={self.port} user=postgres dbname={database}"

    def sql(self, *commands, database="shop"):
        return _run(paths.psql(), "-XAtq", "-v", "ON_ERROR_STOP=1", self.dsn(database),
                    text="".join(f"{command};\n" for command in commands))

    def create(self, *commands, database="shop"):
        """A new database whose owner runs the commands."""
        self.sql(f"alter database {database} allow_connections true" if database in self.databases() else "", database="postgres")
        self.sql(f"select pg_terminate_backend(pid) from pg_stat_activity where datname = '{database}'",
                 f"drop database if exists {database}", f"create database {database} owner app", database="postgres")
        self.sql("set role app", *commands, database=database)

    def create_shop(self):
        self.create()
        self.sql(SHOP.read_text())

    def databases(self):
        """Whether each accepts connections."""
        return json.loads(self.sql("select json_object_agg(datname, datallowconn) from pg_database", database="postgres"))

    def reopen(self):
        self.sql("alter database shop allow_connections true", database="postgres")

    def slots(self):
        return self.sql("select slot_name from pg_replication_slots", database="postgres").split()

    def close(self):
        self.control("stop", "-m", "immediate")
        shutil.rmtree(self.folder)


class Link:
    """Relays TCP connections to the source."""

    def __init__(self, source):
        self.source, self.sockets, self.is_cut = source, set(), False
        self.trap, self.passes, self.caught, self.released = None, 0, threading.Event(), threading.Event()
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port = self.listener.getsockname()[1]
        threading.Thread(target=self._accept, daemon=True).start()

    def _accept(self):
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self._serve, args=(self.listener.accept()[0],), daemon=True).start()

    def _serve(self, client):
        with client, contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", self.source.port)) as server:
            for end in (client, server):
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            self.sockets.add(client)
            if not self.is_cut:
                threading.Thread(target=self._relay, args=(server, client, False), daemon=True).start()
                self._relay(client, server, True)
        self.sockets.discard(client)

    def _relay(self, origin, to, statements):
        with contextlib.suppress(OSError):
            while data := origin.recv(1 << 16):
                if statements and self.trap and self.trap in data:
                    self.passes -= 1
                    if self.passes == -1:
                        self.caught.set()
                        self.released.wait()
                to.sendall(data)
        with contextlib.suppress(OSError):
            to.shutdown(socket.SHUT_RDWR)

    @contextlib.contextmanager
    def holding(self, words, passes=0):
        """The statement with these words that comes after `passes` others is delivered when the block ends, even if its sender is gone.
        Gives a function that waits for it."""
        self.caught, self.released = threading.Event(), threading.Event()
        self.passes, self.trap = passes, words.encode()
        try:
            yield lambda: wait_for(f"a statement with {words}", self.caught.is_set, 60, every=0.01)
        finally:
            self.trap = None
            self.released.set()

    @contextlib.contextmanager
    def cut(self):
        self.is_cut = True
        for client in list(self.sockets):
            with contextlib.suppress(OSError):
                client.shutdown(socket.SHUT_RDWR)
        try:
            yield
        finally:
            self.is_cut = False

    def close(self):
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()


def import_words(source, *more, user="admin", port=None, database="shop"):
    return ("import", f"host=127.0.0.1 port={port or source.port} user={user} dbname={database} sslmode=disable",
            "--password-file", str(source.password_file), *more)


def superuser_import(source, herd, *more):
    return herd.ctl(*import_words(source, *more, user="postgres"))


def refusal(herd, *words):
    done = herd.try_ctl(*words)
    assert done.returncode != 0, done.stdout
    return done.stdout + done.stderr


def staging(herd):
    return herd.sql("select datname from pg_database where datname like 'pgherd_import%'")


def table_files(herd, database=None):
    """A table that is copied again gets another file."""
    return json.loads(herd.sql("select json_object_agg(relname, relfilenode) from pg_class where relkind = 'r' and "
                               "relnamespace = 'public'::regnamespace", database=database or staging(herd)))


def app_dsn(*ports):
    return f"host={','.join(['127.0.0.1'] * len(ports))} port={','.join(map(str, ports))} user=app password={APP_PASSWORD} dbname=shop"


@contextlib.contextmanager
def application(source):
    """Changes every kind of table in the shop. Gives the errors of statements that did not end their session."""
    errors = []

    def work(ended):
        numbers = itertools.count(1)
        while not ended.wait(0.1):
            with contextlib.suppress(Refused), Connection(app_dsn(source.port)) as session:
                for statement in itertools.cycle(WORK):
                    if ended.wait(0.004):
                        return
                    try:
                        session.command(statement.format(n=next(numbers)))
                    except Refused as error:
                        session.value("select 1")
                        errors.append(str(error))
    with meanwhile(work):
        yield errors


@contextlib.contextmanager
def never_both_open(source, herd):
    """The cluster never closes again, so it is asked first."""
    overlaps = []

    def watch(ended):
        while not ended.wait(0.02):
            with contextlib.suppress(Refused), Connection(herd.dsn(more="dbname=shop target_session_attrs=read-write")) as own, \
                    Connection(source.dsn("postgres")) as other:
                own.value("select 'customers'::regclass")  # The spec's empty database is open until the import begins.
                overlaps.append(other.value("select datallowconn or exists (select from pg_stat_activity where datname = 'shop' and "
                                            "usename = 'app') from pg_database where datname = 'shop'"))
    with meanwhile(watch):
        yield
        wait_for("a look at the open cluster", lambda: overlaps)
    assert set(overlaps) == {"f"}, overlaps


def assert_same_contents(source, herd, but=()):
    """`but`: how lines of the dumps begin that may differ."""
    source.reopen()
    here, there = ([line for line in sorted_dump(dsn) if not line.startswith(but)]
                   for dsn in (herd.primary_dsn("dbname=shop"), source.dsn()))
    assert len(there) > 20
    assert here == there, f"only on the source: {sorted(set(there) - set(here))[:20]}\nonly here: {sorted(set(here) - set(there))[:20]}"


def differences(said):
    return set(re.findall(r"--accept '(.*)'\.", said))


def check(source, herd, *more, database="shop"):
    """The differences for which the check refuses an import by the superuser."""
    return differences(refusal(herd, *import_words(source, "--check", *more, user="postgres", database=database)))


def reset(source, herd):
    """Ends any import, and removes what it has brought."""
    herd.ctl("cancel")
    wait_for("no slots", lambda: not source.slots(), 20)
    for name in herd.sql("select datname from pg_database where oid >= 16384").splitlines():
        herd.sql(f'drop database "{name}" with (force)')
    herd.sql("drop role if exists admin, app, reader, readers")
