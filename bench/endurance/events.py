"""Planned operations and faults. Each leaves the first site as the primary one, and repairs nothing but what it broke itself."""
import json
import random
import time
from collections.abc import Callable, Iterator

from deployment import PARAMETERS, Deployment

from herdtest.booted import Machine

Event = Callable[[Deployment, random.Random], object]
OUTAGE = 15  # seconds, which is longer than a lease
POSTMASTER = "$(head -1 /var/lib/pgherd/data/postmaster.pid)"
SERVICES = ("pgherd agent", "pgherd steward", "pgherd gateway", "pgbouncer", "etcd")


def _mortal_primary(world: Deployment, dice: random.Random) -> Machine:
    if world.paris.leader() not in world.mortal:
        world.paris.switch_to(dice.choice([machine for machine in world.paris.machines if machine in world.mortal]))
    return world.paris.leader()


def switchover(world: Deployment, _: random.Random) -> None:
    """The first machine is to lead often, because its processes live longest."""
    first, second = world.paris.machines[:2]
    world.paris.switch_to(second if world.paris.leader() is first else first)


def rolling_restart(world: Deployment, dice: random.Random) -> None:
    dice.choice([world.paris, world.lyon]).run("pgherd ctl restart --rolling --yes")


def changed_spec(world: Deployment, dice: random.Random) -> None:
    """Sets a parameter, and creates and drops a user."""
    parameters = PARAMETERS | {"work_mem": f"{dice.randrange(4096, 8192)}kB"}
    for guest in ({"password_file": "password", "reads": ["shop"]}, {"absent": True}):
        users = {"shop": {}, "guest": guest}
        for first in (world.paris.machines[0], world.lyon.machines[0]):
            first.write("password", "secret")
            spec = json.loads(first.run("cat shop.yml").stdout)
            first.write("shop.yml", json.dumps(spec | {"parameters": parameters, "users": users}))
            first.run("pgherd ctl apply shop.yml --yes")
        world.wait_until_well()


def backup(world: Deployment, _: random.Random) -> None:
    world.paris.run("pgherd ctl backup --type full")


def verification(world: Deployment, _: random.Random) -> None:
    world.paris.run("pgherd ctl verify")


def reinit(world: Deployment, dice: random.Random) -> None:
    leader = world.paris.leader()
    standby = dice.choice([machine for machine in world.paris.machines if machine is not leader])
    world.paris.run(f"pgherd ctl reinit {standby} --yes --wait")


def pause(world: Deployment, _: random.Random) -> None:
    world.paris.run("pgherd ctl pause --wait")
    time.sleep(OUTAGE)
    world.paris.run("pgherd ctl resume --wait")


def site_switchover_and_back(world: Deployment, _: random.Random) -> None:
    world.paris.run("pgherd ctl site switchover --yes")
    world.wait_until_well(world.lyon)
    world.lyon.run("pgherd ctl site switchover --yes")


def reboot(world: Deployment, dice: random.Random) -> None:
    dice.choice(world.mortal).reboot()


def postmaster_killed(world: Deployment, dice: random.Random) -> None:
    dice.choice([world.paris.leader(), dice.choice(world.machines)]).run(f"kill -KILL {POSTMASTER}")


def backend_killed(world: Deployment, _: random.Random) -> None:
    world.paris.leader().run(f"pkill -KILL --parent {POSTMASTER} --full checkpointer")


def service_killed(world: Deployment, dice: random.Random) -> None:
    _mortal_primary(world, dice).run(f"pkill -KILL --full '^[^ ]*{dice.choice(SERVICES)}'")


def power_cut(world: Deployment, dice: random.Random) -> None:
    primary = _mortal_primary(world, dice)
    primary.cut_power()
    time.sleep(OUTAGE)
    primary.power_on()


def primary_cut_off(world: Deployment, _: random.Random) -> None:
    host = world.paris.leader().host
    host.cut()
    time.sleep(OUTAGE)
    host.heal()


def sites_cut_apart(world: Deployment, _: random.Random) -> None:
    for far in world.lyon.machines:
        for near in world.paris.machines:
            far.host.cut_from(near.host)
    time.sleep(2 * OUTAGE)
    for far in world.lyon.machines:
        far.host.heal()


def repository_down(world: Deployment, _: random.Random) -> None:
    world.s3.stop()
    world.paris.run("pgherd ctl psql -c 'select pg_switch_wal()'")
    time.sleep(2 * OUTAGE)
    world.s3.start()


EVENTS: list[Event] = [switchover, rolling_restart, changed_spec, backup, verification, reinit, pause, site_switchover_and_back, reboot,
                       postmaster_killed, backend_killed, service_killed, power_cut, primary_cut_off, sites_cut_apart, repository_down]


def deal(dice: random.Random, events: list[Event]) -> Iterator[Event]:
    """All come once before any comes again, so that the parts of a run are alike."""
    while True:
        yield from dice.sample(events, len(events))
