"""Each process is killed at each step of a major upgrade.

The cluster must end up whole on one of the two versions without help, the former version must never be a primary after the new one,
no acknowledged write may be lost, and `ctl status` must say where the upgrade stands. A cluster that has gone back serves the next
case, which also shows that an upgrade can be tried again."""
import contextlib
import json
import os
import pathlib
import signal
import subprocess

import pytest

from herdtest import paths, processes, programs, upgrades
from herdtest.cluster import Cluster
from herdtest.gates import Gate, gated_programs, halted
from herdtest.local import LocalHerd
from herdtest.waiting import wait_for

FORMER, NEW = (int(programs.version("postgres", end)) for end in programs.ENDS)
BACK, ON, EITHER = {FORMER}, {NEW}, {FORMER, NEW}
TIMING = {"ttl": 20, "loop_wait": 2, "retry_timeout": 5}  # a brain that is killed is back before its lease ends
SCHEMA = "CREATE TABLE orders AS SELECT id, md5(id::text) AS note FROM generate_series(1, 5000) id; ALTER TABLE orders ADD PRIMARY KEY (id)"
CONTENT = "SET enable_seqscan = off; SELECT md5(string_agg(note, '' ORDER BY id)) FROM orders"
SYNCHRONOUS = "SELECT split_part(application_name, '@', 1) FROM pg_stat_replication WHERE sync_state IN ('sync', 'quorum')"

# The number of the step, the gate that holds it, and whose gate that is. A checkpointer that is halted holds the second step.
MOMENTS = {
    "rehearse": (1, "rehearsing", "all"),
    "stop": (2, "rehearsing", "leader"),
    "dump": (3, "dumping", "leader"),
    "link": (3, "linked", "leader"),
    "copy": (4, "fetched", "standbys"),
    "switch": (5, "starting", "leader"),
    "open": (6, "starting", "standbys"),
}


class Machines:
    """Three machines and etcd, with agents that run as root."""

    def __init__(self):
        self.cluster = Cluster(dcs={**TIMING, "synchronous_mode": True})
        self.close, self.ctl, self.story = self.cluster.close, self.cluster.ctl, self.cluster.story
        self.directory = self.cluster.directory
        self.data = {member.name: member.data_dir for member in self.cluster.members}
        self.conninfos = [f"host={member.directory} user=postgres" for member in self.cluster.members]

    def start(self):
        self.cluster.start(180)

    def wait_whole(self):
        leader = self.cluster.wait_healthy(180)
        wait_for("a synchronous standby", lambda: leader.sql(SYNCHRONOUS))
        return leader.name

    def sql(self, name, text):
        return self.cluster[name].sql(text, timeout=60)

    def writes(self):
        return self.cluster.writes(interval="50ms", duration="1h")

    def brain(self, name):
        return self.cluster[name].brain


class Up:
    """`pgherd up`, with a client of the poolers."""

    def __init__(self):
        self.herd = LocalHerd()
        self.close, self.brain, self.directory = self.herd.close, self.herd.brain, self.herd.parent

    def start(self):
        self.document = pathlib.Path(self.directory, "cluster.yml")
        self.document.write_text(json.dumps({"postgres": FORMER}))
        self.herd.start(str(self.document))
        self.herd.configure(**TIMING)
        self.data = {name: os.path.join(self.herd.directory, name, "data") for name in self.herd.ports}
        self.conninfos = [self.herd.dsn(members=[name]) for name in self.data]

    def ctl(self, *words):
        return [paths.PGHERD, "ctl", "--dir", self.herd.directory, *words]

    def story(self):
        logs = sorted(pathlib.Path(self.herd.directory, "log").glob("*.log"))
        return "\n".join(line for log in logs for line in [f"--- {log.name}", *log.read_text().splitlines()[-40:]])

    def wait_whole(self):
        leader = self.herd.wait_healthy(180)
        wait_for("a synchronous standby", lambda: self.sql(leader, SYNCHRONOUS))
        return leader

    def sql(self, name, text):
        return self.herd.psql(self.herd.dsn(members=[name]), text)

    def writes(self):
        return self.herd.writes(self.herd.dsn("pooler_port"), interval="50ms")


