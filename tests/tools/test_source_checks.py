"""Each check of the sources can fail."""
import os
import pathlib
import shutil
import subprocess

import pytest

from checks import clang_tidy, definitions, files, python_lint
from checks import paths as named_paths
from herdtest import paths


def git(*words):
    return subprocess.run(["git", "-c", "user.name=test", "-c", "user.email=test@example.org", *words], check=True, capture_output=True,
                          text=True).stdout.strip()


def commit():
    git("add", "--all")
    git("commit", "--message=change")
    return git("rev-parse", "HEAD")


def test_a_moved_file_is_not_new_even_if_it_is_rewritten_later(checkout):
    for name in ("stays", "moves", "goes"):
        checkout(name, f"{name}\n" * 20)
    release = commit()
    git("mv", "moves", "moved")
    git("rm", "goes")
    checkout("added", "added\n")
    commit()
    checkout("moved", "other text\n")
    checkout("goes", "another file of that name\n")
    commit()
    git("mv", "moved", "moved again")
    checkout("untracked", "")
    assert files.new_files(release) == ["added", "goes", "untracked"]


def test_a_clone_without_the_release_is_refused(checkout):
    with pytest.raises(SystemExit, match="unshallow"):
        files.new_files()


@pytest.mark.parametrize(("name", "text", "passes_as_old", "passes_as_new"), [
    ("tools/typed.py", "def f(x: int) -> int:\n    return x\n", True, True),
    ("tools/untyped.py", "def f(x):\n    return x\n", True, False),
    ("tools/script", "#!/usr/bin/env python3\nNUMBER: int = 'text'\n", True, False),
    ("tests/test_untyped.py", "def f(x):\n    return x\n", True, True),
    ("tests/test_sloppy.py", "def f(x=[]):\n    return x\n", True, False),
    ("tests/test_wrong.py", "print(nobody)\n", False, False)])
def test_new_python_meets_ruff_and_outside_of_tests_mypy(checkout, name, text, passes_as_old, passes_as_new):
    shutil.copy(os.path.join(paths.ROOT, "pyproject.toml"), ".")
    assert files.is_python(checkout(name, text))
    assert python_lint.check([name], []) == passes_as_old
    assert python_lint.check([name], [name]) == passes_as_new


@pytest.mark.parametrize("name", ["part.cc", "part.h"])
def test_clang_tidy_reports_a_chosen_file_of_a_module_and_no_other(checkout, name):
    shutil.copy(os.path.join(paths.ROOT, ".clang-tidy"), ".")
    checkout(f"src/lib/some/{name}", "inline bool same(int a) { return a == a; }\n")
    whole = checkout("build/release/unity/src/lib/some.cc", f'#include "lib/some/{name}"\n')
    os.symlink("../../src", "build/release/include")
    commands = {whole: ["clang++-22", "-Ibuild/release/include"]}
    unit = clang_tidy.unit_of(f"src/lib/some/{name}", commands)
    assert clang_tidy.findings(*unit, ["src/lib/some/other.cc"]) == ""
    assert "misc-redundant-expression" in clang_tidy.findings(*unit, [f"src/lib/some/{name}"])


@pytest.mark.parametrize(("name", "text", "finding"), [
    ("docs/page.md", "[a](other.md#tls-and-ca) [b](https://example.org/x) `lib/a.h` `src/lib` `src/*/a.h`\n```\n`gone.h`\n```", None),
    ("docs/page.md", "\n[a](gone.md)", "docs/page.md:2: the link to gone.md leads nowhere"),
    ("docs/page.md", "[a](other.md#gone)", "docs/page.md:1: other.md has no heading for #gone"),
    ("docs/page.md", "`agent/a.h`", "docs/page.md:1: there is no agent/a.h"),
    ("docs/page.md", "`src/li`", "docs/page.md:1: there is no src/li"),
    ("src/lib/b.h", "// See docs/other.md and docs/gone.md.", "src/lib/b.h:1: there is no docs/gone.md")])
def test_links_and_paths_must_exist(checkout, name, text, finding):
    checkout("docs/other.md", "# Other\n## TLS, and `CA`\n")
    checkout("src/lib/a.h", "")
    assert named_paths.findings(checkout(name, text), files.all_files()) == ([finding] if finding else [])


@pytest.mark.parametrize(("first", "second", "name"), [
    ("struct A {", "class A final : public B {", "x::y::A"),
    ("enum class A { one };", "struct [[nodiscard]] A\n    : B {", "x::y::A"),
    ("inline constexpr int kA = 1;", "inline const std::string kA{};", "x::y::kA"),
    ("inline bool a(int b) {", "constexpr bool a(int b) { return b; }", "x::y::a(int b)"),
    ("inline bool a(int b) {", "inline bool a(char b) {", None),
    ("struct A {", "struct A;", None),
    ("struct A {", "struct B {\n    struct A {", None),
    ("struct A {", "namespace z {\nstruct A {};\n}  // namespace z", None),
    ("namespace {\nstruct A {};\n}  // namespace", "namespace {\nstruct A {};\n}  // namespace", None)])
def test_a_name_must_not_be_defined_in_two_files(first, second, name):
    sources = {"a.h": f"namespace x::y {{\n{first}\n", "b.cc": f"namespace x {{\nnamespace y {{\n{second}\n"}
    assert definitions.findings(sources) == ([f"{name} is defined more than once: a.h:2, b.cc:3"] if name else [])


def test_the_build_refuses_a_dependency_against_the_order_of_the_wings(tmp_path):
    for name in ("cmake", "src"):
        shutil.copytree(pathlib.Path(paths.ROOT, name), tmp_path / name)
    for name in ("CMakeLists.txt", "CMakePresets.json"):
        shutil.copy(pathlib.Path(paths.ROOT, name), tmp_path)
    graph = tmp_path / "src/CMakeLists.txt"
    graph.write_text(graph.read_text().replace("NAME steward/policy PURE DEPS", "NAME steward/policy PURE DEPS agent/ha"))
    done = subprocess.run(["cmake", "--preset", "release"], cwd=tmp_path, capture_output=True, text=True, check=False)
    assert done.returncode != 0
    assert "module steward/policy depends on agent/ha, but the wing steward may use only" in " ".join(done.stderr.split())
