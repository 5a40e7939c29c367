# Rules for Loki's ruler, for what metrics do not tell. They need the label `scope`, the name of the cluster, which the log target gives
# (docs/operate/monitoring.md). The texts are PostgreSQL's with `lc_messages = C`, as it writes them itself and as the steward passes them on
# from its log files.
groups:
- name: pgherd-logs
  rules:
  - alert: PgherdLogPanic
    expr: 'sum by (scope, pebble_service) (count_over_time({scope=~".+"} |~ "PANIC:  |severity\\W+PANIC" [5m])) > 0'
    labels: {severity: critical}
    annotations: {summary: "PostgreSQL of {{ $labels.pebble_service }} has ended with a PANIC.", do: "Read the line: it names a damaged file, a full or a broken disk. Another member takes over."}
  - alert: PgherdLogCorruption
    expr: 'sum by (scope, pebble_service) (count_over_time({scope=~".+"} |~ "invalid page in block|could not read block|missing chunk number|page verification failed|unexpected data beyond EOF" [5m])) > 0'
    labels: {severity: critical}
    annotations: {summary: "PostgreSQL of {{ $labels.pebble_service }} has found damaged data.", do: "See PgherdChecksumFailure in docs/operate/alerts.md."}
  - alert: PgherdLogOutOfMemory
    expr: 'sum by (scope, pebble_service) (count_over_time({scope=~".+"} |~ "(ERROR:  |postgres: |text\\W+)out of memory|was terminated by signal 9" [5m])) > 0'
    labels: {severity: critical}
    annotations: {summary: "PostgreSQL of {{ $labels.pebble_service }} has no memory left, or the kernel has killed a session.", do: "Lower work_mem or the number of clients, or give the machine more memory."}
  - alert: PgherdLogFailedLogins
    expr: 'sum by (scope) (count_over_time({scope=~".+"} |~ "(FATAL:  |postgres: |text\\W+)(password authentication failed|no pg_hba.conf entry)" [5m])) > 20'
    labels: {severity: warning}
    annotations: {summary: "{{ $value }} logins to {{ $labels.scope }} were refused within five minutes.", do: "A client has an old password, or somebody guesses one. The lines say who and from where."}
  - alert: PgherdLogCheckpointsTooFrequent
    expr: 'sum by (scope, pebble_service) (count_over_time({scope=~".+"} |~ "checkpoints are occurring too frequently" [30m])) > 3'
    labels: {severity: warning}
    annotations: {summary: "PostgreSQL of {{ $labels.pebble_service }} writes checkpoints too often.", do: "Raise max_wal_size."}
  - alert: PgherdLogGuardFenced
    expr: 'sum by (scope, pebble_service) (count_over_time({scope=~".+"} |~ "guard-fenced" [5m])) > 0'
    labels: {severity: warning}
    annotations: {summary: "The guard of {{ $labels.pebble_service }} has ended a primary whose lease had run out.", do: "`pgherd ctl why` says why it could not be renewed."}
