"""A gateway that has only an application's password, and a gateway that is stopping."""
import base64
import contextlib
import hashlib
import hmac
import json
import pathlib
import signal
import ssl
import subprocess
import time
import urllib.error
import urllib.request
from concurrent.futures import ThreadPoolExecutor

import pytest

from herdtest import faults, paths, processes, wire
from herdtest.gateways import PASSWORD, cluster
from herdtest.local import pgherd
from herdtest.waiting import meanwhile, wait_for

PORT = 17432


@pytest.fixture(scope="module")
def herd():
    users = {"other": {}, "limited": {"connections": 1, "reads": ["app"]}}
    with cluster(members=2, users=users, tls={"required": True}, gateway={"linger": "1min"}) as herd:
        herd.sql(f"create role by_sql login password '{PASSWORD}'")
        yield herd


def ca_of(herd):
    return f"{herd.directory}/member-1/tls/ca.crt"


def api_of(herd, member):
    return f"https://127.0.0.1:{herd.port(member, 'rest_port')}"


@contextlib.contextmanager
def gateway(herd, folder, **keys):
    password, file = folder / "password", folder / "gateway.yml"
    password.write_text(PASSWORD + "\n")
    file.write_text(json.dumps({"name": "web", "listen": f"127.0.0.1:{PORT}", "members": [api_of(herd, "member-1")], "user": "app",
                                "password_file": str(password), "rest_ca_file": ca_of(herd), "sslmode": "verify-full",
                                "sslrootcert": ca_of(herd), **keys}))
    with open(folder / "log", "w") as log:
        process = subprocess.Popen([paths.PGHERD, "gateway", file], stdout=log, stderr=log)
    try:
        yield process
    finally:
        process.kill()
        process.wait()
        print((folder / "log").read_text())


@contextlib.contextmanager
def session(user="app", password=PASSWORD):
    with wait_for("the port", lambda: wire.Client(PORT)) as client:
        yield client.log_in(user, password, database="app" if user == "limited" else "postgres")


def wait_known(herd, user="app"):
    wait_for("its report", lambda: any((each["name"], each.get("user")) == (f"{user}/web", user)
                                       for each in json.loads(herd.get("gateway"))["gateways"]))


def test_it_admits_only_its_users_and_moves_their_sessions(herd, tmp_path):
    with gateway(herd, tmp_path, other_users={"by_sql": str(tmp_path / "password")}), session() as own, session("by_sql") as further:
        for user, password in ("other", PASSWORD), ("app", "wrong"):
            with pytest.raises(wire.ServerError, match="28P01"), session(user, password):
                pass
        own.run("set app.tenant = 'acme'; listen jobs")
        wait_known(herd)
        herd.switchover()
        assert own.run("select current_setting('app.tenant'), pg_listening_channels(), pg_is_in_recovery()") == [("acme", "jobs", "f")]
        assert further.value("select ssl from pg_stat_ssl where pid = pg_backend_pid()") == "t"


def test_it_follows_the_settings_of_the_cluster_although_it_sees_no_hashes(herd, tmp_path):
    herd.configure(pgherd__gateway__max_clients=1)
    try:
        wait_for("the agent to have it", lambda: "max_clients" in herd.get("config", "member-1"))
        with gateway(herd, tmp_path), session(), pytest.raises(wire.ServerError, match="53300"), session():
            pass
    finally:
        herd.configure(pgherd__gateway__max_clients=None)


def test_its_key_is_good_only_for_its_own_reports(herd):
    def ask(method, path, user, body):
        request = urllib.request.Request(api_of(herd, herd.leader()) + path, json.dumps(body).encode(), method=method,
                                         headers={"Authorization": "Basic " + base64.b64encode(f"{user}:{key}".encode()).decode()})
        try:
            return urllib.request.urlopen(request, context=ssl.create_default_context(cafile=ca_of(herd))).status
        except urllib.error.HTTPError as refusal:
            return refusal.code

    server_key = base64.b64decode(herd.sql("select rolpassword from pg_authid where rolname = 'app'").split(":")[-1])
    key = hmac.new(server_key, b"gateway report", hashlib.sha256).hexdigest()
    assert ask("PUT", "/gateway", "app", {"name": "app/mine", "leaving": True}) == 200
    assert ask("PUT", "/gateway", "app", {"name": "member-1", "leaving": True}) == 400
    assert ask("PUT", "/gateway", "other", {"name": "other/mine", "leaving": True}) == 401
    for path in "/switchover", "/switchover/check", "/switchover/ready", "/restart":
        assert ask("POST", path, "app", {}) == 401, path