class Stage:
    """Keeps a cluster for as long as it is whole on the former version."""

    def __init__(self):
        self.site = None

    def take(self, kind):
        if not isinstance(self.site, kind):
            self.clear()
            self.site = site = kind()
            site.programs = gated_programs(programs.postgres_bin(NEW), os.path.join(site.directory, "bin"))
            site.start()
            site.sql(site.wait_whole(), SCHEMA)
        return self.site

    def clear(self):
        if self.site:
            self.site.close()
        self.site = None


@pytest.fixture(scope="module")
def stage():
    stage = Stage()
    with programs.using(postgres=programs.UPGRADABLE):
        yield stage
        stage.clear()


def status(site):
    return subprocess.run(site.ctl("status"), capture_output=True, text=True, timeout=60, check=False)


def wait_for_status(site, *texts, well=False):
    def told():
        done = status(site)
        said = " ".join((done.stdout + done.stderr).split())
        if not any(text in said for text in texts) or (well and done.returncode != 0):
            raise ValueError(said)
        return said
    return wait_for(f"ctl status to say one of {texts}", told, 180, every=0.5)


def wait_for_the_end(site, **how):
    """Gives the version that `ctl status` names."""
    complete = f"to {NEW} is complete"
    return NEW if complete in wait_for_status(site, complete, f"the cluster stays on {FORMER}", **how) else FORMER


def postmaster(data):
    return processes.Pid(pathlib.Path(data, "postmaster.pid").read_text().split()[0])


class Held:
    """An upgrade that is held at one of MOMENTS."""

    def __init__(self, site, moment):
        self.site, self.holds = site, contextlib.ExitStack()
        self.step, self.gate, whose = MOMENTS[moment]
        self.leader = site.wait_whole()
        standbys = [name for name in site.data if name != self.leader]
        # The synchronous one, whose loss matters more.
        self.standby = site.sql(self.leader, f"{SYNCHRONOUS} LIMIT 1")
        self.gated = {"all": list(site.data), "leader": [self.leader], "standbys": standbys}[whose]

    def reach(self, attempt):
        self.attempt = attempt
        for gate in self.gates.values():
            wait_for(f"a program at {gate.path}", lambda gate=gate: gate.waiter() or attempt.process.poll() is not None, upgrades.PATIENCE)
            assert gate.waiter(), attempt.finish()
        if self.step == 2:
            checkpointer = self.site.sql(self.leader, "SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'")
            self.holds.enter_context(halted(int(checkpointer)))
            self.gates[self.leader].open()
        wait_for_status(self.site, f"is at step {self.step} of 6")

    def release(self):
        self.holds.close()

    def __enter__(self):
        self.gates = {name: self.holds.enter_context(Gate(self.site.data[name], self.gate)) for name in self.gated}
        return self

    def __exit__(self, *_):
        self.release()


def kill(pids):
    processes.kill_all(pids)
    processes.wait_gone(pids)


# --- what can happen. Each gets the upgrade and the member's name; the upgrade is released afterwards. -----------------------------
def brain(held, name):
    kill([held.site.brain(name)])


def guard(held, name):
    member = held.site.cluster[name]
    kill([member.guard])
    member.process.wait()
    member.start()


def power_off(held, name):
    scratch = processes.with_variable(upgrades.MARK, held.site.data[name])
    scratch += [child for pid in scratch for child in processes.descendants(pid)]
    held.site.cluster[name].host.cut()
    held.site.cluster[name].kill_all()
    kill(scratch)


def power_on(held, name):
    held.site.cluster[name].host.heal()
    held.site.cluster[name].start()


