"""Runs the programs that make the image. One that fails ends the build with what it has said."""
import os
import pathlib
import shlex
import subprocess
import sys
from collections.abc import Sequence


def run(words: Sequence[str | pathlib.Path], cwd: str | pathlib.Path | None = None, **variables: str) -> str:
    try:
        done = subprocess.run(words, cwd=cwd, env={**os.environ, "LC_ALL": "C", **variables}, stdin=subprocess.DEVNULL,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace", check=False)
    except FileNotFoundError:
        sys.exit(f"cannot build the image: there is no {words[0]} on the PATH")
    if done.returncode:
        sys.exit(f"cannot build the image: {shlex.join(map(str, words))} has failed:\n{done.stdout[-4000:]}")
    return done.stdout
