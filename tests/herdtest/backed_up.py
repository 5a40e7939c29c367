"""A small cluster with a repository outside of its directory, and new clusters that are made from such a repository."""
import contextlib
import datetime
import json
import os
import pathlib
import subprocess
import tempfile
import urllib.request

from . import paths, privileges
from .local import pgherd
from .moments import RestoredHerd
from .waiting import wait_for


class BackedUpHerd(RestoredHerd):
    """One member called `shop`, without pooler and exporters, unless the document says otherwise."""

    def begin(self, **document):
        self.write_document(**document)
        self.start(self.document)
        self.wait_healthy()
        return self

    def write_document(self, **document):
        self.document = os.path.join(self.parent, "cluster.yml")
        pathlib.Path(self.document).write_text(json.dumps({"name": "shop", "members": 1, "pooler": False, "monitoring": False, **document}))

    def sql(self, *commands, database="postgres"):
        """The answer to the last one."""
        return [self.psql(self.dsn(more=f"target_session_attrs=read-write dbname={database}"), command) for command in commands][-1]

    def now(self):
        return self.sql("select clock_timestamp()")

    def try_ctl(self, *words):
        return pgherd("ctl", "--dir", self.directory, *words, check=False)

    def begin_ctl(self, *words):
        return subprocess.Popen([paths.PGHERD, "ctl", "--dir", self.directory, *words], text=True, stdin=subprocess.DEVNULL,
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT)

    def leader(self):
        return next(name for name, row in self.members().items() if row["Role"] == "Leader") if len(self.ports) > 1 else "member-1"

    def get(self, path):
        with urllib.request.urlopen(f"http://127.0.0.1:{self.ports[self.leader()]['rest_port']}/{path}", timeout=5) as answer:
            return answer.read().decode()

    def duty(self, name="backup"):
        return json.loads(self.get("steward"))[name]

    def wait_report(self, duty, words):
        try:
            wait_for(f'"{words}" from the steward', lambda: words in self.duty(duty)["text"], 90)
        except AssertionError:
            print(self.get("steward"))
            raise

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

    def data(self, *parts):
        return pathlib.Path(self.directory, self.leader(), "data", *parts)

    def stop(self):
        self.run("down", "--dir", self.directory)


@contextlib.contextmanager
def cluster(**document):
    with contextlib.closing(BackedUpHerd()) as herd:
        yield herd.begin(**document)


@contextlib.contextmanager
def folder():
    """For repositories and tablespaces, which outlive a cluster."""
    with tempfile.TemporaryDirectory(prefix="pgherd-") as path:
        os.chmod(path, 0o755)
        privileges.give_to_server_user(path)
        yield pathlib.Path(path)


def into(path, **more):
    """The section `backup` for one directory."""
    return {"repositories": {"far": {"path": str(path)}}, **more}


def heir(repository, to, **document):
    """A new cluster from nothing but the repository, which is a directory or a section."""
    place = repository if isinstance(repository, dict) else {"path": str(repository)}
    return cluster(name="heir", backup={"origin": {"to": to, "cluster": "shop", "repository": place}}, **document)
