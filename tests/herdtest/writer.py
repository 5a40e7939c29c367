"""`pgherd writes` beside a fault, and its report."""
import json
import os
import re
import signal
import subprocess

from . import paths, processes
from .waiting import wait_for


class Writer:
    def __init__(self, host, dsn, directory, number, interval="10ms", table="pgherd_writes", patience="2s", duration="600s",
                 connect_timeout="300ms"):
        self.connect_timeout = connect_timeout
        self.host, self.dsn, self.interval, self.table, self.patience, self.duration = host, dsn, interval, f"{table}_{number}", patience, duration
        self.report_file = os.path.join(directory, f"writes-{number}.json")
        self.log_file = os.path.join(directory, f"writes-{number}.log")
        self.process = None

    def start(self):
        log = open(self.log_file, "wb")
        self.process = subprocess.Popen(
            self.host.command([paths.PGHERD, "writes", "--dsn", self.dsn, "--interval", self.interval, "--table", self.table,
                               "--statement-timeout", self.patience, "--connect-timeout", self.connect_timeout,
                               "--duration", self.duration, "--report", self.report_file, "--progress"]),
            stdout=log, stderr=log, stdin=subprocess.DEVNULL)
        log.close()
        wait_for("the first acknowledged writes", lambda: os.path.getsize(self.log_file) > 0, 30)
        return self

    def _counts(self):
        """How many writes had been acknowledged, for each second so far."""
        with open(self.log_file) as log:
            return re.findall(r" s: (\d+) acknowledged", log.read())

    def wait_for_a_write(self, deadline=60):
        """Waits for a write that is acknowledged after this call."""
        known = len(self._counts())
        wait_for("an acknowledged write", lambda: len(set(self._counts()[known:])) > 1, deadline)

    def finish(self, deadline=60):
        """Ends the writing and gives the report."""
        processes.send(self.process.pid, signal.SIGINT)
        self.process.wait(deadline)
        with open(self.report_file) as report, open(self.log_file) as log:
            text = report.read()
            assert text, f"no report; exit {self.process.returncode}: {log.read()[-2000:]}"
        return json.loads(text)

    def kill(self):
        if self.process and self.process.poll() is None:
            processes.end(self.process, 5)
