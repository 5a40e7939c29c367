"""What a release has stored opens whole with today's program."""
import base64
import contextlib
import json

import pytest

from herdtest import unix_http
from herdtest.member import PASSWORDS
from herdtest.namespaces import sh
from herdtest.waiting import wait_for
from stored import CLIENT, RESTORE_POINT, ROWS, EtcdCluster, UpCluster, begins_with, newest_as_journey, releases, unpacked


@pytest.fixture(params=newest_as_journey(), ids=str)
def facts(request):
    with unpacked(request.param) as found:
        yield found


@pytest.fixture
def up(facts):
    with contextlib.closing(UpCluster()) as cluster:
        cluster.start()
        yield cluster


@pytest.fixture
def agents(facts):
    with contextlib.closing(EtcdCluster()) as cluster:
        yield cluster


def test_the_directory_of_up_has_its_rows_passwords_configuration_and_history(facts, up):
    then = facts["up"]
    for user in ("shop", "reporting", "postgres"):
        assert up.sql(ROWS, user) == then["rows"]
    assert wait_for("the pooler", lambda: up.sql(ROWS, port="pooler_port")) == then["rows"]
    with pytest.raises(ValueError, match="permission denied"):
        up.sql("delete from orders", "reporting")
    assert up.sql("select current_setting('work_mem'), current_setting('statement_timeout')") == "16MB|77s"

    token = base64.b64encode(b"pgherd:" + (CLIENT / "rest.password").read_bytes().strip()).decode()
    rest = ("127.0.0.1", up.ports["member-1"]["rest_port"])
    assert unix_http.request(rest, "POST", "/reload", headers={"Authorization": f"Basic {token}"}).status == 202

    wait_for("that all is well", lambda: up.ctl("status"))
    assert up.json("show-config") == then["show-config"]
    assert begins_with(up.json("history"), then["history"])

    def changes(why):
        return [{key: change[key] for key in ("time", "from", "to", "cause")} for change in why["changes"]]
    assert begins_with(changes(up.json("why")), changes(then["why"]))


def test_the_backups_are_listed_verified_and_restored(facts, up):
    then = facts["up"]
    assert [backup["Type"] for backup in then["backups"]] == ["full", "incremental"]
    wait_for("the backups, and how their verification went", lambda: begins_with(up.json("backups"), then["backups"]))
    assert f"backup {then['backups'][-1]['Backup']} verified;" in up.ctl("verify")
    up.ctl("restore", "--force", "--to", RESTORE_POINT)
    assert up.sql(ROWS) == then["rows_at_restore_point"] != then["rows"]


def test_agents_go_on_with_the_records_in_etcd(facts, agents):
    then = facts["etcd"]
    agents.put_records(then["records"])
    leader = agents.start().wait_healthy()
    assert leader.name == then["leader"]
    assert agents.json("show-config") == then["show-config"]
    assert begins_with(agents.json("history"), then["history"])
    assert agents.records()["/service/store/initialize"] == then["records"]["/service/store/initialize"]
    assert "/service/store/era" not in agents.records(), "the members have doubted the store"
    for member in agents.members:
        dsn = f"host=127.0.0.1 port={member.port} user=postgres password={PASSWORDS['postgres']}"
        assert sh("psql", "-XAt", "-c", ROWS, "-c", "show statement_timeout", dsn).split() == [then["rows"], "77s"]
    if "upgrade" in then:
        status, text = leader.request("GET", "/upgrade")
        assert status == 200 and then["upgrade"].items() <= json.loads(text).items()
    leader.sql("delete from orders")
    wait_for("the change on the standby", lambda: agents.standbys()[0].sql("select count(*) from orders") == "0")


@pytest.mark.journey
@pytest.mark.parametrize("release", releases(), ids=str)
def test_the_records_of_running_members_tell_their_roles_and_no_wrong_build(release):
    with unpacked(release) as facts, contextlib.closing(EtcdCluster()) as agents:
        agents.put_records(facts["etcd"]["records_while_running"])
        rows = agents.json("list", "--extended")
    build = "unknown" if release.version == "0.1.0" else f"{release.version}+{release.commit}"
    assert [(row["State"], row["Build"]) for row in rows if row["Member"] != facts["etcd"]["leader"]] == [("streaming", build)]
    assert [(row["Role"], row["Build"]) for row in rows if row["Member"] == facts["etcd"]["leader"]] == [("Leader", build)]
