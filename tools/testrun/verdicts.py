"""The verdict of each job that has run, under a hash of its inputs.

A failure is never replaced: a job that fails once and then passes with the same inputs has found a fault, in the product or in the test."""
import dataclasses
import datetime
import functools
import json
import os
import pathlib
from collections.abc import Collection

from .jobs import Job, Outcome, Verdict, with_all_they_need
from .sources import Sources

# Variables of the caller with these prefixes change what the tests do.
SETTINGS = ("PGHERD_", "POSTGRES_BIN=", "PEBBLE_PROGRAM=", "LOKI_PROGRAM=", "TEST_APP_CHARM=", "PGBOUNCER_CHARM=",
            "KUBE_", "GTEST_", "SEED=", "HISTORY=", "HISTORIES=", "CI=", "FUZZ_BUILD=",
            "ASAN_OPTIONS=", "LSAN_OPTIONS=", "TSAN_OPTIONS=", "UBSAN_OPTIONS=")


class Verdicts:
    def __init__(self, folder: pathlib.Path, sources: Sources, lacking: Collection[str]) -> None:
        self._folder, self._sources = folder, sources
        self._settings = sorted(lacking), sorted(line for line in map("=".join, os.environ.items()) if line.startswith(SETTINGS))
        self._path = functools.cache(self._find_path)

    def _find_path(self, job: Job) -> pathlib.Path:
        steps = [(step.command, sorted(step.environment.items()), step.limit) for step in with_all_they_need([job])]
        digest = self._sources.digest(job.covers, (steps, self._settings))
        return self._folder / job.file_name / f"{digest}.json"

    def recall(self, job: Job) -> Outcome | None:
        """What came of this job in an earlier run with the same inputs."""
        if not (self._folder / job.file_name).exists() or not self._path(job).exists():
            return None
        try:
            kept = json.loads(self._path(job).read_text())
        except ValueError:
            raise SystemExit(f"dev: {self._path(job)} is damaged; delete it") from None
        verdict, log = Verdict(kept["verdict"]), self._path(job).with_suffix(".log")
        remark = f"at {kept['at']}" + (f", see {os.path.relpath(log, self._folder.parents[1])}" if verdict is Verdict.FAILED else "")
        return Outcome(job, verdict, kept["seconds"], kept["cpu_seconds"], tests=kept["tests"], remark=remark)

    def keep(self, outcome: Outcome) -> Outcome:
        """Returns the outcome that counts."""
        if not outcome.job.covers:
            return outcome
        earlier = self.recall(outcome.job)
        if earlier and earlier.verdict is Verdict.FAILED:
            now = "passed" if outcome.verdict is Verdict.PASSED else outcome.verdict.value
            remark = f"{now} now, but failed with the same code {earlier.remark}"
            return outcome if outcome.verdict is Verdict.FAILED else dataclasses.replace(outcome, verdict=Verdict.FAILED, output="",
                                                                                         remark=remark)
        if outcome.verdict not in (Verdict.PASSED, Verdict.FAILED):
            return outcome
        path = self._path(outcome.job)
        path.parent.mkdir(parents=True, exist_ok=True)
        if outcome.verdict is Verdict.FAILED:
            path.with_suffix(".log").write_text(outcome.output)
        kept = {"verdict": outcome.verdict.value, "at": f"{datetime.datetime.now():%F %R}", "seconds": round(outcome.seconds, 1),
                "cpu_seconds": round(outcome.cpu_seconds, 1), "tests": outcome.tests}
        path.with_suffix(".new").write_text(json.dumps(kept))
        path.with_suffix(".new").replace(path)
        return outcome
