"""The build finds its commit, and the program and each member tell it."""
import contextlib
import os
import pathlib
import re
import shutil

import pytest

from herdtest import paths
from herdtest.cluster import Cluster
from herdtest.local import pgherd
from herdtest.namespaces import sh

ROOT = pathlib.Path(paths.ROOT)
SCRIPT = "cmake/PgherdCommit.cmake"
VERSION = re.search(r"^project\(pgherd VERSION (\S+)", (ROOT / "CMakeLists.txt").read_text(), re.M)[1]


def told():
    text = pgherd("version").stdout
    line = re.fullmatch(r"pgherd (\S+) \(compatible with Patroni 4\.1\.0\) commit ([0-9a-f]{7}(?:-dirty)?|unknown)\n", text)
    assert line, text
    return line.groups()


def test_the_program_and_its_supervisor_tell_the_version_of_the_project():
    assert told()[0] == VERSION
    assert pgherd("supervisor", "version", "--client").stdout == f"v{VERSION}\n"


def test_a_member_tells_its_build(tmp_path):
    version, commit = told()
    with contextlib.closing(Cluster(names=("a",), store="sqlite")) as cluster:
        member = cluster.start()["a"]
        titles, cells = (line.split("\t") for line in sh(*cluster.ctl("list", "--extended", "--format", "tsv")).splitlines())
        assert (titles[-1], cells[-1]) == ("Build", f"{version}+{commit}")
        metric = f'pgherd_build_info{{scope="test",name="a",version="{version}",commit="{commit}"}} 1'
        assert metric in member.request("GET", "/metrics")[1].splitlines()
        sh(*cluster.ctl("report", "--output", str(tmp_path / "report")))
        assert f"=== written by\npgherd {version}+{commit}\n" in (tmp_path / "report").read_text()
        # Patroni's tools take these for a version of Patroni.
        assert member.status()["patroni"]["version"] == "4.1.0"
        assert re.fullmatch(r"a: Patroni 4\.1\.0 PostgreSQL [\d.]+\n", sh(*cluster.ctl("version")))


def git(tree, *words):
    return sh("git", "-C", str(tree), "-c", "user.name=test", "-c", "user.email=test@example.com", "-c", "commit.gpgsign=false", *words)


@pytest.fixture
def checkout(tmp_path):
    tree = tmp_path / "checkout"
    for folder in ("cmake", "src"):
        (tree / folder).mkdir(parents=True)
    # In an archive of pgherd the script has a hash already.
    (tree / SCRIPT).write_text(re.sub(r'set\(hash "\w+"\)', 'set(hash "$Format' + ':%H$")', (ROOT / SCRIPT).read_text()))
    shutil.copy(ROOT / ".gitattributes", tree)
    (tree / "src" / "a.cc").write_text("first")
    git(tree, "init")
    git(tree, "add", ".")
    git(tree, "commit", "-m", "First")
    return tree


def head(tree):
    return git(tree, "rev-parse", "HEAD")[:7]


def commit_of(tree):
    header = tree.with_suffix(".h")
    sh("cmake", f"-DSOURCE={tree}", f"-DHEADER={header}", "-P", str(tree / SCRIPT))
    return re.fullmatch(r'#define PGHERD_COMMIT "(.*)"\n', header.read_text())[1]


def test_the_header_is_written_only_when_the_commit_changes(checkout):
    first = commit_of(checkout)
    assert first == head(checkout)
    os.utime(checkout.with_suffix(".h"), (0, 0))
    commit_of(checkout)
    assert checkout.with_suffix(".h").stat().st_mtime == 0
    git(checkout, "commit", "--allow-empty", "-m", "Second")
    assert commit_of(checkout) == head(checkout) != first


@pytest.mark.parametrize(("folder", "file", "mark"), [("src", "a.cc", "-dirty"), ("src", "new.cc", "-dirty"), (".", "my.yml", "")])
def test_changed_sources_are_marked(checkout, folder, file, mark):
    (checkout / folder / file).write_text("changed")
    assert commit_of(checkout) == head(checkout) + mark


def test_root_reads_the_checkout_of_another_user_and_leaves_it_to_that_user(checkout):
    expected = head(checkout)
    sh("chown", "-R", "postgres", str(checkout))
    os.utime(checkout / "src" / "a.cc", (0, 0))  # git would like to note that in its index
    assert commit_of(checkout) == expected
    assert {path.owner() for path in checkout.rglob("*")} == {"postgres"}


def test_an_archive_of_git_knows_its_commit(checkout, tmp_path):
    git(checkout, "archive", "--prefix=archive/", "--output", str(tmp_path / "archive.tar"), "HEAD")
    sh("tar", "--extract", "--file", str(tmp_path / "archive.tar"), "--directory", str(tmp_path))
    assert commit_of(tmp_path / "archive") == head(checkout)


def test_a_plain_copy_does_not_take_the_commit_of_a_repository_around_it(checkout):
    shutil.copytree(checkout / "cmake", checkout / "copy" / "cmake")
    assert commit_of(checkout / "copy") == "unknown"
