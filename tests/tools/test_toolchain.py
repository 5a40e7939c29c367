"""tools/toolchain takes the machine's tools where they are new enough, and fetches the others once. micromamba is a stand-in here."""
import os
import pathlib
import shutil
import subprocess

import pytest

from herdtest import paths
from herdtest.namespaces import sh

pytestmark = pytest.mark.journey


@pytest.fixture
def programs(tmp_path):
    """A folder for the PATH of an ordinary user, with the shell's usual tools."""
    folder = tmp_path / "bin"
    folder.mkdir()
    for name in ("bash", "cat", "cut", "dirname", "flock", "ln", "mkdir", "rm", "sha256sum", "sort", "touch", "uname"):
        (folder / name).symlink_to(shutil.which(name))
    add(folder, "id", "echo 1000")
    return folder


def add(programs, name, script):
    (programs / name).write_text(f"#!/bin/sh\n{script}\n")
    (programs / name).chmod(0o755)


def add_versions(programs, gcc, cmake):
    add(programs, "g++", f"echo {gcc}")
    add(programs, "cmake", f"echo cmake version {cmake}")


def add_micromamba(programs, status=0):
    """Returns the file in which it lists the packages that it is asked for."""
    asked = programs.parent / "asked"
    add(programs, "micromamba", f'mkdir -p "$5"; echo "$9" >>{asked}; echo some output; exit {status}')
    return asked


def toolchain(programs, part):
    return subprocess.run([os.path.join(paths.ROOT, "tools/toolchain"), part], env={"PATH": str(programs), "HOME": str(programs.parent)},
                          capture_output=True, text=True, check=False)


@pytest.mark.parametrize(("gcc", "cmake"), [("16.2.0", "4.4.0"), ("17", "4.10.1")])
def test_tools_that_are_new_enough_leave_the_path_as_it_is(programs, gcc, cmake):
    add_versions(programs, gcc, cmake)
    assert toolchain(programs, "c++").stdout == f"{programs}\n"


def test_only_what_is_too_old_is_fetched_and_only_once(programs):
    add_versions(programs, "16.2.0", "3.25.1")
    asked = add_micromamba(programs)
    for _ in range(2):
        assert toolchain(programs, "c++").stdout == f"{programs.parent}/.cache/pgherd/toolchain/cmake-4.4/front:{programs}\n"
    assert asked.read_text() == "cmake=4.4\n"


def test_a_fetch_that_failed_is_repeated(programs):
    add_versions(programs, "16.2.0", "3.25.1")
    add_micromamba(programs, status=1)
    done = toolchain(programs, "c++")
    assert (done.returncode, done.stdout) == (1, "")
    asked = add_micromamba(programs)
    assert toolchain(programs, "c++").returncode == 0
    assert asked.read_text() == "cmake=4.4\n" * 2


@pytest.mark.parametrize(("part", "missing"), [("c++", "GCC 16"), ("python", "Python 3.15")])
def test_without_micromamba_the_missing_tool_is_named(programs, part, missing):
    add_versions(programs, "12", "4.4.0")
    done = toolchain(programs, part)
    assert (done.returncode, done.stdout) == (1, "")
    assert f"{missing} is not on the PATH, nor is micromamba" in done.stderr


def add_python(programs, version):
    """Its environments link to it, as real ones do."""
    real = programs / f"python{version}"
    add(programs, real.name, f'[ "$1" = -c ] && echo {real} && exit\n'
                             f'mkdir -p "$3/bin"; ln -s {real} "$3/bin/python3"; ln -s /bin/true "$3/bin/pip"')
    (programs / "python3.15").unlink(missing_ok=True)
    (programs / "python3.15").symlink_to(real)
    return real


def test_the_environment_is_made_again_when_its_python_is_gone(programs):
    former = add_python(programs, "3.15.0")
    assert toolchain(programs, "python").returncode == 0
    former.unlink()
    present = add_python(programs, "3.15.1")
    found = shutil.which("python3", path=toolchain(programs, "python").stdout.strip())
    assert found and os.path.realpath(found) == str(present)


def test_a_build_follows_a_gcc_that_has_moved_to_a_folder_with_a_space(programs, tmp_path):
    libgcc = pathlib.Path(sh(shutil.which("g++-16") or "g++", "-print-libgcc-file-name").strip()).resolve()
    real_prefix = libgcc.parents[4]  # of lib/gcc/TARGET/VERSION/libgcc.a

    def install_gcc(prefix):
        prefix.symlink_to(real_prefix)
        add(programs, "g++-16", f"echo '{prefix / libgcc.relative_to(real_prefix)}'")

    (tmp_path / "main.cc").write_text("#include <version>\nstatic_assert(_GLIBCXX_RELEASE >= 16);\nint main() {}\n")
    (tmp_path / "CMakeLists.txt").write_text("cmake_minimum_required(VERSION 4.4)\nproject(probe CXX)\n"
                                             f'include("{paths.ROOT}/cmake/PgherdToolchain.cmake")\nadd_executable(probe main.cc)\n')
    clang = next(filter(None, (shutil.which(f"clang++-{version}") for version in range(22, 41))))
    build = str(tmp_path / "build")
    install_gcc(tmp_path / "former")
    sh("cmake", "-G", "Ninja", "-S", str(tmp_path), "-B", build, f"-DCMAKE_CXX_COMPILER={clang}", "-DCMAKE_CXX_COMPILER_LAUNCHER=",
       f"-DPGHERD_GCC={programs / 'g++-16'}")
    (tmp_path / "former").unlink()
    install_gcc(tmp_path / "new one")
    sh("cmake", "--build", build)
    sh(f"{build}/probe")
