"""Real frameworks, with their defaults and no retries, see no error through the gateway and miss no notification while the primary changes.

The long form has 20 switchovers, a rolling restart, a stop of the leader's service and a major upgrade."""
import os
import pathlib
import subprocess
import time

import pytest

from herdtest import frameworks, paths, programs, soaks
from herdtest.backed_up import cluster
from herdtest.local import pgherd
from herdtest.waiting import wait_for

SHOP = {"databases": {"shop": {"owner": "shop"}}, "users": {"shop": {}}}


def applications_on(herd, port, sender_port, **options):
    for each in (port, sender_port):
        dsn = f"{herd.dsn(members=['member-1'])} port={each} user=shop dbname=shop"
        wait_for(f"a login on port {each}", lambda dsn=dsn: herd.psql(dsn, "select 1"))
    return frameworks.running(herd.parent, user="shop", database="shop", address=("127.0.0.1", port),
                              password=pathlib.Path(herd.directory, "passwords/shop").read_text().strip(),
                              sender_address=("127.0.0.1", sender_port), **options)


def switchover(herd, leader):
    herd.ctl("switchover", "--force")
    assert herd.wait_healthy() != leader


def restart_of_the_primary(herd, leader):
    before = herd.postmaster(leader)
    herd.ctl("restart", leader, "--force")
    assert herd.postmaster(leader) != before


def rolling_restart(herd, leader):
    herd.configure(postgresql__parameters__max_files_per_process=900)
    wait_for("a pending restart on each member", lambda: all(herd.seen_by(name).get("pending_restart") for name in herd.ports))
    herd.ctl("restart", "--rolling", "--force")
    assert herd.wait_healthy() != leader


def stop_of_the_leaders_service(herd, leader):
    def service(verb):
        subprocess.run([paths.PGHERD, "supervisor", verb, leader], check=True, timeout=120,
                       env={"PEBBLE_SOCKET": os.path.join(herd.directory, "supervisor.socket")})
    service("stop")
    wait_for("another primary", lambda: herd.sql("select 1"))
    service("start")
    assert herd.wait_healthy() != leader


def major_upgrade(herd, _):
    newest = programs.version("postgres", "newest")
    pgherd("ctl", "--dir", herd.directory, "upgrade", "--to", newest, "--postgres-bin", programs.postgres_bin(newest), "--force",
           patience=600)
    assert herd.sql("show server_version").startswith(f"{newest}.")


EVENTS = soaks.length([switchover] * 3 + [restart_of_the_primary],
                      [switchover] * 20 + [restart_of_the_primary, rolling_restart, stop_of_the_leaders_service, major_upgrade, switchover])


def test_no_application_notices_a_planned_change_of_the_primary():
    with programs.using(**soaks.length({}, {"postgres": programs.UPGRADABLE})), cluster(members=3, gateway=True, **SHOP) as herd:
        port, sender_port = (herd.ports[name]["gateway_port"] for name in ("member-1", "member-2"))
        with applications_on(herd, port, sender_port) as applications:
            for number, event in enumerate(EVENTS, 1):
                leader, began = herd.wait_healthy(), time.monotonic()
                print(f"{number}: {event.__name__}, with {leader} as the leader")
                event(herd, leader)
                try:
                    applications.await_rounds()
                except AssertionError:
                    print(herd.ctl("why"))
                    raise
                print(f"   passed in {time.monotonic() - began:.1f} s")
            print("rounds:", applications.finish())


@pytest.mark.long
def test_an_application_fails_even_if_its_framework_reconnects_silently():
    with cluster(**SHOP) as herd:
        port = herd.ports["member-1"]["port"]
        with applications_on(herd, port, port, names=("rails", "spring", "lib_pq", "job_queue")) as applications:
            herd.sql("select pg_terminate_backend(pid) from pg_stat_activity where usename = 'shop'")
            for application in applications.each:
                wait_for(f"{application.name} to fail", application.failure, 90)
