"""The same steps with Patroni (from PyPI) and with pgherd, side by side. What an operator and his scripts can observe must be the same.

Another PostgreSQL than the newest one that is installed: POSTGRES_BIN=/path/to/its/bin ./dev python -m pytest tests/real/test_like_patroni.py
"""
import json
import os
import shutil
import signal
import subprocess
from concurrent.futures import ThreadPoolExecutor

from herdtest import patroni
from herdtest.cluster import Cluster
from herdtest.waiting import wait_for

EVENTS = ("on_start", "on_stop", "on_restart", "on_role_change")
DCS = {"ttl": 20, "loop_wait": 1, "retry_timeout": 3, "slots": {"archive": 0},
       "postgresql": {"use_pg_rewind": True, "parameters": {"max_connections": 50, "work_mem": "5MB"}}}
PARAMETERS = ("cluster_name", "hot_standby", "max_connections", "max_locks_per_transaction", "max_prepared_transactions",
              "max_replication_slots", "max_wal_senders", "max_worker_processes", "wal_level", "wal_log_hints", "work_mem")
# What operators and monitoring ask for, with their mistakes. `a` leads, `b` streams from it.
REQUESTS = [
    *(("GET", path, None) for path in (
        "/patroni", "/cluster", "/history", "/config", "/metrics", "/failsafe", "/standby-leader", "/standby_leader", "/master", "/read-write",
        "/sync", "/synchronous", "/async", "/asynchronous", "/async?lag=10MB", "/quorum", "/read-only-sync", "/read-only-quorum",
        "/replica?lag=1GB", "/replica?lag=nonsense", "/replica?replication_state=streaming",
        "/replica?tag_colour=red", "/replica?tag_colour=blue", "/replica?tag_none=x", "/primary?tag_none=x", "/readiness?lag=1GB&mode=write")),
    ("HEAD", "/primary", None), ("OPTIONS", "/replica", None), ("POST", "/nothing", {"a": 1}), ("DELETE", "/nothing", None),
    ("PATCH", "/config", {}), ("PUT", "/config", {}), ("POST", "/reload", None),
    *(("POST", "/restart", body) for body in (
        {"role": "x"}, {"role": "standby_leader"}, {"nonsense": 1}, {"postgres_version": "x"}, {"postgres_version": "13.1"}, {"timeout": "x"},
        {"restart_pending": True}, {"schedule": "nonsense"}, {"schedule": "2020-01-01T00:00:00+00:00"}, {"schedule": "2090-01-01T00:00:00"},
        {"schedule": "2090-01-01T00:00:00+00:00"}, {"schedule": "2090-01-01T00:00:00+00:00"})),
    ("DELETE", "/restart", None), ("DELETE", "/restart", None),
    *(("POST", "/switchover", body) for body in (
        {}, {"candidate": "b"}, {"leader": "x"}, {"leader": "a", "candidate": "a"}, {"leader": "a", "candidate": "x"},
        {"leader": "a", "scheduled_at": "nonsense"}, {"leader": "a", "scheduled_at": "2020-01-01T00:00:00+00:00"},
        {"leader": "a", "scheduled_at": "2090-01-01T00:00:00"}, {"leader": "a", "candidate": "b", "scheduled_at": "2090-01-01T00:00:00+00:00"})),
    ("DELETE", "/switchover", None), ("DELETE", "/switchover", None),
    *(("POST", "/failover", body) for body in ({}, {"candidate": "x"}, {"candidate": "b", "scheduled_at": "2090-01-01T00:00:00+00:00"})),
]
CHECKS = ("/", "/primary", "/replica", "/leader", "/read-only", "/health", "/liveness", "/readiness")


