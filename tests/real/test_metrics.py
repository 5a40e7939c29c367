"""What a real Prometheus scrapes from a cluster of `pgherd up`, and what the dashboards and alerts make of it."""
import base64
import glob
import json
import os
import re
import shutil
import ssl
import subprocess
import tempfile
import urllib.error
import urllib.parse
import urllib.request

import pytest

from herdtest import paths, processes
from herdtest.cluster import free_ports
from herdtest.local import LocalHerd, kill
from herdtest.waiting import wait_for

# PostgreSQL's exporter has names that everybody's dashboards know, and that promtool would rather have otherwise.
OLD_NAMES = re.compile(r'pg_\S+ (counter metrics should have "_total" suffix|non-histogram and non-summary metrics should not have "_count" suffix)'
                       "|pg_settings_wal_summary_keep_time_seconds metric name should not include type 'summary'")


MONITORING = os.path.join(paths.ROOT, "deploy", "monitoring")


def fetch(url):
    with urllib.request.urlopen(url, timeout=20) as answer:
        return answer.read().decode()


@pytest.fixture(scope="module")
def herd():
    herd = LocalHerd()
    try:
        document = os.path.join(herd.parent, "cluster.yml")
        with open(document, "w") as file:
            json.dump({"name": "local", "members": 3, "monitoring": {"enabled": True}, "parameters": {
                "shared_preload_libraries": "pg_stat_statements", "logging_collector": "on", "log_destination": "jsonlog"}}, file)
        herd.start(document)
        yield herd
    finally:
        herd.close()


@pytest.fixture(scope="module")
def targets(herd):
    members = herd.ports.values()
    found = {"agents": [f"127.0.0.1:{member['rest_port']}" for member in members],
             "postgresql": [f"127.0.0.1:{member['metrics_port']}" for member in members],
             "pgbouncer": [f"127.0.0.1:{member['metrics_port'] + 1}" for member in members]}
    for target in found["postgresql"]:
        wait_for(f"PostgreSQL to be seen by {target}", lambda: "\npg_up 1\n" in fetch(f"http://{target}/metrics"), 60)
    return found


@pytest.fixture(scope="module")
def prometheus(targets):
    """Gives a function that evaluates an expression: a list of (labels, value)."""
    directory = tempfile.mkdtemp(prefix="prometheus-")
    config = {"global": {"scrape_interval": "2s", "scrape_timeout": "2s"},
              "scrape_configs": [{"job_name": job, "static_configs": [{"targets": addresses, "labels": {} if job == "agents" else {"scope": "local"}}]}
                                 for job, addresses in targets.items()],
              "rule_files": [os.path.join(MONITORING, "alerts.yml")]}
    with open(os.path.join(directory, "prometheus.yml"), "w") as file:
        json.dump(config, file)  # which is YAML as well
    address = f"127.0.0.1:{free_ports(1)[0]}"
    with open(os.path.join(directory, "log"), "w") as log:
        process = subprocess.Popen(["prometheus", f"--config.file={directory}/prometheus.yml", f"--storage.tsdb.path={directory}/data",
                                    f"--web.listen-address={address}"], stdout=log, stderr=log)

    def ask(expression):
        answer = json.loads(fetch(f"http://{address}/api/v1/query?query={urllib.parse.quote(expression)}"))
        return [(one["metric"], float(one["value"][1])) for one in answer["data"]["result"]]
    ask.metadata = lambda: json.loads(fetch(f"http://{address}/api/v1/metadata"))["data"]
    try:
        wait_for("Prometheus to answer", lambda: ask("vector(1)"), 60)
        yield ask
    finally:
        processes.end(process)
        shutil.rmtree(directory, ignore_errors=True)


