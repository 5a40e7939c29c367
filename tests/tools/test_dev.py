"""`./dev build` in small checkouts that have the script, the toolchain's settings, and a program of a few lines."""
import os
import pathlib
import shutil
import subprocess

import pytest

from herdtest import paths

pytestmark = pytest.mark.journey

CLANG = next(filter(shutil.which, [*(f"clang++-{version}" for version in range(22, 41)), "clang++"]))
PROJECT = """
cmake_minimum_required(VERSION 4.4)
set(CMAKE_CXX_COMPILER {compiler})
project(small CXX)
include(cmake/PgherdToolchain.cmake)
include_directories(SYSTEM {system})
add_executable(small small.cc)
target_compile_options(small PRIVATE -w "SHELL:-Xclang -fno-pch-timestamp")
target_include_directories(small PRIVATE cmake)
target_precompile_headers(small PRIVATE <precompiled.h> <own.h>)
"""
PROGRAM = """
#include <plain.h>
int main() {
    return PRECOMPILED + PLAIN +
#embed "embedded"
    ;
}
"""


class Machine:
    """System headers, a package database and a compiler cache of its own."""

    def __init__(self, root):
        self.root = root
        self.install("precompiled", 0)
        self.install("plain", 0)

    def install(self, name, value):
        """As dpkg does it: the header has the date from its package."""
        header = self.root / f"include/{name}.h"
        header.parent.mkdir(exist_ok=True)
        header.write_text(f"#define {name.upper()} {value}\n")
        os.utime(header, (1e9, 1e9))
        (self.root / "status").touch()

    def checkout(self, name, compiler=CLANG):
        checkout = self.root / name
        for path in ("dev", "CMakePresets.json", "cmake/PgherdToolchain.cmake", "cmake/cached-compile", ".python-version",
                     "tools/requirements.txt", "tools/toolchain"):
            (checkout / path).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(pathlib.Path(paths.ROOT, path), checkout / path)
        (checkout / "tools/install").symlink_to(shutil.which("true"))
        (checkout / "CMakeLists.txt").write_text(PROJECT.format(compiler=compiler, system=self.root / "include"))
        (checkout / "small.cc").write_text(PROGRAM)
        (checkout / "embedded").write_bytes(b"\0")
        (checkout / "cmake/own.h").touch()
        return checkout

    def build(self, checkout):
        """What the cache has answered, and the program's exit status."""
        log = self.root / "answers"
        log.write_text("")
        environment = {"PATH": os.environ["PATH"], "DPKG_ADMINDIR": str(self.root),
                       "CCACHE_DIR": str(self.root / "cache"), "CCACHE_STATSLOG": str(log)}
        subprocess.run([checkout / "dev", "build"], env=environment, check=True)
        answers = [line for line in log.read_text().splitlines() if line in ("direct_cache_hit", "cache_miss")]
        return answers, subprocess.run([checkout / "build/release/small"], check=False).returncode


def test_the_cache_serves_another_checkout_after_the_first_is_gone(tmp_path):
    machine = Machine(tmp_path)
    first, second = machine.checkout("first"), machine.checkout("another/place")
    assert machine.build(first) == (["cache_miss"] * 2, 0)
    shutil.rmtree(first)

    assert machine.build(second) == (["direct_cache_hit"] * 2, 0)
    assert machine.build(second) == ([], 0)

    (second / "embedded").write_bytes(b"\1")
    assert machine.build(second) == (["cache_miss"], 1)


def test_a_file_that_is_edited_while_it_is_compiled_does_not_poison_the_cache(tmp_path):
    machine, editing = Machine(tmp_path), tmp_path / "editing"
    editing.write_text(f"""#!/bin/sh
{CLANG} "$@" || exit
case "$*" in *small.cc) printf '\\1' >../../embedded ;; esac
""")
    editing.chmod(0o755)
    first, second = (machine.checkout(name, compiler=editing) for name in ("first", "second"))
    assert machine.build(first)[1] == 0

    shutil.copy(first / "embedded", second)
    assert machine.build(second)[1] == 1


def test_a_system_header_compiles_again_only_what_includes_it(tmp_path):
    machine = Machine(tmp_path)
    checkout = machine.checkout("checkout")
    machine.build(checkout)

    machine.install("unrelated", 1)
    assert machine.build(checkout) == ([], 0)
    machine.install("plain", 2)
    assert machine.build(checkout) == (["cache_miss"], 2)
    machine.install("precompiled", 4)
    assert machine.build(checkout) == (["cache_miss"] * 2, 6)


def test_a_checkout_that_was_copied_builds_its_own_sources(tmp_path):
    machine = Machine(tmp_path)
    machine.build(original := machine.checkout("original"))
    copy = shutil.copytree(original, tmp_path / "copy", symlinks=True)
    (copy / "embedded").write_bytes(b"\1")
    assert machine.build(copy)[1] == 1


def test_gcc_is_refused_with_the_reason(tmp_path):
    checkout = Machine(tmp_path).checkout("checkout", compiler="g++")
    done = subprocess.run([checkout / "dev", "build"], capture_output=True, text=True, check=False)
    assert done.returncode == 1 and "GCC miscompiles coroutines" in " ".join(done.stderr.split()), done


def test_the_tests_do_not_inherit_the_repository_of_a_git_hook(tmp_path):
    checkout = Machine(tmp_path).checkout("checkout")
    (checkout / "tools/testrun.py").write_text("import os; print(os.environ.get('GIT_DIR'))")
    said = subprocess.check_output([checkout / "dev", "test"], env={**os.environ, "GIT_DIR": str(tmp_path)}, text=True)
    assert said == "None\n"


def test_the_tests_do_not_inherit_a_strict_umask(tmp_path):
    checkout = Machine(tmp_path).checkout("checkout")
    (checkout / "tools/testrun.py").write_text("import os; print(oct(os.umask(0)))")
    assert subprocess.check_output([checkout / "dev", "test"], umask=0o077, text=True) == "0o22\n"
