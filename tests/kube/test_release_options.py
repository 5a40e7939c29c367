"""Mistakes in the options of `./dev image` and `./dev release` are refused before anything is built."""
import argparse
import os
import runpy
import subprocess

import pytest

from herdtest import helm, paths
from herdtest.registry import Registry


@pytest.fixture
def healed():
    """It replaces the fixture of conftest.py, which would start a Kubernetes."""


def image(*words):
    return subprocess.run([f"{paths.ROOT}/deploy/image/build", "--versions", *words], capture_output=True, text=True, check=False)


def release(registry, output, *words):
    variables = {**os.environ, "PATH": f"{os.environ['PATH']}:{os.path.dirname(helm.program())}", "no_proxy": "127.0.0.1"}
    return subprocess.run([f"{paths.ROOT}/deploy/release/publish", "--check", "--registry", f"{registry}/team", "--output", output, *words],
                          env=variables, capture_output=True, text=True, check=False)


@pytest.fixture(scope="module")
def registry(tmp_path_factory):
    with Registry(tmp_path_factory.mktemp("registry")) as server:
        yield server.name


@pytest.mark.parametrize("name", ["mine", "mine:1", "localhost:5000/pgherd", "Registry.Example/a/b__c:V1.0"])
def test_a_name_needs_no_tag(name):
    assert image("--name", name).stdout == "15 17\n"


@pytest.mark.parametrize(("newest", "source", "required", "builds"), [
    (16, None, False, True), (18, None, False, True), (17, None, False, False), (18, "apt", False, False), (18, None, True, False)])
def test_only_conda_forges_versions_may_fail_their_upgrades(monkeypatch, tmp_path, capsys, newest, source, required, builds):
    monkeypatch.syspath_prepend(f"{paths.ROOT}/deploy/image")
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    recipe = runpy.run_path(f"{paths.ROOT}/deploy/image/build")

    def fail(*_):
        raise recipe["upgrades"].Failed("the cause\n", newest)

    monkeypatch.setattr(recipe["upgrades"], "check", fail)
    options = argparse.Namespace(architecture=recipe["OURS"], source=source, require_upgrades=required)
    if builds:
        recipe["check_upgrades"](options, "upgrades", [], newest)
        assert "warning: the cause" in capsys.readouterr().err
    else:
        with pytest.raises(SystemExit, match="the cause"):
            recipe["check_upgrades"](options, "upgrades", [], newest)


@pytest.mark.parametrize(("words", "cause"), [
    (["--name", "registry.example/PGherd:17"], "lowercase"), (["--name", "a b:c"], "lowercase"),
    (["--extension", "./not-there"], "no directory ./not-there")])
def test_a_mistake_in_an_images_options_is_named(words, cause):
    done = image(*words)
    assert done.returncode == 2 and cause in done.stderr


def test_an_image_with_one_version_can_be_released_beside_the_default(registry, tmp_path):
    done = release(registry, tmp_path, "--plain-http", "--postgres", "18-18")
    assert done.returncode == 0, done.stderr


@pytest.mark.parametrize(("words", "cause"), [([], "Pass --plain-http"), (["--plain-http", "--postgres", "19"], "invalid choice: '19'")])
def test_a_mistake_in_a_releases_options_is_named(registry, tmp_path, words, cause):
    done = release(registry, tmp_path, *words)
    assert done.returncode and cause in done.stderr


def test_a_registry_that_is_down_is_refused(tmp_path):
    done = release(Registry(tmp_path / "never-started").name, tmp_path / "dist", "--plain-http")
    assert done.returncode and "connection refused" in done.stderr


def test_the_output_may_hold_only_an_earlier_release(registry, tmp_path):
    (tmp_path / "SHA256SUMS").write_text("0123  old.deb\n")
    (tmp_path / "old.deb").touch()
    assert release(registry, tmp_path, "--plain-http").returncode == 0
    assert "Not a directory" in release(registry, tmp_path / "old.deb/dist", "--plain-http").stderr
    (tmp_path / "notes.txt").touch()
    assert "not from a release: notes.txt" in release(registry, tmp_path, "--plain-http").stderr
