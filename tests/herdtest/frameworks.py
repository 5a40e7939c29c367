"""Runs the applications in tests/real/frameworks against any host and port, and checks what they leave in the database.

    with frameworks.running(folder, user="shop", password="…", database="shop", address=(host, port)) as applications:
        ...                         # a switchover
        applications.await_rounds()
        applications.finish()

The frameworks come from Debian 13, whatever the machine runs, and are unpacked into the cache: `herdtest.fetch frameworks`."""
import contextlib
import glob
import os
import pathlib
import subprocess

from . import cache, debian, drivers, paths, processes, pypi
from .net import Loopback
from .waiting import wait_for

SOURCES = pathlib.Path(paths.ROOT, "tests/real/frameworks")
RELEASE = "trixie"
PROGRAMS = {"ruby3.3": "/usr/bin/ruby3.3", "php8.4-cli": "/usr/bin/php8.4"}
LIBRARIES = ("python3-django", "python3-asgiref", "python3-sqlparse",
             "ruby-activerecord", "ruby-activemodel", "ruby-activesupport", "ruby-pg", "ruby-rubygems", "ruby-i18n", "ruby-tzinfo",
             "ruby-concurrent", "ruby-connection-pool",
             "php8.4-common", "php8.4-pgsql",
             "libspring-jdbc-java", "libhikaricp-java", "libpostgresql-jdbc-java",
             "golang-github-lib-pq-dev")
JARS = ("spring3-core", "spring3-beans", "spring3-transaction", "spring3-jdbc", "commons-logging", "HikariCP", "slf4j-api", "slf4j-nop",
        "postgresql")


def _debian():
    packages = PROGRAMS | dict.fromkeys(LIBRARIES, "/no-programs")
    return cache.folder("frameworks/debian", cache.digest(RELEASE, *packages), lambda into: debian.unpack_other(into, RELEASE, packages))


def _python(source):
    environment = pypi.environment("frameworks", "psycopg[binary]==3.3.11", "psycopg-pool==3.3.4", "procrastinate==3.12.0")
    return [f"{environment}/bin/python", "-B", str(SOURCES / source)]


def _django():
    return ["env", f"PYTHONPATH={_debian()}/usr/lib/python3/dist-packages", *_python("with_django.py")]


def _rails():
    root = _debian()

    def search_path(*patterns):
        return ":".join(path for pattern in patterns for path in glob.glob(f"{root}/usr/{pattern}"))
    libraries = search_path("lib/ruby/vendor_ruby", "lib/ruby/vendor_ruby/3.3.0", "lib/*/ruby/vendor_ruby/3.3.0", "lib/ruby/3.3.0",
                            "lib/*/ruby/3.3.0")
    gems = search_path("share/rubygems-integration/*", "lib/ruby/gems/3.3.0")
    return ["env", f"RUBYLIB={libraries}", f"GEM_PATH={gems}", root + PROGRAMS["ruby3.3"], str(SOURCES / "rails.rb")]


def _spring():
    jars = ":".join(f"{_debian()}/usr/share/java/{name}.jar" for name in JARS)
    return [drivers.program("java"), "-XX:TieredStopAtLevel=1", "-cp", jars, str(SOURCES / "Spring.java")]


def _pdo():
    root = _debian()
    [extensions] = glob.glob(f"{root}/usr/lib/php/2*")
    return [root + PROGRAMS["php8.4-cli"], "-n", "-d", f"extension_dir={extensions}", "-d", "extension=pdo", "-d", "extension=pdo_pgsql",
            "-d", "display_errors=stderr", str(SOURCES / "pdo.php")]


def _lib_pq():
    source, libraries = SOURCES / "libpq.go", f"{_debian()}/usr/share/gocode"

    def build(folder):
        subprocess.run([drivers.program("go"), "build", "-o", f"{folder}/client", source], check=True,
                       env={**os.environ, "GO111MODULE": "off", "GOPATH": libraries, "CGO_ENABLED": "0"})
    return [os.path.join(cache.folder("frameworks/libpq", cache.digest(libraries, source.read_text()), build), "client")]


