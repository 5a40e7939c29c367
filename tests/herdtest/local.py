"""A cluster of `pgherd up` in a directory of its own, with its gateways and poolers."""
import contextlib
import json
import os
import shutil
import signal
import subprocess
import tempfile
import threading
import urllib.request

from . import paths, processes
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

    def __init__(self):
        self.parent = tempfile.mkdtemp(prefix="pgherd-")
        os.chmod(self.parent, 0o755)
        self.directory = os.path.join(self.parent, "herd")
        self.writers = []

    def run(self, *words):
        return pgherd(*words, patience=self.patience).stdout

    def start(self, *document):
        """Gives what `up` has said."""
        chosen = ["--postgres-bin", paths.postgres_bin()] if "POSTGRES_BIN" in os.environ else []
        said = self.run("up", "--detach", "--dir", self.directory, *chosen, *document)
        with open(os.path.join(self.directory, "cluster.json")) as file:
            description = json.load(file)
        self.scope = description["scope"]
        self.ports = {member["name"]: member for member in description["members"]}
        for member in self.ports.values():
            if "gateway_port" in member:  # earlier releases have none
                member["standby_gateway_port"] = member["gateway_port"] + 1
        return said

    def ctl(self, *words):
        return self.run("ctl", "--dir", self.directory, *words)

    def members(self):
        return {row["Member"]: row for row in json.loads(self.ctl("list", "--format", "json"))}

    def healthy(self):
        """The leader's name, when it runs and all others stream."""
        rows = self.members()
        leaders = [name for name, row in rows.items() if row["Role"] == "Leader" and row["State"] == "running"]
        streaming = [name for name, row in rows.items() if row["Role"] != "Leader" and row["State"] == "streaming"]
        return leaders[0] if len(leaders) == 1 and len(streaming) == len(self.ports) - 1 else None

    def wait_healthy(self, deadline=60):
        return wait_for("a leader and streaming standbys", self.healthy, deadline)

    def postmaster(self, name):
        with open(os.path.join(self.directory, name, "data", "postmaster.pid")) as file:
            return int(file.readline())

    def agent_processes(self, name):
        """The member's guard with everything below it: the brain and PostgreSQL."""
        config = os.path.join(self.directory, name, "agent.yml")
        guards = [pid for pid in (int(entry) for entry in os.listdir("/proc") if entry.isdigit())
                  if processes.command_line(pid)[1:] == ["agent", config]]
        return guards + [pid for guard in guards for pid in processes.descendants(guard)]

    def freeze(self, pid):
        """Until it gets SIGCONT. All others can use the store."""
        processes.freeze(pid, os.path.join(self.directory, "store.db-lock"))

    def brain(self, name):
        return next(pid for pid in self.agent_processes(name) if processes.command_line(pid)[1:2] == ["brain"])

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

    def seen_by(self, name):
        """What the member's agent says of itself."""
        with urllib.request.urlopen(f"http://127.0.0.1:{self.ports[name]['rest_port']}/patroni", timeout=5) as answer:
            return json.load(answer)

    def configure(self, **settings):
        """Changes keys of the dynamic configuration; dots are written as two underscores."""
        self.ctl("edit-config", "--force", *(word for key, value in settings.items()
                                             for word in ("-s", f"{key.replace('__', '.')}={json.dumps(value)}")))

    def stewards(self):
        words = {int(entry): processes.command_line(int(entry)) for entry in os.listdir("/proc") if entry.isdigit()}
        return [pid for pid, said in words.items() if said[1:2] == ["steward"] and "".join(said[2:3]).startswith(self.directory)]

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

    def gateways(self):
        """The process of each running gateway, by member."""
        files = {os.path.join(self.directory, name, "steward", "gateway.yml"): name for name in self.ports}
        words = {int(entry): processes.command_line(int(entry)) for entry in os.listdir("/proc") if entry.isdigit()}
        return {files[said[2]]: pid for pid, said in words.items() if said[1:2] == ["gateway"] and "".join(said[2:3]) in files}

    def dsn(self, port="port", members=None, more=""):
        ports = [str(self.ports[name][port]) for name in members or self.ports]
        return (f"host={','.join(['127.0.0.1'] * len(ports))} port={','.join(ports)} user=postgres dbname=postgres"
                f" passfile={self.directory}/pgpass {more}")

    def writes(self, dsn, interval="10ms", patience="30s"):
        # A client of a pooler waits for the next primary.
        self.writers.append(Writer(Loopback(), dsn, self.parent, len(self.writers), interval, patience=patience))
        return self.writers[-1].start()

    def psql(self, dsn, sql):
        done = subprocess.run([os.path.join(paths.postgres_bin(), "psql"), "-XAtq", "-v", "ON_ERROR_STOP=1", "-c", sql, dsn],
                              capture_output=True, text=True, timeout=60)
        if done.returncode != 0:
            raise ValueError(done.stderr)
        return done.stdout.strip()

    def purge(self):
        subprocess.run([paths.PGHERD, "down", "--dir", self.directory, "--purge"], capture_output=True)

    def close(self):
        for writer in self.writers:
            writer.kill()
        self.purge()
        shutil.rmtree(self.parent, ignore_errors=True)


def kill(pids):
    for pid in pids:
        processes.send(pid, signal.SIGKILL)
