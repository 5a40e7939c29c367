"""The rules for Loki look for texts that PostgreSQL and the agent really write."""
import json
import os
import re

import yaml

from herdtest import paths

# What was written; the rule that it is for, if any.
LINES = {
    '2026-12-18 16:37:59.383 UTC [7001] PANIC:  could not write to file "pg_wal/xlogtemp.7001": No space left on device': "PgherdLogPanic",
    "ERROR:  invalid page in block 7 of relation base/5/16384": "PgherdLogCorruption",
    "WARNING:  page verification failed, calculated checksum 1 but expected 2": "PgherdLogCorruption",
    "ERROR:  out of memory": "PgherdLogOutOfMemory",
    "LOG:  server process (PID 7) was terminated by signal 9: Killed": "PgherdLogOutOfMemory",
    'FATAL:  password authentication failed for user "shop"': "PgherdLogFailedLogins",
    'INFO login-refused: refused a login from ::1: password authentication failed for user "shop"': "PgherdLogFailedLogins",
    'FATAL:  no pg_hba.conf entry for host "10.0.0.9", user "shop", database "shop", no encryption': "PgherdLogFailedLogins",
    "LOG:  checkpoints are occurring too frequently (9 seconds apart)": "PgherdLogCheckpointsTooFrequent",
    "2026-12-18 16:37:59.383 UTC [a] ERROR guard-fenced: the guard terminated the primary because its lease expired": "PgherdLogGuardFenced",
    # The same from log files of PostgreSQL's own, as the steward passes them on.
    '{"time":"2026-12-18T16:37:59.383Z","level":"error","name":"a postgres","event":"postgres","text":"could not write","severity":"PANIC"}': "PgherdLogPanic",
    '2026-12-18 16:37:59.383 UTC [a postgres] ERROR postgres: could not write severity=PANIC pid=7': "PgherdLogPanic",
    '{"level":"error","name":"a postgres","event":"postgres","text":"password authentication failed for user \\"shop\\"","severity":"FATAL"}': "PgherdLogFailedLogins",
    '2026-12-18 16:37:59.383 UTC [a postgres] ERROR postgres: no pg_hba.conf entry for host "10.0.0.9" severity=FATAL': "PgherdLogFailedLogins",
    '{"level":"error","name":"a postgres","event":"postgres","text":"out of memory","severity":"ERROR","detail":"Failed on request"}': "PgherdLogOutOfMemory",
    "LOG:  checkpoint complete: wrote 35 buffers (0.2%); 0 WAL file(s) added": None,
    "FATAL:  the database system is starting up": None,
}


def pattern(rule):
    return json.loads(re.search(r'\|~ ("[^"]+")', rule["expr"])[1])


def test_every_rule_finds_its_lines_and_no_others():
    with open(os.path.join(paths.ROOT, "deploy", "monitoring", "logs.yml")) as file:
        rules = {rule["alert"]: rule for group in yaml.safe_load(file)["groups"] for rule in group["rules"]}
    assert set(rules) == set(filter(None, LINES.values()))
    for line, expected in LINES.items():
        found = [name for name, rule in rules.items() if re.search(pattern(rule), line)]
        assert found == ([expected] if expected else []), line
    for name, rule in rules.items():
        assert rule["labels"]["severity"] in ("critical", "warning") and rule["annotations"]["do"], name
