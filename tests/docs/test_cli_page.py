"""docs/reference/cli.md is the help of every command. REWRITE=1 writes the page."""
import os
import re
import subprocess
from pathlib import Path

import pytest

from herdtest import paths

pytestmark = pytest.mark.journey
PAGE = Path(paths.ROOT, "docs", "reference", "cli.md")
INTERNAL = ["brain", "machine-service", "apply-rendered", "first-data", "fetch-wal", "installed-files"]
INTRODUCTION = f"""\
# Command line

This page is generated from the `--help` of every command. Notes that several subcommands share are shown once.
A *SPEC* is a [cluster spec](cluster-spec.md).

Under the names `patronictl`, `pebble` and `prometheus-pgbouncer-exporter`, for example through a symbolic link,
the program acts as `pgherd ctl`, `pgherd supervisor` and `pgherd exporter`.
The commands {", ".join(f"`{name}`" for name in INTERNAL)} are internal: only pgherd itself runs them.
"""


def output(words, environment):
    done = subprocess.run([paths.PGHERD, *words], env=environment, stdin=subprocess.DEVNULL, capture_output=True, encoding="utf-8",
                          timeout=60, check=False)
    assert (done.returncode, done.stderr) == (0, ""), words
    return done.stdout.rstrip()


def commands_in(listing):
    """The names in a list of commands, each of which must have a summary."""
    rows = [line.split(maxsplit=1) for line in listing.splitlines() if re.match(r"  \S", line)]
    assert [row for row in rows if len(row) == 1] == [], "these commands have no summary"
    return [row[0] for row in rows]


def help_below(words, text, environment):
    texts = {}
    for name in commands_in("".join(part for part in text.split("\n\n") if part.startswith("Commands:"))):
        own = texts[(*words, name)] = output([*words, name, "--help"], environment)
        if own != text:
            texts |= help_below((*words, name), own, environment)
    return texts


def all_help(environment):
    """The help of every command and subcommand, by the words that follow `pgherd`."""
    overview = output(["--help"], environment)
    texts = {(): overview}
    for command in commands_in(overview.split("\n\n")[2]):
        text = output(["help", command], environment)
        if text == overview:  # it has no help of its own
            continue
        texts[(command,)] = text
        if command == "supervisor":
            listing = output([command, "help", "--all"], environment).split("\n\n")[-1]
            texts |= {(command, name): output([command, "help", name], environment) for name in commands_in(listing)}
        else:
            texts |= help_below((command,), text, environment)
    return texts


def without_shared_notes(text, earlier):
    """Drops the last paragraphs of a help text as long as an earlier one has them too."""
    paragraphs = text.split("\n\n")
    shown = {paragraph for other in earlier for paragraph in other.split("\n\n")}
    while len(paragraphs) > 2 and paragraphs[-1] in shown and not re.search(r"^ +-", paragraphs[-1], re.MULTILINE):
        paragraphs.pop()
    return "\n\n".join(paragraphs)


def page_of(texts):
    def link(words):
        return f"[{words[-1]}](#{'-'.join(['pgherd', *words])})"

    parts = [INTRODUCTION]
    family = {}  # the texts of the current command and of its subcommands so far
    for words, text in texts.items():
        if len(words) == 1:
            family = {}
        parts.append(f"{'#' * max(2, len(words) + 1)} {' '.join(['pgherd', *words])}\n")
        if below := [link(other) for other in texts if other and other[:-1] == words]:
            parts.append(f"Commands: {', '.join(below)}.\n")
        same = [other for other in family if family[other] == text]
        parts.append(f"See {link(same[0])}.\n" if same else f"```\n{without_shared_notes(text, family.values())}\n```\n")
        family[words] = text
    return "\n".join(parts)


@pytest.fixture(scope="module")
def texts():
    return all_help({})


def test_the_page_is_the_help_of_every_command(texts):
    assert {("up",), ("ctl", "switchover"), ("supervisor", "exec"), ("container", "rollout")} <= texts.keys()
    if "REWRITE" in os.environ:
        PAGE.write_text(page_of(texts), encoding="utf-8")
    assert PAGE.read_text(encoding="utf-8") == page_of(texts), "run this test with REWRITE=1"


def test_every_option_has_a_description(texts):
    for words, text in texts.items():
        # A long option has its description on the next line. A line after a backslash continues an example.
        rows = re.findall(r"(?<!\\\n)^ {2,6}(-.*(?:\n {20,}\S.*)?)", text, re.MULTILINE)
        assert [row for row in rows if not re.search(r"\S\s{2,}\S", row)] == [], words


def test_only_the_internal_commands_are_hidden():
    source = Path(paths.ROOT, "src", "cli", "main", "app.cc").read_text(encoding="utf-8")
    assert re.findall(r'Command\{\s*"([\w-]+)",\s*"",', source) == INTERNAL


def test_the_help_depends_on_neither_the_environment_nor_the_version(texts, tmp_path):
    places = dict.fromkeys(["HOME", "PGHERD_DIR", "PEBBLE", "PEBBLE_SOCKET", "PGDATA", "XDG_CONFIG_HOME"], str(tmp_path))
    assert all_help(places | {"USER": "somebody", "TERM": "xterm-256color", "COLUMNS": "40", "LANG": "de_DE.UTF-8"}) == texts
    version = output(["version"], {}).split()[1]
    assert not re.search(rf"(?<![\d.]){re.escape(version)}(?!\.?\d)", page_of(texts))
