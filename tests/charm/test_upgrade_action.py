"""The option `postgres` and the action `upgrade`, from PostgreSQL 15 to 18. The long form has three units."""
import contextlib
import json
import os

import pytest
from alone import Alone, Together

from herdtest import programs, soaks

LEADER = "pgherd/0"


@pytest.fixture(scope="module")
def charm():
    programs.postgres_bin(18)  # Skips the tests if it cannot be had.
    with programs.using(postgres=programs.UPGRADABLE), contextlib.closing(Together(3) if soaks.LONG else Alone()) as charm:
        charm.until("active units", charm.is_active, 120)
        yield charm


def ask_for(charm, postgres):
    charm.juju.change(config={**charm.juju.state["config"], "postgres": postgres})
    charm.everywhere("config-changed")


def sql(charm, statement):
    primary = charm.juju.action(LEADER, "get-primary")[0]["primary"]
    password = charm.juju.action(LEADER, "get-password")[0]["password"]
    done = charm.psql(f"postgresql://operator:{password}@x/postgres", statement, unit=primary)
    assert done.returncode == 0, done.stderr
    return done.stdout.strip()


def major(charm):
    return int(sql(charm, "show server_version_num")) // 10000


def test_a_version_that_the_image_lacks_is_named(charm):
    assert "`to` parameter" in charm.juju.action(LEADER, "upgrade")[1]
    ask_for(charm, 18)
    assert charm.juju.status(LEADER) == ("blocked", "The image has no PostgreSQL 18: refresh with a postgresql-image that has it")
    settings = charm.containers[LEADER].run(["cat", "/run/pgherd/charm/conf.d/cluster.yml"]).stdout
    assert json.loads(settings)["steward"]["postgres"] == 18
    assert "18" in charm.juju.action(LEADER, "upgrade")[1]


def test_with_both_versions_the_option_upgrades_nothing_and_a_rehearsal_neither(charm):
    for container in charm.containers.values():
        script = 'mkdir "$0"; ln -s "$1" "$0/18"; mount -t overlay overlay -o "lowerdir=$0:$2" "$2"'
        container.run(["sh", "-ec", script, f"{container.folder}/more", os.path.dirname(programs.postgres_bin(18)), "/usr/lib/postgresql"],
                      check=True)
    charm.everywhere("update-status")
    assert charm.juju.status(LEADER) == ("blocked", "The postgres option is 18, but the cluster runs 15: run the `upgrade` action")
    # conda-forge's PostgreSQL has no pgaudit.
    assert "pgaudit" in charm.juju.action(LEADER, "upgrade", check=True)[1]
    charm.juju.change(config={**charm.juju.state["config"], "plugin_audit_enable": False})
    ask_for(charm, 15)
    charm.until("PostgreSQL without pgaudit", lambda: not any(has_pgaudit(charm, unit) for unit in charm.containers), 180)
    charm.until("active units", charm.is_active, 120)
    results, failure = charm.juju.action(LEADER, "upgrade", to=18, check=True)
    assert failure is None and results["result"]
    assert major(charm) == 15


def has_pgaudit(charm, unit):
    done = charm.containers[unit].run(["setpriv", "--reuid=postgres", "psql", "-XAt", "-U", "operator", "-d", "postgres",
                                       "-c", "show shared_preload_libraries"])
    return done.returncode != 0 or "pgaudit" in done.stdout


def test_the_action_upgrades_the_cluster_and_tells_how_far_it_is(charm):
    sql(charm, "create table kept as select 1 as n")
    ask_for(charm, 18)
    before = len(charm.juju.log())
    assert charm.juju.action(LEADER, "upgrade")[1] is None
    told = [(tool, words[0]) for _, tool, words in charm.juju.log()[before:]]
    assert ("status-set", "maintenance") in told and "action-log" in dict(told)
    charm.until("active units", charm.is_active, 180)
    assert major(charm) == 18 and sql(charm, "select n from kept") == "1"
    versions = [words[0] for unit, tool, words in charm.juju.log() if tool == "application-version-set" and unit == LEADER]
    assert versions[-1].startswith("18.")
    ask_for(charm, 15)
    assert charm.juju.status(LEADER) == ("blocked", "The postgres option is 15, but the cluster runs 18: set it to 18")