# By the name of the application's schema.
COMMANDS = {"django": _django, "rails": _rails, "spring": _spring, "pdo": _pdo, "lib_pq": _lib_pq,
            "node_postgres": lambda: drivers.node_postgres(SOURCES / "node_pool.js"),
            "job_queue": lambda: _python("job_queue.py"), "listener": lambda: _python("listener.py")}


class Application:
    def __init__(self, name, command, environment, folder):
        self.name = name
        self._output, self._errors = pathlib.Path(folder, f"{name}.out"), pathlib.Path(folder, f"{name}.err")
        with self._output.open("w") as output, self._errors.open("w") as errors:
            self.process = subprocess.Popen(command, env={**environment, "SCHEMA": name}, stdin=subprocess.DEVNULL, stdout=output,
                                            stderr=errors)

    def rounds(self):
        return self._output.read_text().count("\n")

    def failure(self):
        """None while it runs."""
        if self.process.poll() is None:
            return None
        errors = self._errors.read_text()
        shortened = errors if len(errors) < 2000 else f"{errors[:1000]}\n…\n{errors[-1000:]}"
        return f"{self.name} exited with {self.process.returncode} after {self.rounds()} rounds:\n{shortened}"


class Applications:
    def __init__(self, environment, host):
        self._environment, self._host = environment, host
        self.each = []

    def start(self, name, folder):
        self.sql(f"DROP SCHEMA IF EXISTS {name} CASCADE; CREATE SCHEMA {name}")
        self.each.append(Application(name, self._host.command(COMMANDS[name]()), self._environment, folder))

    def sql(self, statement):
        """With the applications' own connection parameters."""
        psql = [f"{paths.postgres_bin()}/psql", "-XAtq", "-v", "ON_ERROR_STOP=1", "-c", statement]
        done = subprocess.run(self._host.command(psql), env=self._environment, capture_output=True, text=True, timeout=90, check=False)
        assert done.returncode == 0, done.stderr
        return done.stdout.strip()

    def await_rounds(self, count=12):
        """Until each has finished that many more rounds; fails if one has exited. With the default, each has used all of its sessions."""
        goals = {application: application.rounds() + count for application in self.each}

        def reached():
            if behind := [each.name for each, goal in goals.items() if each.rounds() < goal and not each.failure()]:
                raise ValueError(behind)
            return True
        wait_for(f"{count} more rounds of each application", reached, 120)
        failures = [failure for application in self.each if (failure := application.failure())]
        assert not failures, "\n\n".join(failures)

    def finish(self):
        """Stops them, and checks that each acknowledged round has left exactly one paid order. Returns the number of rounds of each."""
        self.await_rounds()
        self.stop()
        rounds = {application.name: application.rounds() for application in self.each}
        for name, count in rounds.items():
            # The round that was interrupted may or may not have left its order.
            orders = self.sql(f"SELECT round, paid FROM {name}.orders WHERE round <> {count} ORDER BY round").splitlines()
            expected = [f"{number}|t" for number in range(count)]
            assert orders == expected, f"{name}: {len(orders)} orders for {count} rounds; differing: {sorted({*orders} ^ {*expected})}"
        return rounds

    def stop(self):
        for application in self.each:
            processes.end(application.process)


@contextlib.contextmanager
def running(folder, *, user, password, database, address, sender_address=None, host=None, names=tuple(COMMANDS), tls=True):
    """The applications, once each has run its migration and its first rounds. Their output goes to files in `folder`.

    `user` must be allowed to create schemas, and the server must offer TLS, which lib/pq requires by default, unless `tls` is false.
    Jobs and notifications are sent through `sender_address`. `host` is where the applications run: anything with command(words), such as a
    network namespace."""
    sender_address = sender_address or address
    inherited = {name: value for name, value in os.environ.items() if not name.startswith("PG")}
    if not tls:
        inherited["PGSSLMODE"] = "disable"
    applications = Applications({**inherited, "PGUSER": user, "PGPASSWORD": password, "PGDATABASE": database,
                                 "PGHOST": address[0], "PGPORT": str(address[1]),
                                 "SENDER_HOST": sender_address[0], "SENDER_PORT": str(sender_address[1])}, host or Loopback())
    try:
        for name in names:
            applications.start(name, folder)
        applications.await_rounds()
        yield applications
    finally:
        applications.stop()
