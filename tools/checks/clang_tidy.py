"""usage: tools/check clang-tidy [--all | FILE…]

Without arguments: the new files, and the modules where a mistake costs most. Files are read as the release build compiles them, a
module as one file, and only findings in the chosen files count. What has passed with the same input before, in any checkout, is not
read again."""
import collections
import concurrent.futures
import functools
import hashlib
import json
import os
import pathlib
import re
import shlex
import subprocess
import sys
from collections.abc import Mapping, Sequence

from . import files

BUILD = pathlib.Path("build/release")
PASSED = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache"), "pgherd/clang-tidy")
# Their command has the macros that the helpers of tests use.
SOME_TESTS = str(BUILD / "unity/src/lib/base/tests.cc")
# What decides, and what starts and ends processes.
ALWAYS = ("lib/base", "lib/process", "postgres/guard", "supervisor/plan", "agent/syncrep", "agent/ha")


def compile_commands(build: pathlib.Path) -> dict[str, list[str]]:
    """The compiler and its options for each source, without precompiled headers."""
    commands = {}
    for entry in json.loads((build / "compile_commands.json").read_text()):
        words = shlex.split(re.sub(r"-Xclang -include(-pch)? -Xclang \S+", "", entry["command"]))
        compiler = next(at for at, word in enumerate(words) if "clang++" in word)
        commands[os.path.relpath(entry["file"])] = words[compiler:words.index("-o")]
    return commands


def unit_of(path: str, commands: Mapping[str, Sequence[str]]) -> tuple[str, Sequence[str]]:
    """The source to read for a file, and its command. What no target of this build compiles takes the command of a neighbour."""
    folder = os.path.dirname(path)
    module = "sim" if folder == "sim/postgres" else folder  # the model is compiled with the simulator
    whole_module = str(BUILD / "unity" / f"{module}.cc")
    if path in commands:
        return path, commands[path]
    if whole_module in commands and _is_part_of(path, whole_module, commands[whole_module]):
        return whole_module, commands[whole_module]
    neighbour = next((command for source, command in commands.items() if os.path.dirname(source) == folder), None)
    return path, [*(neighbour or commands[SOME_TESTS]), "-Isrc", "-xc++", "-Wno-pragma-once-outside-header", "-Wno-unused"]


def _is_part_of(path: str, source: str, command: Sequence[str]) -> bool:
    """A module's sources are; a header may be for other modules only."""
    return path.endswith(".cc") or _tail(path) in _included_by(source, tuple(command))


@functools.cache
def _included_by(source: str, command: tuple[str, ...]) -> str:
    return subprocess.run([*command, "-MM", source], stdout=subprocess.PIPE, text=True, check=False).stdout


def _tail(path: str) -> str:
    """How its path ends also below the include root of its module."""
    return path.removeprefix("src")


def findings(source: str, command: Sequence[str], chosen: Sequence[str]) -> str:
    only = json.dumps([{"name": _tail(path)} for path in chosen])
    program = os.path.basename(command[0]).replace("clang++", "clang-tidy")
    text = subprocess.run([*command, "-E", "-C", "-dD", source], capture_output=True, check=False).stdout
    everything = pathlib.Path(".clang-tidy").read_bytes() + shlex.join([*command, only]).encode() + text
    passed = PASSED / hashlib.sha256(everything.replace(os.getcwdb(), b"")).hexdigest()
    if passed.exists():
        return ""
    done = subprocess.run([program, "--quiet", "--config-file=.clang-tidy", f"--line-filter={only}", source, "--", *command[1:]],
                          capture_output=True, text=True, check=False)
    if done.returncode:
        return f"{source}:\n{done.stdout}{done.stderr}"
    PASSED.mkdir(parents=True, exist_ok=True)
    passed.touch()
    return ""


def choose(words: Sequence[str]) -> list[str]:
    if words and words != ["--all"]:
        return [os.path.relpath(word) for word in words]
    sources = [path for path in files.all_files() if path.endswith(".cc")]
    if words:
        old = [path for path in sources if path.startswith(("src/", "sim/")) and "/tests/" not in path]
    else:
        old = [path for path in sources if os.path.dirname(path).removeprefix("src/") in ALWAYS]
    return sorted({*old, *filter(files.is_cpp, files.new_files())})


def main(words: Sequence[str]) -> int:
    commands = compile_commands(BUILD)
    units: dict[tuple[str, tuple[str, ...]], list[str]] = collections.defaultdict(list)
    for path in choose(words):
        source, command = unit_of(path, commands)
        units[source, tuple(command)].append(path)
    with concurrent.futures.ThreadPoolExecutor(int(os.environ.get("DEV_JOBS") or len(os.sched_getaffinity(0)))) as pool:
        found = [text for text in pool.map(lambda unit: findings(unit[0], unit[1], units[unit]), units) if text]
    print(*found or [f"clang-tidy: no finding in {sum(map(len, units.values()))} files"], sep="\n")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