@pytest.mark.parametrize(("keys", "error"), [({"user": "by_sql"}, 'password of user "by_sql" must be set by the cluster spec'),
                                             ({"user": "nobody"}, "password authentication failed"),
                                             ({"database": "missing"}, 'database "missing" does not exist'),
                                             ({"rest_ca_file": "/missing"}, "/missing")])
def test_it_exits_if_it_cannot_work_as_configured(herd, tmp_path, keys, error):
    with gateway(herd, tmp_path, **keys) as process:
        assert process.wait(10) == 1
    assert error in (tmp_path / "log").read_text()


def test_a_user_who_is_removed_from_the_file_is_not_logged_in_again(herd, tmp_path):
    with gateway(herd, tmp_path, other_users={"by_sql": str(tmp_path / "password")}), session("by_sql") as client:
        wait_known(herd)
        file = tmp_path / "gateway.yml"
        file.write_text(json.dumps({**json.loads(file.read_text()), "other_users": {}}))
        wait_for("the reload", lambda: "no longer admits" in herd.ctl("switchover", "--dry-run"))
        herd.switchover()
        with pytest.raises(wire.ServerError, match="57P01.*no longer admits"):
            client.read()


def test_it_finds_a_password_file_that_is_written_after_it_was_named(herd, tmp_path):
    def is_admitted():
        with contextlib.suppress(wire.ServerError), session("by_sql"):
            return True
        return False

    file, later = tmp_path / "gateway.yml", tmp_path / "later"
    with gateway(herd, tmp_path), session():
        file.write_text(json.dumps({**json.loads(file.read_text()), "other_users": {"by_sql": str(later)}}))
        wait_for("the refusal", lambda: f"cannot read password file {later}" in (tmp_path / "log").read_text())
        later.write_text(PASSWORD)
        wait_for("the new user's login", is_admitted, 10)


def test_other_gateways_can_recognize_a_name_that_is_not_ascii(herd, tmp_path):
    with gateway(herd, tmp_path, name="büro"), session():
        assert "pgherd gateway app/b%C3%BCro" in herd.sql("select application_name from pg_stat_activity")


def test_without_its_own_session_it_still_waits_for_the_listeners_of_others(herd, tmp_path):
    def notify(ended):
        while not ended.is_set():
            sender.run(f"notify jobs, '{len(sent)}'")
            sent.append(str(len(sent)))
    sent = []
    herd.wait_for_voters()
    with gateway(herd, tmp_path, user="limited"), contextlib.ExitStack() as stack:
        wait_known(herd, "limited")
        herd.sql("select pg_terminate_backend(pid, 5000) from pg_stat_activity where usename = 'limited'")
        sender = stack.enter_context(session("limited"))
        listeners = [stack.enter_context(herd.session("member-2")) for _ in range(20)]
        for listener in listeners:
            listener.run("listen jobs")
        with meanwhile(notify):
            herd.switchover()
        for listener in listeners:
            listener.run("select")
            assert [payload for _, payload, _ in listener.notifications] == sent


def test_a_listener_is_ended_if_its_gateway_was_stalled_until_the_others_went_on(herd, tmp_path):
    herd.wait_for_voters()
    with (gateway(herd, tmp_path) as process, session() as listener, herd.session(database="postgres") as sender,
          ThreadPoolExecutor() as threads):
        backend = int(listener.value("listen jobs; select pg_backend_pid()"))
        wait_known(herd)
        switchover = threads.submit(herd.ctl, "switchover", "--force")
        wait_for("the old primary to stop", lambda: not processes.alive(backend), every=0.001)
        process.send_signal(signal.SIGSTOP)
        switchover.result()
        sender.run("notify jobs")
        process.send_signal(signal.SIGCONT)
        try:
            listener.run("select")
        except wire.ServerError as error:
            assert "missed notifications" in str(error)
        else:  # it was back before the signal came
            assert listener.notifications