def test_prometheus_scrapes_every_target_of_the_cluster(prometheus, targets):
    everybody = sum(map(len, targets.values()))
    wait_for("all targets to be up", lambda: [value for _, value in prometheus("up")] == [1.0] * everybody, 60)
    for series, count in (("pg_up == 1", 3), ("patroni_primary == 1", 1), ('pgherd_steward_disk_free_bytes{holds="data"} > 0', 3)):
        wait_for(f"{count} times {series}", lambda series=series, count=count: len(prometheus(series)) == count, 30)
    wait_for("the stewards' duties to succeed", lambda: not prometheus("pgherd_steward_duty_failures > 0"), 60)


def test_no_series_is_told_twice(targets):
    for target in sum(targets.values(), []):
        series = [line.rsplit(" ", 1)[0] for line in fetch(f"http://{target}/metrics").splitlines() if line and not line.startswith("#")]
        assert len(series) > 20 and len(series) == len(set(series)), target


def test_promtool_finds_nothing_to_say(targets):
    for job, addresses in targets.items():
        for target in addresses:
            checked = subprocess.run(["promtool", "check", "metrics"], input=fetch(f"http://{target}/metrics"), capture_output=True, text=True)
            said = [line for line in (checked.stdout + checked.stderr).splitlines() if job != "postgresql" or not OLD_NAMES.fullmatch(line)]
            assert said == [], target


def test_the_exporter_sees_each_database_and_may_not_read_its_tables(herd, targets):
    herd.ctl("query", "-c", "create database shop")
    herd.ctl("query", "-d", "shop", "-c", "create table orders as select 1 as secret")
    wait_for("the table's metrics", lambda: any(
        re.search(r'pg_stat_user_tables_n_live_tup\{datname="shop",relname="orders"', fetch(f"http://{target}/metrics"))
        for target in targets["postgresql"]), 30)
    allowed = herd.ctl("query", "-d", "shop", "-c", "select has_table_privilege('pgherd_monitor', 'orders', 'select')")
    assert allowed.splitlines()[-1] in ("false", "f")


def test_status_tells_how_stewards_do(herd):
    def told():
        return json.loads(herd.ctl("status", "--format", "json"))
    everybody = {(f"member-{number}", "well") for number in (1, 2, 3)}
    wait_for("all stewards to do well", lambda: {(row["Member"], row["State"]) for row in told()} == everybody, 30)
    assert {"disk", "metrics"} <= {row["Duty"] for row in told()}


def test_postgresqls_own_log_files_come_to_the_log_of_the_steward_once(herd):
    leader = herd.wait_healthy()

    def count(word):
        with open(os.path.join(herd.directory, "log", f"{leader}-steward.log")) as file:
            return sum(f'relation "{word}" does not exist severity=ERROR code=42P01' in line for line in file)

    def fail_at(word):
        with pytest.raises(ValueError, match="does not exist"):
            herd.psql(herd.dsn(members=[leader]), f"select from {word}")
    fail_at("before")
    wait_for("the event", lambda: count("before"), 30)
    herd.psql(herd.dsn(members=[leader]), "select pg_rotate_logfile()")
    kill(herd.stewards())
    fail_at("after")
    wait_for("the event that came without a steward", lambda: count("after"), 30)
    assert (count("before"), count("after")) == (1, 1)


@pytest.fixture(scope="module")
def busy(herd, prometheus):
    """The cluster has clients, a backup that was verified, and another primary than before."""
    if shutil.which("pgbackrest"):
        herd.ctl("backup")
        herd.ctl("verify")
    herd.ctl("switchover", "--force")
    for _ in range(3):
        herd.ctl("query", "-c", "select count(*) from pg_class")
    wait_for("Prometheus to hear of the takeover", lambda: prometheus("pgherd_takeover_seconds_count > 0"), 30)
    return prometheus


def panels():
    for file in sorted(glob.glob(os.path.join(MONITORING, "dashboards", "*.json"))):
        with open(file) as text:
            for panel in json.load(text)["panels"]:
                for target in panel["targets"]:
                    yield f"{os.path.basename(file)}: {panel['title']} {target['refId']}", target["expr"]