def reboot(held, name):
    power_off(held, name)
    power_on(held, name)


def machine(held, name):
    """It stays away until the two others take writes."""
    cluster = held.site.cluster
    power_off(held, name)
    held.release()
    others = [member for member in cluster.members if member.name != name]
    wait_for("the end of the upgrade", lambda: json.loads(others[0].request("GET", "/upgrade")[1])["phase"] in ("done", "failed"), 300)
    cluster.wait_healthy(180, others)
    held.writer.wait_for_a_write(180)
    power_on(held, name)
    # No standby has streamed since its start, so none can prove that a commit of this leader was never acknowledged.
    if (held.step, name) == (6, held.leader):
        wait_for("its return", lambda: (told := cluster[name].status()).get("replication_state") or told.get("ailment") == "diverged", 180)
        if cluster[name].status().get("ailment") == "diverged":
            subprocess.run(held.site.ctl("reinit", name, "--force"), check=True)


def postgres(held, name):
    """The postmaster of the data directory, which may be pg_upgrade's, or may not have written its pid yet."""
    starts = held.gate == "starting" and name in held.gates
    kill([held.gates[name].waiter() if starts else postmaster(held.site.data[name])])


def pg_upgrade(held, name):
    started = processes.with_variable(upgrades.MARK, held.site.data[name])
    (pid,) = (pid for pid in started if processes.command_line(pid)[0].endswith("/pg_upgrade"))
    kill([pid])


def ctl(held, _):
    held.attempt.process.kill()


def cancel(held, _):
    done = subprocess.run(held.site.ctl("upgrade", "--cancel"), capture_output=True, text=True, timeout=60, check=False)
    if held.step < 5:
        assert done.returncode == 0, done
        assert "It was cancelled" in done.stdout
        if held.step != 2:  # What hangs at a gate is ended.
            wait_for_the_end(held.site, well=True)
    else:
        assert done.returncode != 0
        assert "too late to cancel" in done.stderr


def interrupt(held, _):
    held.attempt.process.send_signal(signal.SIGINT)
    wait_for("ctl to end", lambda: held.attempt.process.poll() is not None, 180)


def no_start(held, name):
    held.gates[name].fail()
    assert "cannot start PostgreSQL" in wait_for_status(held.site, "was aborted")


def helpers(held, _):
    """The stewards and the poolers of all members."""
    herd = held.site.herd
    family = processes.descendants(processes.parent(herd.agent_processes(held.leader)[0]))
    poolers = [pid for pid in family if "".join(processes.command_line(pid)[:1]).endswith("pgbouncer")]
    assert poolers
    assert len(herd.stewards()) == 3
    kill(poolers + herd.stewards())


def down_and_up(held, _):
    """`down` ends the programs of an upgrade, but it waits for a server that stops or starts."""
    herd = held.site.herd
    with subprocess.Popen([paths.PGHERD, "down", "--dir", herd.directory]) as down:
        if held.step in (2, 5, 6):
            wait_for("the stewards to end", lambda: not herd.stewards())
            held.release()
    assert down.returncode == 0
    held.release()
    herd.start(str(held.site.document))


