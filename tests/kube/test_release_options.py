"""Mistakes in the options of `./dev image` and `./dev release` are refused before anything is built."""
import os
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


@pytest.mark.parametrize(("words", "cause"), [
    (["--name", "registry.example/PGherd:17"], "lowercase"), (["--name", "a b:c"], "lowercase"),
    (["--extension", "./not-there"], "no directory ./not-there")])
def test_a_mistake_in_an_images_options_is_named(words, cause):
    done = image(*words)
    assert done.returncode == 2 and cause in done.stderr


def test_an_image_with_one_version_can_be_released_beside_the_default(registry, tmp_path):
    done = release(registry, tmp_path, "--plain-http", "--postgres", "18-18")
    assert done.returncode == 0, done.stderr


@pytest.mark.parametrize(("words", "cause"), [([], "Pass --plain-http"), (["--plain-http", "--postgres", "19"], "invalid choice: 19")])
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