class Lane:
    """A cluster of two members whose scripts write down how they are called."""

    def __init__(self, agent):
        self.seen, self.is_patroni = {}, agent is not None
        self.cluster = Cluster(dcs=DCS, names=("a", "b"), agent=agent, user="postgres", tags={name: {"colour": "red"} for name in ("a", "b")})
        self.a, self.b = self.cluster.members
        for member in self.cluster.members:
            self.add_scripts(member)

    def add_scripts(self, member):
        with open(member.config_file) as file:
            config = json.load(file)
        # The paths are relative: commands run where the agent was started. Folded texts of YAML have line ends. Nobody listens on 127.0.0.1.
        config["postgresql"]["callbacks"] = {event: "./callback.sh\n" for event in EVENTS}
        config["postgresql"]["listen"] = f"{member.host.address}:{member.port}"
        config["bootstrap"]["post_init"] = "./post_init.sh"
        # While these run, nothing goes on: a member that stops, and one that is about to be promoted.
        config["postgresql"] |= {moment: f"./health.sh {moment}" for moment in ("before_stop", "pre_promote")}
        with open(member.config_file, "w") as file:
            json.dump(config, file)
        url = f"http://{member.host.address}:{member.rest_port}"
        scripts = {"callback.sh": 'echo "$*" >> callbacks', "post_init.sh": 'psql -X -c "CREATE TABLE made_by_post_init ()" "$1"',
                   "health.sh": f"""[ -e observed ] || exit 0
for check in {" ".join(CHECKS)}; do
    code=$(curl -s -m 3 -o /dev/null -w '%{{http_code}}' {url}$check)
    echo "$1 $check $code" >> health
done"""}
        for name, line in scripts.items():
            path = os.path.join(member.directory, name)
            with open(path, "w") as file:
                file.write(f"#!/bin/sh\n{line}\n")
            os.chmod(path, 0o755)
            shutil.chown(path, "postgres")

    def calls(self, member):
        try:
            with open(os.path.join(member.directory, "callbacks")) as file:
                return [line.removesuffix(" test") for line in file.read().splitlines()]
        except FileNotFoundError:
            return []

    def expect(self, member, *calls):
        """The scripts of this member have been called so since the last time."""
        right = [list(calls)]
        if self.is_patroni:  # it says "demoted" only if one of its polls finds PostgreSQL between the last checkpoint and its exit
            right.append([call.replace("on_stop demoted", "on_stop primary") for call in calls])
        try:
            wait_for("the callbacks", lambda: self.calls(member) in right, 30)
        except AssertionError:
            raise AssertionError(f"{member.name} has called {self.calls(member)}, not {list(calls)}\n{self.cluster.story()}") from None
        os.unlink(os.path.join(member.directory, "callbacks"))

    def health(self, member):
        """How load balancers saw this member in the moments of its scripts."""
        with open(os.path.join(member.directory, "health")) as file:
            return file.read().splitlines()

    def list(self):
        done = subprocess.run(self.cluster.ctl("list", "-f", "json", program=patroni.patronictl()), capture_output=True, text=True, timeout=60)
        return [{key: row.get(key) for key in ("Cluster", "Member", "Role", "State", "TL", "Pending restart")} for row in json.loads(done.stdout)]

    def pending(self):
        members = json.loads(self.a.request("GET", "/cluster")[1])["members"]
        return [member["name"] for member in members if member.get("pending_restart")]

    def note(self, step):
        """What can be observed now."""
        names = ", ".join(f"'{name}'" for name in PARAMETERS)
        members = json.loads(self.a.request("GET", "/cluster")[1])["members"]
        self.seen[step] = {
            "list": self.list(),
            "cluster": [{key: member.get(key) for key in ("name", "role", "state", "timeline", "tags")} for member in members],
            "parameters": {m.name: m.sql(f"SELECT name, setting FROM pg_settings WHERE name IN ({names}) ORDER BY 1") for m in (self.a, self.b)},
            "slots": {m.name: m.sql("SELECT slot_name, slot_type, active FROM pg_replication_slots ORDER BY 1") for m in (self.a, self.b)},
        }

    def answers(self):
        """The status of the answer to each request."""
        seen = []
        for method, path, body in REQUESTS:
            plans = path == "/switchover" and (method == "DELETE" or "2090-01-01T00:00:00+00:00" in body.values())
            for member in (self.a,) if plans else (self.a, self.b):
                seen.append(f"{member.name}: {method} {path} {body} -> {member.request(method, path, body)[0]}")
            if plans:  # the next request depends on what the member has seen of this one
                wait_for("the plan", lambda there=method == "POST": ("scheduled_switchover" in self.a.request("GET", "/cluster")[1]) == there, 30)
        seen.append(f"reinitialize the leader -> {self.a.request('POST', '/reinitialize', {})[0]}")
        return seen

    def hand_over(self, leader, candidate):
        # Patroni answers 503 when it takes longer than ten seconds. Who leads then is looked at in any case.
        assert leader.request("POST", "/switchover", {"leader": leader.name, "candidate": candidate.name}, timeout=60)[0] in (200, 503)
        wait_for(f"{candidate.name} to lead", lambda: self.cluster.leader() is candidate, 60)
        self.cluster.wait_healthy()

    def end_agent(self, member):
        member.process.send_signal(signal.SIGTERM)
        member.process.wait(60)

    def run(self):
        a, b = self.a, self.b
        a.start()
        self.cluster.wait_leader(deadline=90)
        self.expect(a, "on_start primary")
        assert a.sql("SELECT count(*) FROM pg_tables WHERE tablename = 'made_by_post_init'") == "1"
        b.start()
        self.cluster.wait_healthy(90)
        self.expect(b, "on_start replica")
        self.restart_for_a_parameter()
        wait_for("the slots of the standby", lambda: b.sql("SELECT string_agg(slot_name, ',' ORDER BY slot_name) FROM pg_replication_slots") == "a,archive",
                 30)
        self.note("two members")
        self.seen["answers"] = self.answers()

        marks = [os.path.join(member.directory, "observed") for member in (a, b)]
        for mark in marks:
            open(mark, "w").close()
        self.hand_over(a, b)
        self.expect(a, "on_stop demoted", "on_role_change replica")
        self.expect(b, "on_role_change primary")
        self.seen["health"] = {member.name: self.health(member) for member in (a, b)}
        for mark in marks:
            os.unlink(mark)
        self.maintain()
        self.cluster.wait_healthy()
        self.expect(b, "on_start replica")
        self.end_agent(b)
        self.expect(b, "on_stop replica")
        self.end_agent(a)
        self.expect(a, "on_stop primary")
        return self.seen

    def restart_for_a_parameter(self):
        a, b = self.a, self.b
        a.request("PATCH", "/config", {"postgresql": {"parameters": {"max_connections": 101}}})
        wait_for("a pending restart", lambda: self.pending() == ["a", "b"], 30)
        for member in (b, a):  # a standby must not have lower limits than the primary
            assert member.request("POST", "/restart", {})[0] == 200
            self.cluster.wait_healthy()
            self.expect(member, "on_restart primary" if member is a else "on_restart replica")
        a.request("PATCH", "/config", {"postgresql": {"parameters": {"work_mem": "6MB"}}})
        wait_for("a reload", lambda: [m.sql("SHOW work_mem") for m in (a, b)] == ["6MB", "6MB"], 30)
        wait_for("no pending restart", lambda: self.pending() == [], 30)

    def maintain(self):
        """PostgreSQL runs on while the agents are exchanged in a pause."""
        self.a.request("PATCH", "/config", {"pause": True})
        wait_for("the pause", lambda: all(member.status().get("pause") for member in (self.a, self.b)), 30)
        before = [member.postmaster for member in (self.a, self.b)]
        for member in (self.a, self.b):
            self.end_agent(member)
            assert member.sql("SELECT 1") == "1"
            member.start()
            self.cluster.wait_healthy()
            self.expect(member, "on_start replica" if member is self.a else "on_start primary")
        assert [member.postmaster for member in (self.a, self.b)] == before
        self.work_in_a_pause()
        self.a.request("PATCH", "/config", {"pause": None})
        wait_for("the end of the pause", lambda: not any(member.status().get("pause") for member in (self.a, self.b)), 30)


    def work_in_a_pause(self):
        """What an operator asks for is done to its end, and nothing else."""
        a, b = self.a, self.b
        self.hand_over(b, a)
        self.expect(b, "on_stop demoted", "on_role_change replica")
        self.expect(a, "on_role_change primary")
        before = b.postmaster
        assert b.request("POST", "/reinitialize", {})[0] == 200
        wait_for("a new copy", lambda: b.postmaster != before, 60)
        self.cluster.wait_healthy()
        self.expect(b, "on_stop replica", "on_start replica")
        os.kill(b.postmaster, signal.SIGINT)
        wait_for("the stopped standby", lambda: [row["State"] for row in self.list()] == ["running", "stopped"], 30)
        assert not os.path.exists(os.path.join(b.directory, "callbacks"))


def test_what_can_be_observed_is_the_same():
    lanes = [Lane(patroni.agent()), Lane(None)]
    try:
        with ThreadPoolExecutor(2) as together:
            theirs, ours = [run.result() for run in [together.submit(lane.run) for lane in lanes]]
        # The one intended difference: Patroni sends clients to whoever holds the lock, also while it stops and before its promotion.
        for name, moment, checks in (("a", "before_stop", ("/", "/primary", "/read-only")), ("b", "pre_promote", ("/", "/primary"))):
            lines = theirs["health"][name]
            for check in checks:
                lines[lines.index(f"{moment} {check} 200")] = f"{moment} {check} 503"
        assert ours == theirs
    finally:
        for lane in lanes:
            lane.cluster.close()