def frozen(herd, pid):
    herd.freeze(pid)  # at a moment when it has not locked the store
    return faults.stopped([pid])


def test_it_leaves_an_agent_that_hangs(tmp_path):
    def roles():
        herd.wait_for_voters()
        return [member for member in sorted(herd.members()) if member != herd.leader()][:2]

    # With two synchronous standbys of three, an election does not need the agent that hangs.
    with cluster(members=4, synchronous_standbys=2, tls={"required": True}) as herd, ThreadPoolExecutor() as threads:
        # In the pause: the listener is back before the other gateways stop waiting for it.
        successor, followed = roles()
        brain = herd.brain(followed)
        with (gateway(herd, tmp_path, members=[api_of(herd, followed)]), session() as listener,
              herd.session(successor, database="postgres") as sender):
            backend = int(listener.value("listen jobs; select pg_backend_pid()"))
            wait_known(herd)
            switchover = threads.submit(herd.ctl, "switchover", "--force", "--candidate", successor)
            wait_for("the old primary to stop", lambda: not processes.alive(backend), every=0.001)
            with frozen(herd, brain):
                sender.run("notify jobs")
                switchover.result()
            listener.run("select")
            assert listener.notifications

        # Before the switchover: a login finds the new primary.
        successor, followed = roles()
        with gateway(herd, tmp_path, members=[api_of(herd, followed)]), session():
            wait_known(herd)
            with frozen(herd, herd.brain(followed)):
                herd.ctl("switchover", "--force", "--candidate", successor)
                with session() as client:
                    assert client.value("select pg_is_in_recovery()") == "f"


def test_a_listener_outlasts_the_absence_of_the_only_agent():
    with cluster(members=1) as herd, herd.session() as listener:
        listener.run("listen jobs")
        guard = herd.agent_processes("member-1")[0]
        with frozen(herd, processes.parent(guard)):
            processes.send(guard, signal.SIGTERM)
            wait_for("the agent's exit", lambda: not processes.alive(guard))
            time.sleep(5)  # longer than a listener may take after a promotion
        listener.run("notify jobs")
        assert listener.notifications


def test_a_stopping_gateway_refuses_connections_and_still_moves_its_sessions(herd):
    def is_closed():
        with contextlib.suppress(ConnectionRefusedError), wire.Client(herd.port()):
            return False
        return True

    stopping = herd.gateways()["member-1"]
    with herd.session() as client:
        client.run("set app.tenant = 'acme'")
        processes.send(stopping, signal.SIGTERM)
        wait_for("a closed port", is_closed)
        herd.switchover()
        assert client.value("show app.tenant") == "acme"
    wait_for("its exit", lambda: not processes.alive(stopping), 10)


def test_sessions_move_with_a_new_password_but_a_listener_that_nobody_has_waited_for_ends(herd, tmp_path):
    with gateway(herd, tmp_path), session() as client, session() as listener, herd.session(user="other", database="postgres") as busy:
        listener.run("listen jobs")
        wait_known(herd)
        before = herd.sql("select rolpassword from pg_authid where rolname = 'app'")
        pathlib.Path(herd.parent, "password").write_text("rotated")
        herd.write_document(**{**json.loads(pathlib.Path(herd.document).read_text()),
                               "users": {"app": {"password_file": f"{herd.parent}/password"}}})
        herd.ctl("apply", "--force", herd.document)
        wait_for("the new password", lambda: herd.sql("select rolpassword from pg_authid where rolname = 'app'") != before)
        herd.switchover()
        busy.run("notify jobs")
        (tmp_path / "password").write_text("rotated")
        with pytest.raises(wire.ServerError, match="57P01"):
            listener.read()
        assert client.value("select pg_is_in_recovery()") == "f"
        wait_known(herd)


def test_it_does_not_give_up_tls_when_the_cluster_does(tmp_path):
    with cluster(tls={"enabled": False}) as herd, gateway(herd, tmp_path):
        wait_for("its refusal", lambda: "does not offer SSL" in (tmp_path / "log").read_text(), 10)


def test_down_does_not_wait_for_clients_to_leave():
    with cluster(members=2, gateway={"linger": "1h"}) as herd, herd.session() as client:
        pgherd("down", "--dir", herd.directory, patience=30)
        with pytest.raises(wire.ServerError, match="57P01"):
            client.read()
