"""tools/install chooses packages by what apt offers, and without apt names what is missing. Nothing is installed here."""
import os
import shutil
import subprocess

import pytest

from herdtest import paths

pytestmark = pytest.mark.journey
NOBLE = {"clang": "clang-18", "libboost-dev": "libboost1.83-dev", "postgresql": "postgresql-16"}
OFFERED = "clang-18 clang-22 clang-23 clang-format-22 libboost1.74-dev libboost1.83-dev libboost1.88-dev postgresql-14 postgresql-16"


@pytest.fixture
def programs(tmp_path):
    """A folder for the PATH with the shell's usual tools, and without apt or a compiler."""
    for name in ("bash", "cut", "dirname", "dpkg", "env", "flock", "grep", "id", "sed", "sort"):
        (tmp_path / name).symlink_to(shutil.which(name))
    return tmp_path


def add(programs, name, script):
    (programs / name).write_text(f"#!/bin/sh\n{script}\n")
    (programs / name).chmod(0o755)


def add_apt(programs, defaults, offered, installed):
    depends = "".join(f'"depends {name}") echo "  Depends: {package}" ;; ' for name, package in defaults.items())
    add(programs, "apt-cache", f'case "$1 $3" in {depends}pkgnames*) printf "%s\\n" {offered} ;; esac')
    add(programs, "dpkg-query", f'printf "ii  %s:amd64\\n" bash {installed}')
    add(programs, "apt-get", "")


def install(programs, *words):
    return subprocess.run([os.path.join(paths.ROOT, "tools/install"), *words], env={"PATH": str(programs)}, capture_output=True, text=True,
                          check=False)


@pytest.mark.parametrize(("defaults", "installed", "expected"), [
    (NOBLE, "", "clang-22 libboost-json1.83-dev postgresql-16-pgaudit"),
    (NOBLE, "clang-18 libboost1.74-dev postgresql-13", "clang-22 libboost-json1.83-dev postgresql-16-pgaudit"),
    (NOBLE, "clang-23 libboost1.88-dev postgresql-14", "clang-23 libboost-json1.88-dev postgresql-14-pgaudit"),
    ({**NOBLE, "clang": "clang-23", "libboost-dev": "libboost1.74-dev"}, "", "clang-23 libboost-json1.83-dev postgresql-16-pgaudit"),
    (NOBLE, "postgresql-14 postgresql-16", "postgresql-16-pgaudit"),
    ({**NOBLE, "postgresql": "postgresql-20"}, "", "postgresql-16-pgaudit")])
def test_an_installed_version_comes_before_the_default_and_that_before_any_other(programs, defaults, installed, expected):
    add_apt(programs, defaults, OFFERED, installed)
    done = install(programs, "--list", "build", "libraries", "run")
    assert set(expected.split()) <= set(done.stdout.split()), done
    assert "{" not in done.stdout


def test_a_system_whose_compilers_are_too_old_is_refused_by_name(programs):
    add_apt(programs, NOBLE, "clang-18", "")
    done = install(programs, "--list", "build")
    assert (done.returncode, done.stdout) == (1, "")
    assert "no version of clang from 22 on" in done.stderr


def test_without_apt_all_that_is_missing_is_named_and_what_is_optional_is_not(programs):
    add(programs, "cmake", "")
    add(programs, "clang++-23", "! grep -q yaml-cpp")  # it finds every header but this one
    done = install(programs, "build", "libraries")
    assert (done.returncode, [line.split()[0] for line in done.stderr.splitlines()[1:]]) == (1, ["ninja", "<yaml-cpp/yaml.h>"])
    add(programs, "ninja", "")
    assert install(programs, "build").returncode == 0


def test_an_option_is_not_taken_for_a_package(programs):
    add_apt(programs, NOBLE, OFFERED, "")
    assert install(programs, "--help").stdout.startswith("usage: tools/install")
    assert "there is no option --dry-run" in install(programs, "--dry-run").stderr
