"""What the Debian package holds and what its scripts do. `./dev package` makes it."""
import gzip
import os
import pathlib
import re
import shlex
import subprocess

import pytest

from herdtest import paths
from herdtest.fresh_debian import field, package
from herdtest.local import pgherd

ROOT = pathlib.Path(paths.ROOT)


def output(*words, **environment):
    """What a command prints. It must not complain."""
    done = subprocess.run(words, env=os.environ | environment, capture_output=True, text=True, check=False)
    assert (done.returncode, done.stderr) == (0, ""), words
    return done.stdout


@pytest.fixture(scope="module")
def unpacked(tmp_path_factory):
    folder = tmp_path_factory.mktemp("package") / "root"
    output("dpkg-deb", "--raw-extract", package(), folder)
    return folder


def files_below(folder):
    """By their names and with their content as they are before compression."""
    found = {str(path.relative_to(folder)): path.read_bytes() for path in folder.rglob("*") if path.is_file()}
    return {name.removesuffix(".gz"): gzip.decompress(data) if name.endswith(".gz") else data for name, data in found.items()}


def rows(*command):
    """The first word of each row in the command's help: commands, options and words."""
    return re.findall(r"^  (?!pgherd )([a-z-][^\s,]*)", pgherd(*command, "--help").stdout, re.MULTILINE)


def test_cmake_installs_what_the_package_holds(unpacked, tmp_path):
    output("cmake", "--install", ROOT / "build/release", "--prefix", "/opt/herd", DESTDIR=str(tmp_path))
    installed, packed = files_below(tmp_path / "opt/herd"), files_below(unpacked / "usr")
    packed["share/zsh/site-functions/_pgherd"] = packed.pop("share/zsh/vendor-completions/_pgherd")
    del packed["share/doc/pgherd/changelog"]
    assert sorted(installed) == sorted(packed)
    # Debian strips a little more.
    assert {name for name in installed if installed[name] != packed[name]} <= {"bin/pgherd", "bin/kubectl-pgherd"}
    assert output(tmp_path / "opt/herd/bin/pgherd", "version") == output(unpacked / "usr/bin/pgherd", "version")


def test_it_has_the_rules_the_dashboards_the_schema_and_examples_that_are_valid(unpacked):
    program, share = unpacked / "usr/bin/pgherd", unpacked / "usr/share"
    assert files_below(share / "pgherd/monitoring") == files_below(ROOT / "deploy/monitoring")
    assert (share / "pgherd/cluster.schema.json").read_text() == output(program, "check", "--schema")
    output(program, "check", share / "doc/pgherd/examples/shop.yml")
    assert output(program, "version").split()[1] == field("Version")


def test_it_takes_no_name_of_patroni_or_pebble(unpacked):
    assert sorted(os.listdir(unpacked / "usr/bin")) == ["kubectl-pgherd", "pgherd"]
    assert [name for name in files_below(unpacked) if "pgherd" not in name and not name.startswith("DEBIAN/")] == []


def test_the_plugin_for_kubectl_is_a_link_to_the_program(unpacked):
    assert os.readlink(unpacked / "usr/bin/kubectl-pgherd") == "pgherd"
    assert "usage: kubectl pgherd" in output(unpacked / "usr/bin/kubectl-pgherd", "--help")


def test_the_program_is_hardened_and_its_c_libraries_are_shared_and_declared(unpacked):
    elf = output("readelf", "--wide", "--dynamic", "--program-headers", "--dyn-syms", unpacked / "usr/bin/pgherd")
    for sign in ("Flags: NOW PIE", "GNU_RELRO", "__stack_chk_fail"):
        assert sign in elf
    assert "RUNPATH" not in elf
    assert re.search(r"GNU_STACK .* RW ", elf)
    for library in ("libpq", "libsqlite3", "libcrypt", "libssl"):
        assert f"Shared library: [{library}.so" in elf
        assert f", {library}" in field("Depends")
    assert "libstdc++" not in output("ldd", unpacked / "usr/bin/pgherd")  # the system's may be too old