# --- the cases ------------------------------------------------------------------------------------------------------------------------
def survive(site, moment, fault, whom):
    """Gives the version that the cluster has ended up on."""
    content, sockets = site.sql(site.wait_whole(), CONTENT), upgrades.socket_directories()
    writer = site.writes()
    with upgrades.primaries_seen(site.conninfos) as primaries, Held(site, moment) as held, \
            upgrades.Attempt(site.ctl, NEW, site.programs) as attempt:
        held.writer = writer
        held.reach(attempt)
        fault(held, getattr(held, whom))
        held.release()
        version = wait_for_the_end(site, well=True)
        succeeded, said = attempt.finish()
        print(said)
        site.wait_whole()
        writer.wait_for_a_write(180)
    report = writer.finish(180)
    assert (report["lost"], report["duplicated"]) == (0, 0), report
    assert primaries == sorted(primaries)
    assert set(primaries) == {FORMER, version}
    assert fault is ctl or succeeded == (version == NEW)
    for name in site.data:
        assert (int(site.sql(name, "SHOW server_version_num")) // 10000, site.sql(name, CONTENT)) == (version, content), name
    upgrades.wait_until_tidy(site.data.values())
    assert upgrades.socket_directories() <= sockets
    return version


def cases(kind, fault, whom, **outcomes):
    for moment, outcome in outcomes.items():
        name = f"{kind.__name__.lower()}-{moment}-{fault.__name__}-{whom}"
        yield pytest.param(kind, moment, fault, whom, outcome, id=name, marks=() if name in SHORT else pytest.mark.long)


SHORT = ("machines-link-brain-leader", "machines-switch-no_start-leader", "machines-switch-reboot-leader")
CASES = [
    *cases(Machines, brain, "leader", rehearse=ON, stop=BACK, dump=BACK, link=BACK, copy=BACK, switch=ON, open=ON),
    *cases(Machines, guard, "leader", rehearse=EITHER, stop=BACK, dump=BACK, link=BACK, copy=BACK, switch=ON, open=ON),
    *cases(Machines, reboot, "leader", rehearse=BACK, stop=BACK, dump=BACK, link=BACK, copy=BACK, switch=ON, open=ON),
    *cases(Machines, machine, "leader", rehearse=BACK, stop=BACK, dump=BACK, link=BACK, copy=BACK, switch=ON, open=ON),
    *cases(Machines, postgres, "leader", rehearse=BACK, stop=BACK, dump=BACK, switch=BACK, open=ON),
    *cases(Machines, pg_upgrade, "leader", rehearse=BACK, dump=BACK, link=BACK),
    *cases(Machines, brain, "standby", rehearse=EITHER, stop=EITHER, dump=ON, link=ON, copy=ON, switch=ON, open=ON),
    *cases(Machines, guard, "standby", rehearse=EITHER, stop=EITHER, dump=EITHER, link=EITHER, copy=ON, switch=ON, open=ON),
    *cases(Machines, reboot, "standby", rehearse=EITHER, stop=BACK, dump=EITHER, link=EITHER, copy=ON, switch=ON, open=ON),
    *cases(Machines, machine, "standby", rehearse=BACK, stop=BACK, dump=BACK, link=BACK, copy=BACK, switch=ON, open=ON),
    *cases(Machines, postgres, "standby", rehearse=EITHER, stop=BACK, open=ON),
    *cases(Machines, pg_upgrade, "standby", rehearse=BACK),
    *cases(Machines, ctl, "leader", rehearse=ON, link=ON),
    *cases(Machines, cancel, "leader", rehearse=BACK, stop=BACK, dump=BACK, link=BACK, copy=BACK, switch=ON, open=ON),
    *cases(Machines, interrupt, "leader", link=BACK),
    *cases(Machines, no_start, "leader", switch=BACK),
    *cases(Up, brain, "leader", link=BACK, switch=ON),
    *cases(Up, helpers, "leader", **dict.fromkeys(MOMENTS, ON)),
    *cases(Up, down_and_up, "leader", rehearse=EITHER, stop=BACK, dump=BACK, link=BACK, copy=BACK, switch=EITHER, open=ON),
]
# Those that go back come first, so that they share a cluster.
CASES.sort(key=lambda case: (case.values[0] is Up, NEW in case.values[-1]))


@pytest.mark.parametrize(("kind", "moment", "fault", "whom", "outcome"), CASES)
def test_the_cluster_ends_up_whole_on_one_version(stage, kind, moment, fault, whom, outcome):
    version = None
    try:
        version = survive(stage.take(kind), moment, fault, whom)
        assert version in outcome
    except AssertionError:
        print(stage.site.story())
        raise
    finally:
        if version != FORMER:
            stage.clear()
