"""Every alert fires when it should and is quiet when it should not, and tells where to read on."""
import functools
import importlib.machinery
import importlib.util
import json
import os
import re
import subprocess

import pytest
import yaml

from herdtest import paths

FILES = os.path.join(paths.ROOT, "deploy", "monitoring")
ALERTS = os.path.join(FILES, "alerts.yml")
STEPS = 179


def load(file):
    with open(file) as text:
        return yaml.safe_load(text)


@functools.cache
def rules():
    return {rule["alert"]: rule for group in load(ALERTS)["groups"] for rule in group["rules"]}


def series(name):
    labels = dict(re.findall(r'(\w+)="([^"]*)"', name))
    for label, value in (("scope", "s"), ("name", "a"), ("instance", "a")):
        labels.setdefault(label, value)
    return name.partition("{")[0] + "{" + ",".join(f'{label}="{value}"' for label, value in labels.items()) + "}"


def values(text):
    """promtool takes "1x5" for six values, and "0x5" for a hexadecimal number; here both are five values."""
    def repeated(part):
        value, _, count = part.partition("x")
        return f"{value if '+' in value else value + '+0'}x{int(count) - 1}" if count else part
    return " ".join(map(repeated, str(text).split()))


def case(alert, told, fires, unit):
    return {"interval": f"1{unit}", "input_series": [{"series": series(name), "values": values(text)} for name, text in told.items()],
            "promql_expr_test": [{"expr": f'count(ALERTS{{alertname="{alert}",alertstate="firing"}})', "eval_time": f"{STEPS}{unit}",
                                  "exp_samples": [{"labels": "{}", "value": 1}] if fires else []}]}


def cases():
    return load(os.path.join(os.path.dirname(__file__), "alerts.yml"))


def test_every_alert_has_cases():
    assert sorted(cases()) == sorted(rules())


def run_promtool(folder, tests_of):
    """`tests_of(alert, its cases, unit)` gives the tests of one alert."""
    files = []
    for alert, one in cases().items():
        unit = "h" if one.get("days") else "m"
        only = folder / f"{alert}.rules.yml"
        only.write_text(json.dumps({"groups": [{"name": "all", "rules": [rules()[alert]]}]}))
        files.append(folder / f"{alert}.yml")
        files[-1].write_text(json.dumps({"rule_files": [str(only)], "evaluation_interval": f"1{unit}", "tests": tests_of(alert, one, unit)}))
    done = subprocess.run(["promtool", "test", "rules", *files], capture_output=True, text=True)
    assert done.returncode == 0, done.stdout + done.stderr


def test_every_alert_fires_and_is_quiet(tmp_path):
    run_promtool(tmp_path, lambda alert, one, unit: [case(alert, one[kind], kind == "fires", unit) for kind in ("fires", "quiet")])


def test_no_alert_mixes_clusters_of_one_name_in_different_namespaces(tmp_path):
    def within(namespace, told):
        return {f'{name}{{namespace="{namespace}"}}': text for name, text in told.items()}

    def tests_of(alert, one, unit):
        tests = [case(alert, within("prod", one[kind]) | within("staging", one["quiet"]), kind == "fires", unit)
                 for kind in ("fires", "quiet")]
        tests[0]["promql_expr_test"][0]["expr"] = f'count(ALERTS{{alertname="{alert}",alertstate="firing",namespace="prod"}})'
        return tests

    run_promtool(tmp_path, tests_of)


def test_the_charm_misses_lost_units_and_no_removed_ones(tmp_path):
    loader = importlib.machinery.SourceFileLoader("charm_build", os.path.join(paths.ROOT, "deploy", "charm", "build"))
    build = importlib.util.module_from_spec(importlib.util.spec_from_loader(loader.name, loader))
    loader.exec_module(build)
    groups = json.loads(build.rules("alerts.yml"))["groups"]
    only = tmp_path / "rules.yml"
    only.write_text(json.dumps({"groups": [{"name": "all", "rules": [rule for group in groups for rule in group["rules"]
                                                                     if rule["alert"] == "PgherdMemberGone"]}]}))
    told = {"patroni_version": "1x180", "up": "1x180"}
    tests = [case("PgherdMemberGone", {**told, 'patroni_version{name="b",instance="b"}': "1x172 stale", 'up{instance="b"}': "1x172 " + up}, fires, "m")
             for up, fires in (("0x8", True), ("0x3", False))]
    (tmp_path / "tests.yml").write_text(json.dumps({"rule_files": [str(only)], "evaluation_interval": "1m", "tests": tests}))
    done = subprocess.run(["promtool", "test", "rules", tmp_path / "tests.yml"], capture_output=True, text=True)
    assert done.returncode == 0, done.stdout + done.stderr


def test_every_alert_has_a_summary_and_a_section_in_the_guide():
    with open(os.path.join(paths.ROOT, "docs", "operate", "alerts.md")) as file:
        sections = re.findall(r"^### (\w+)\n((?:(?!###).*\n)*)", file.read(), re.M)
    assert sorted(name for name, _ in sections) == sorted(rules())
    for name, text in sections:
        assert all(f"**{part}**" in text for part in ("Means", "Look", "Do")), name
    for name, rule in rules().items():
        assert rule["labels"]["severity"] in ("critical", "warning") and rule["annotations"]["summary"].endswith("."), name


@pytest.mark.parametrize("file", ["alerts.yml"])
def test_promtool_takes_the_rules(file):
    done = subprocess.run(["promtool", "check", "rules", os.path.join(FILES, file)], capture_output=True, text=True)
    assert done.returncode == 0, done.stderr