def test_its_unit_is_the_one_that_render_writes_with_a_check_of_the_address(unpacked):
    rendered = pgherd("render", "--for", "systemd", "--etcd", "etcd", *(f"--machine={name}={name}" for name in "abc")).stdout
    unit = (unpacked / "usr/lib/systemd/system/pgherd.service").read_text()
    assert "ExecStart=pgherd supervisor run" in unit
    unit, checks = re.subn(r"#.*\nExecStartPre=pgherd machine-service --check\n", "", unit)
    assert checks == 1
    assert re.sub(r"(Description=.*: ).*", r"\1member a of cluster pg", unit) in rendered


def test_the_man_pages_have_every_command_and_option(unpacked):
    def page(name):
        return output("man", "--warnings", "--local-file", unpacked / f"usr/share/man/man1/{name}.1.gz", MANWIDTH="200", LC_ALL="C.UTF-8")

    assert set(rows()) <= set(page("pgherd").split())
    for command in set(rows()) - {"help", "version"}:
        assert set(rows(command)) - {"-h"} <= set(re.split(r"[\s,]+", page(f"pgherd-{command}"))), command
    assert "pgherd ctl restore --to '2026-12-17 21:30:00+01:00'" in page("pgherd-ctl")
    assert {"--log-dir", "add-identities", "--abs-time"} <= set(page("pgherd-supervisor").split())


def test_bash_completes_commands_options_and_choices(unpacked):
    script = unpacked / "usr/share/bash-completion/completions/pgherd"
    assert pgherd("ctl", "completion", "bash").stdout == script.read_text()

    def offered(line):
        words = line.split(" ")
        return output("bash", "-c", f"source {script}; COMP_WORDS=({shlex.join(words)}); COMP_CWORD={len(words) - 1}; _pgherd; "
                                    'echo "${COMPREPLY[@]}"').split()

    assert offered("pgherd ") == rows()
    assert offered("pgherd ctl ") == [row for row in rows("ctl") if not row.startswith("-")]
    assert offered("pgherd up --de") == ["--detach"]
    assert offered("pgherd ctl --scope list sw") == ["switchover"]
    assert offered("pgherd ctl --dir = x list --sc") == ["--scope"]
    assert offered("pgherd ctl list --format ") == ["pretty", "tsv", "json", "yaml"]
    assert offered("pgherd ctl cancel res") == ["restore", "restart"]
    assert offered("pgherd supervisor checks --level ") == ["alive", "ready"]


@pytest.mark.parametrize(("words", "active", "expected"), [
    (["postinst", "configure", ""], False, ["--system daemon-reload"]),
    (["postinst", "configure", "0.1.0"], True, ["--system daemon-reload"]),
    (["postrm", "upgrade", "9.0.0"], True, []),
    (["postrm", "remove"], True, ["--quiet is-active pgherd.service"]),
    (["postrm", "remove"], False, ["--quiet is-active pgherd.service", "--system daemon-reload"]),
    (["postrm", "purge"], True, [])])
@pytest.mark.needs("namespaces")
def test_its_scripts_start_and_stop_nothing(unpacked, tmp_path, words, active, expected):
    assert sorted(os.listdir(unpacked / "DEBIAN")) == ["conffiles", "control", "md5sums", "postinst", "postrm"]
    (tmp_path / "calls").touch()
    for name in ("systemctl", "deb-systemd-invoke", "deb-systemd-helper", "invoke-rc.d"):
        (tmp_path / name).write_text(f'#!/bin/sh\necho "$*" >>{tmp_path}/calls\nexit {0 if active else 3}\n')
        (tmp_path / name).chmod(0o755)
    output("unshare", "--mount", "sh", "-ec", 'mount -t tmpfs none /run; mkdir -p /run/systemd/system; "$@"', "sh",
           unpacked / "DEBIAN" / words[0], *words[1:], PATH=f"{tmp_path}:{os.environ['PATH']}")
    assert (tmp_path / "calls").read_text().splitlines() == expected
