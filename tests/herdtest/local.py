"""A cluster of `pgherd up` in a directory of its own, with its gateways, poolers and backups."""
import contextlib
import datetime
import json
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time
import urllib.request

from . import paths, processes
from .libpq import Connection, Refused
from .net import Loopback
from .waiting import CommandFailed, wait_for
from .writer import Writer


def pgherd(*words, check=True, text="", cwd=None, patience=180):
    """Runs the program with these words."""
    done = subprocess.run([paths.PGHERD, *words], capture_output=True, text=True, timeout=patience, input=text, cwd=cwd)
    if check and done.returncode != 0:
        raise CommandFailed(f"{words}: exit {done.returncode}\n{done.stdout}\n{done.stderr}")
    return done


class LocalHerd:
    patience = 180  # seconds that a command may take
    in_use = set()  # conftest.py adds their logs to the report of a failed test

    def __init__(self):
        self.parent = tempfile.mkdtemp(prefix="pgherd-")
        os.chmod(self.parent, 0o755)
        self.directory = os.path.join(self.parent, "herd")
        self.writers = []
        self.in_use.add(self)

    # --- its life ------------------------------------------------------------------------------------------------------
    def run(self, *words):
        return pgherd(*words, patience=self.patience).stdout

    def start(self, *document):
        """Gives what `up` has said, which stays in `said`."""
        chosen = ["--postgres-bin", paths.postgres_bin()] if "POSTGRES_BIN" in os.environ else []
        self.said = self.run("up", "--detach", "--dir", self.directory, *chosen, *document)
        with open(os.path.join(self.directory, "cluster.json")) as file:
            description = json.load(file)
        self.scope = description["scope"]
        self.ports = {member["name"]: member for member in description["members"]}
        for member in self.ports.values():
            if "gateway_port" in member:  # earlier releases have none
                member["standby_gateway_port"] = member["gateway_port"] + 1
        return self.said

    def hint(self, name):
        """What `up` has printed on the line of that name."""
        return next(line for line in self.said.splitlines() if line.startswith(f"{name}:")).removeprefix(f"{name}:").strip()

    def begin(self, **document):
        """One member called `shop`, without pooler and exporters, unless the document says otherwise."""
        self.write_document(**document)
        self.start(self.document)
        self.wait_healthy()
        return self

    def write_document(self, **document):
        self.document = os.path.join(self.parent, "cluster.yml")
        pathlib.Path(self.document).write_text(json.dumps({"name": "shop", "members": 1, "pooler": False, "monitoring": False, **document}))

    def stop(self):
        self.run("down", "--dir", self.directory)

    def purge(self):
        if sys.exception():  # the test is failing, and the logs are about to go
            print(self.story())
        subprocess.run([paths.PGHERD, "down", "--dir", self.directory, "--purge"], capture_output=True)

    def close(self):
        for writer in self.writers:
            writer.kill()
        self.purge()
        shutil.rmtree(self.parent, ignore_errors=True)
        self.in_use.discard(self)

    # --- commands ------------------------------------------------------------------------------------------------------
    def ctl(self, *words):
        return self.run("ctl", "--dir", self.directory, *words)

    def try_ctl(self, *words):
        return pgherd("ctl", "--dir", self.directory, *words, check=False)

    def begin_ctl(self, *words):
        return subprocess.Popen([paths.PGHERD, "ctl", "--dir", self.directory, *words], text=True, stdin=subprocess.DEVNULL,
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT)

    def configure(self, **settings):
        """Changes keys of the dynamic configuration; dots are written as two underscores."""
        self.ctl("edit-config", "--force", *(word for key, value in settings.items()
                                             for word in ("-s", f"{key.replace('__', '.')}={json.dumps(value)}")))

    # --- what it is like -----------------------------------------------------------------------------------------------
    def members(self):
        return {row["Member"]: row for row in json.loads(self.ctl("list", "--format", "json"))}

    def healthy(self):
        """The leader's name, once it is up and all others stream from it."""
        rows = self.members()
        leaders = self.leaders_in(rows)
        streaming = [name for name, row in rows.items() if name not in leaders and row["State"] == "streaming"]
        in_order = len(leaders) == 1 and len(streaming) == len(self.ports) - 1
        return leaders[0] if in_order and self.is_in_office(rows[leaders[0]]) else None

    def leaders_in(self, rows):
        """Returns the running leaders, or none while the members are on different timelines."""
        same_timeline = len({row["TL"] for row in rows.values()}) == 1
        return [name for name, row in rows.items() if same_timeline and row["Role"] == "Leader" and row["State"] == "running"]

    def is_in_office(self, leader):
        """Whether the leader is promoted and all standbys have caught up. The member list shows both too early."""
        status = self.seen_by(leader["Member"])
        if leader["Role"] == "Leader" and "replayed_location" in status.get("xlog", {}):
            return False
        return sum(receiver["state"] == "streaming" for receiver in status.get("replication", [])) >= len(self.ports) - 1

    def wait_healthy(self, deadline=60):
        return wait_for("a leader and streaming standbys", self.healthy, deadline)

    def leader(self):
        return next(name for name, row in self.members().items() if row["Role"] == "Leader") if len(self.ports) > 1 else "member-1"

    def get(self, path, member=None):
        with urllib.request.urlopen(f"http://127.0.0.1:{self.ports[member or self.leader()]['rest_port']}/{path}", timeout=5) as answer:
            return answer.read().decode()

    def seen_by(self, name):
        """What the member's agent says of itself."""
        return json.loads(self.get("patroni", name))

    def duty(self, name="backup", member=None):
        return json.loads(self.get("steward", member))[name]

    def wait_report(self, duty, words):
        try:
            wait_for(f'"{words}" from the steward', lambda: words in self.duty(duty)["text"], 90)
        except AssertionError:
            print(self.get("steward"))
            raise

    def story(self, lines=40):
        """The end of each log."""
        logs = (log for pattern in ("log/member-?.log", "log/member-?-steward.log", "member-?/postgresql-*.log")
                for log in sorted(pathlib.Path(self.directory).glob(pattern)))
        return "".join(f"--- {log}\n" + "".join(log.read_text(errors="replace").splitlines(True)[-lines:]) for log in logs)

    def files_with(self, text, except_in=()):
        """The names of the cluster's files that contain `text`. PostgreSQL's temporary files may vanish meanwhile."""
        names = []
        for path in pathlib.Path(self.directory).rglob("*"):
            with contextlib.suppress(FileNotFoundError):
                if set(except_in).isdisjoint(path.parts) and path.is_file() and text.encode() in path.read_bytes():
                    names.append(path.name)
        return names

    def data(self, *parts):
        return pathlib.Path(self.directory, self.leader(), "data", *parts)

    # --- clients -------------------------------------------------------------------------------------------------------
    def dsn(self, port="port", members=None, more=""):
        ports = [str(self.ports[name][port]) for name in members or self.ports]
        return (f"host={','.join(['127.0.0.1'] * len(ports))} port={','.join(ports)} user=postgres dbname=postgres"
                f" passfile={self.directory}/pgpass {more}")

    def primary_dsn(self, more=""):
        """Lists the primary first, because libpq gives up at a standby that has not yet replayed a new database, role or password."""
        writable = "target_session_attrs=read-write"
        port = int(self.psql(self.dsn(more=writable), "show port"))
        return self.dsn(members=sorted(self.ports, key=lambda name: self.ports[name]["port"] != port), more=f"{writable} {more}")

    def psql(self, dsn, sql):
        done = subprocess.run([paths.psql(), "-XAtq", "-v", "ON_ERROR_STOP=1", "-c", sql, dsn],
                              capture_output=True, text=True, timeout=60)
        if done.returncode != 0:
            raise ValueError(done.stderr)
        return done.stdout.strip()

    def sql(self, *commands, database="postgres"):
        """The answer to the last one."""
        dsn = self.dsn(more="target_session_attrs=read-write") if database == "postgres" else self.primary_dsn(f"dbname={database}")
        return [self.psql(dsn, command) for command in commands][-1]

    def now(self):
        return self.sql("select clock_timestamp()")

    def session(self):
        """A session with the leader. Each member is asked by itself, because libpq gives its search up at the first server that closes a
        new connection without a word. A standby does that when it is being stopped, for its rewind after a restore, say."""
        refusals = []
        for name in self.ports:
            try:
                return Connection(self.dsn(members=[name],
                                           more="target_session_attrs=read-write connect_timeout=5 options='-c client_min_messages=warning'"))
            except Refused as refusal:
                refusals.append(str(refusal))
        raise Refused("\n".join(refusals))

    def writes(self, dsn, interval="10ms", patience="30s"):
        # A client of a pooler waits for the next primary.
        self.writers.append(Writer(Loopback(), dsn, self.parent, len(self.writers), interval, patience=patience))
        return self.writers[-1].start()

    # --- backups -------------------------------------------------------------------------------------------------------
    def shown(self):
        """What the steward beside the leader says of backups."""
        return json.loads(self.ctl("backups", "--format", "json"))

    def window(self):
        """The first and the last moment that the steward calls restorable, in seconds."""
        window = self.duty()["window"]
        return tuple(datetime.datetime.fromisoformat(window[end]).timestamp() for end in ("begins", "ends"))

    def wait_backed_up(self, deadline=120):
        wait_for("backups that are well", lambda: (duty := self.duty())["state"] == "well" and "window" in duty and "work" not in duty,
                 deadline)
        return self

    def look(self):
        """The steward looks at the repositories at once when their configuration has changed."""
        self.looks = getattr(self, "looks", 0) + 1
        self.configure(pgherd__backup__keep=f"{14 + self.looks}d")

    def restore(self, moment):
        """Brings the cluster back. Gives the seconds to the first write, and to three members."""
        began = time.monotonic()
        self.ctl("restore", "--force", "--to", moment)
        with self.session() as session:
            session.value("create table if not exists after_restore (n int); insert into after_restore values (1) returning n")
        writable = time.monotonic() - began
        self.wait_healthy(120)
        return writable, time.monotonic() - began

    # --- processes and their faults ------------------------------------------------------------------------------------
    def postmaster(self, name):
        with open(os.path.join(self.directory, name, "data", "postmaster.pid")) as file:
            return int(file.readline())

    def agent_processes(self, name):
        """The member's guard with everything below it: the brain and PostgreSQL."""
        config = os.path.join(self.directory, name, "agent.yml")
        guards = [pid for pid in (int(entry) for entry in os.listdir("/proc") if entry.isdigit())
                  if processes.command_line(pid)[1:] == ["agent", config]]
        return guards + [pid for guard in guards for pid in processes.descendants(guard)]

    def brain(self, name):
        return next(pid for pid in self.agent_processes(name) if processes.command_line(pid)[1:2] == ["brain"])

    def stewards(self):
        words = {int(entry): processes.command_line(int(entry)) for entry in os.listdir("/proc") if entry.isdigit()}
        return [pid for pid, said in words.items() if said[1:2] == ["steward"] and "".join(said[2:3]).startswith(self.directory)]

    def gateways(self):
        """The process of each running gateway, by member."""
        files = {os.path.join(self.directory, name, "steward", "gateway.yml"): name for name in self.ports}
        words = {int(entry): processes.command_line(int(entry)) for entry in os.listdir("/proc") if entry.isdigit()}
        return {files[said[2]]: pid for pid, said in words.items() if said[1:2] == ["gateway"] and "".join(said[2:3]) in files}

    def freeze(self, pid):
        """Until it gets SIGCONT. All others can use the store."""
        processes.freeze(pid, os.path.join(self.directory, "store.db-lock"))

    @contextlib.contextmanager
    def without(self, name):
        """Meanwhile this member is lost: its processes are killed, and the supervisor cannot start them again."""
        family = self.agent_processes(name)
        supervisor = processes.parent(family[0])
        self.freeze(supervisor)
        try:
            kill(family)
            yield
        finally:
            processes.send(supervisor, signal.SIGCONT)

    def _pooler_duties(self):
        """When each of them last changed its state, which a new steward does in its first round."""
        def since(member):
            with urllib.request.urlopen(f"http://127.0.0.1:{member['rest_port']}/steward", timeout=30) as answer:
                return json.load(answer).get("pooler", {}).get("since")
        return [since(member) for member in self.ports.values()]

    @contextlib.contextmanager
    def without_lasting_stewards(self, seconds=1.0):
        """Meanwhile all stewards are killed again and again: `seconds` after each has begun to look after its pooler."""
        over = threading.Event()

        def kill_them():
            while not over.wait(seconds):
                kill(self.stewards())
                former = {None, *self._pooler_duties()}
                wait_for("new stewards", lambda former=former: former.isdisjoint(self._pooler_duties()), 60)
        killer = threading.Thread(target=kill_them)
        killer.start()
        try:
            yield
        finally:
            over.set()
            killer.join()


def kill(pids):
    for pid in pids:
        processes.send(pid, signal.SIGKILL)