def test_every_panel_of_the_dashboards_has_data(busy):
    missing = dict(panels())
    assert len(missing) > 40

    def all_told():
        for title, expression in list(missing.items()):
            if busy(expression.replace("$scope", "local").replace("$namespace", "").replace("$__rate_interval", "20s")):
                del missing[title]
        return not missing
    try:
        wait_for("data for every panel", all_told, 60, every=1)
    except AssertionError:
        assert list(missing) == []


def test_alerts_are_about_metrics_that_exist_and_a_healthy_cluster_has_none(busy):
    with open(os.path.join(MONITORING, "alerts.yml")) as file:
        names = set(re.findall(r"\b(?:patroni|pgherd|pg|pgbouncer)_\w+", "\n".join(line for line in file if "expr:" in line)))
    assert len(names) > 30
    # A scrape that took too long leaves out its target's series until the next one.
    wait_for("data for every name", lambda: all(busy(name) for name in names), 30, every=1)
    # This machine's disk is not the cluster's fault.
    wait_for("no alert", lambda: not busy('ALERTS{alertname!~"PgherdDisk.*"}'), 60, every=1)


def test_what_a_cluster_tells_is_in_the_list_of_metrics(busy):
    with open(os.path.join(paths.ROOT, "docs", "reference", "metrics.md")) as file:
        listed = {row[0]: row[1:] for row in re.findall(r"^\| `(\w+)` \| (\w+) \| (.*?) \| (.*) \|$", file.read(), re.M)}
    told = {name: about[0] for name, about in busy.metadata().items() if re.match("(patroni|pgherd|pgbouncer)_", name)}
    assert len(told) > 80
    for name, about in told.items():
        kind, labels, meaning = listed[name]
        series = busy(name + ("_count" if kind == "histogram" else ""))
        assert (about["type"], about["help"]) == (kind, meaning)
        assert {label for metric, _ in series for label in metric} <= {"__name__", "instance", "job", "scope", "name", *labels.split(", ")}, name


def test_exporters_ask_for_tls_and_a_password_if_they_are_told_to(herd, targets):
    password = "$2y$04$abcdefghijklmnopqrstuukWVPh09ZD8iOGHfzdmcO2EjLYdiyhOW"  # "scrape"
    context = ssl.create_default_context(cafile=os.path.join(herd.directory, "tls", "ca.crt"))

    def status(target, scheme="https", login="prometheus:scrape"):
        request = urllib.request.Request(f"{scheme}://{target}/metrics", headers={"Authorization": "Basic " + base64.b64encode(login.encode()).decode()})
        try:
            with urllib.request.urlopen(request, timeout=20, context=context if scheme == "https" else None) as answer:
                return answer.status
        except urllib.error.HTTPError as error:
            return error.code
        except OSError:
            return None
    herd.ctl("edit-config", "--force", "--set", "pgherd.monitoring.tls=true", "--set", f"pgherd.monitoring.password={password}")
    for target in targets["postgresql"] + targets["pgbouncer"]:
        wait_for(f"HTTPS of {target}", lambda: status(target) == 200, 60)
        assert status(target, login="prometheus:other") == 401 and status(target, scheme="http") != 200
    files = glob.glob(os.path.join(herd.directory, "**", "exporter-web.yml"), recursive=True)
    assert files and {os.stat(file).st_mode & 0o777 for file in files} == {0o600}, "the verifier is not for everybody"
    assert all(status(target) == 200 for target in targets["agents"]), "the agents understand both"
    wait_for("probes that work without the password", lambda: not re.search("waiting for P|are unavailable|fail", herd.ctl("status")))
    herd.ctl("edit-config", "--force", "--set", "pgherd.monitoring.password=$2b$04$abcdefghijklmnopqrstuu2r9OfJnfCsdneAXAGHnS4UpFFP8WIrW")
    for target in targets["postgresql"] + targets["pgbouncer"]:
        wait_for(f"the new password at {target}", lambda: status(target, login="prometheus:secret") == 200, 60)
        assert status(target) == 401
