"""The page of an agent in a real browser."""
import contextlib
import os
import re
import signal
import subprocess
from datetime import datetime

import pytest

from herdtest.browser import Browser
from herdtest.cluster import SHORT_LEASE, Cluster
from herdtest.local import LocalHerd
from herdtest.member import PASSWORDS
from herdtest.waiting import wait_for

PICTURES = os.environ.get("PICTURES")  # a directory for screenshots


@pytest.fixture(scope="module")
def cluster():
    cluster = Cluster(lease=SHORT_LEASE, store="sqlite")
    try:
        yield cluster.start()
    finally:
        cluster.close()


@pytest.fixture
def browser():
    browser = Browser()
    try:
        yield browser
        assert browser.errors == []
    finally:
        browser.close()


def look(browser, member):
    browser.open(f"http://{member.host.address}:{member.rest_port}/ui")
    wait_for("the page to know the cluster", lambda: "accepts writes" in browser.text("#headline"), 20)


def test_a_failover_is_seen_as_it_happens(cluster, browser):
    old = cluster.wait_healthy()
    writer = cluster.writes()
    look(browser, cluster.standbys()[0])
    assert browser.text("#headline") == f"{old.name} accepts writes."
    assert browser.bytes < 60_000, "all that was transferred"
    browser.run("window.notReloaded = true")
    # While its requests are held, only the stream of events can tell the page.
    browser.run("{ const send = fetch, held = new Promise(go => window.release = go);"
                "  window.fetch = (...request) => held.then(() => send(...request)); }")
    old.kill_all()
    new = cluster.wait_leader(other_than=old)
    wait_for("the page to tell who took over", lambda: browser.text("#headline") == f"{new.name} accepts writes.", 10)
    browser.run("release()")
    wait_for("the page to tell why", lambda: f"{new.name} took over from {old.name}" in browser.text("#changes"), 10)
    assert browser.run("window.notReloaded") is True
    old.start()
    cluster.wait_healthy()
    wait_for("the page to show that all is well", lambda: browser.run("document.querySelector('#state').dataset.mood") == "good", 10)
    wait_for("the page to know more, as the old primary is back", lambda: f"PostgreSQL on {old.name} were killed" in browser.text("#changes"), 10)
    writer.finish()


def test_dates_have_their_zone_and_versions_lag_and_the_connection_string_are_true(cluster, browser):
    leader = cluster.wait_healthy()
    browser.call("Emulation.setTimezoneOverride", timezoneId="Asia/Kolkata")
    look(browser, leader)
    shown = wait_for("a time", lambda: browser.text("#decisions time"), 20)
    exact = browser.run("[...document.querySelectorAll('#decisions time')].find(time => time.textContent == %r).dateTime" % shown)
    assert shown.endswith(" UTC+05:30")
    assert datetime.fromisoformat(shown.replace(" UTC", "")) == datetime.fromisoformat(exact).replace(microsecond=0)
    version = leader.sql("show server_version").split()[0]
    wait_for("the versions", lambda: f"PostgreSQL {version} · pgherd " in browser.text("#seen-from"), 20)
    wait_for("the lag of both standbys", lambda: len(re.findall(r"lag \d", browser.text("#members"))) == 2, 20)
    dsn = f"{browser.text('#dsn')} user=postgres password={PASSWORDS['postgres']}"
    assert subprocess.check_output(["psql", "-XAtc", "show port", dsn], text=True).strip() == leader.sql("show port")
    assert "Backups are disabled" in browser.text("#backups")


@pytest.mark.long
def test_a_standby_shows_backups_and_their_trouble_above_the_members(browser):
    with contextlib.closing(LocalHerd()) as herd:
        herd.start()
        old = herd.wait_healthy()
        herd.ctl("backup")
        wait_for("two voters", lambda: [row["Role"] for row in herd.members().values()].count("Quorum Standby") == 2)
        herd.ctl("edit-config", "--force", "--set", "primary_start_timeout=0")
        os.kill(herd.postmaster(old), signal.SIGKILL)
        new = wait_for("another leader", lambda: (leader := herd.healthy()) != old and leader)
        browser.open(f"http://127.0.0.1:{herd.ports[old]['rest_port']}/ui")
        wait_for("the backup", lambda: "Restorable from" in browser.text("#backups"), 120)
        gateway = f"host=127.0.0.1 port={herd.ports[old]['gateway_port']}"
        assert browser.run("document.querySelector('#connect').innerText").startswith(gateway)
        if PICTURES:
            wait_for("the failover", lambda: "took over" in browser.text("#changes"))
            browser.picture(os.path.join(PICTURES, "page.png"))
        herd.ctl("psql", "-c", "alter system set archive_command = 'true'", "-c", "select pg_reload_conf()")
        wait_for("the trouble", lambda: f"Backup on {new}" in browser.text("#problems"), 180)
        tops = browser.run("['problems', 'backups', 'members'].map(id => document.getElementById(id).getBoundingClientRect().top)")
        assert tops == sorted(tops)
        if PICTURES:
            browser.picture(os.path.join(PICTURES, "trouble.png"))


def test_a_switchover_by_keyboard_needs_the_password(cluster, browser):
    old = cluster.wait_healthy()
    look(browser, old)
    browser.run("document.querySelector('#switchover').focus()")
    browser.press("Enter", "\r")
    wait_for("the question", lambda: browser.run("document.querySelector('#ask').open"), 5)
    assert old.name in browser.text("#ask-text")
    fill = "(form => { form.user.value = 'rest'; form.password.value = %r; form.password.focus() })(document.querySelector('#ask form'))"
    browser.run(fill % "wrong")
    browser.press("Enter", "\r")
    wait_for("the refusal", lambda: "Incorrect user name or password" in browser.text("#ask-result"), 10)
    assert cluster.leader() is old
    browser.errors.clear()  # Chromium itself reports the 401
    browser.run(fill % PASSWORDS["rest"])
    browser.press("Enter", "\r")
    new = cluster.wait_leader(other_than=old)
    wait_for("the page to follow", lambda: browser.text("#headline") == f"{new.name} accepts writes.", 10)
    wait_for("the question to be gone", lambda: not browser.run("document.querySelector('#ask').open"), 10)


def test_everything_has_a_name_for_those_who_cannot_see_it(cluster, browser):
    cluster.wait_healthy()
    look(browser, cluster.members[0])
    tree = browser.call("Accessibility.getFullAXTree")["nodes"]
    actors = [node for node in tree if node["role"]["value"] in ("button", "link", "textbox", "combobox") and not node.get("ignored")]
    assert len(actors) >= 3 and all(node["name"]["value"] for node in actors)
    assert browser.run("document.documentElement.lang") == "en"


def test_a_problem_of_another_member_is_shown_until_it_is_over(cluster, browser):
    leader, standby = cluster.wait_healthy(), cluster.standbys()[0]
    look(browser, leader)
    standby.sql("select pg_wal_replay_pause()")
    wait_for("the problem", lambda: f"WAL replay is paused on {standby.name}" in browser.text("#problems"), 20)
    assert browser.run("document.querySelector('#state').dataset.mood") == "busy"
    standby.sql("select pg_wal_replay_resume()")
    wait_for("its end", lambda: browser.run("document.querySelector('#attention').hidden"), 20)
