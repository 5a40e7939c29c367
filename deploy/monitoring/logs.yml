# Rules for Loki's ruler, for what metrics do not tell. They need the label `scope`, the name of the cluster, which the log target gives
# (docs/operate/monitoring.md). The texts are PostgreSQL's with `lc_messages = C`, as it writes them itself and as the steward passes them on
# from its log files.
groups:
- name: pgherd-logs
  rules:
  - alert: PgherdLogPanic
    expr: 'sum by (namespace, scope, pebble_service) (count_over_time({scope=~".+"} |~ "PANIC:  |severity\\W+PANIC" [5m])) > 0'
    labels: {severity: critical}
    annotations: {summary: "PostgreSQL on {{ $labels.pebble_service }} has exited with a PANIC.", do: "Read the log line: it points to a corrupt file, or a full or failed disk. Another member takes over."}
  - alert: PgherdLogCorruption
    expr: 'sum by (namespace, scope, pebble_service) (count_over_time({scope=~".+"} |~ "invalid page in block|could not read block|missing chunk number|page verification failed|unexpected data beyond EOF" [5m])) > 0'
    labels: {severity: critical}
    annotations: {summary: "PostgreSQL on {{ $labels.pebble_service }} has detected corrupt data.", do: "See PgherdChecksumFailure in docs/operate/alerts.md."}
  - alert: PgherdLogOutOfMemory
    expr: 'sum by (namespace, scope, pebble_service) (count_over_time({scope=~".+"} |~ "(ERROR:  |postgres: |text\\W+)out of memory|was terminated by signal 9" [5m])) > 0'
    labels: {severity: critical}
    annotations: {summary: "PostgreSQL on {{ $labels.pebble_service }} is out of memory, or the kernel has killed a session.", do: "Lower work_mem or the number of clients, or give the machine more memory."}
  - alert: PgherdLogFailedLogins
    expr: 'sum by (namespace, scope) (count_over_time({scope=~".+"} |~ "(FATAL:  |postgres: |text\\W+|refused a login from \\S+ )(password authentication failed|no pg_hba.conf entry)" [5m])) > 20'
    labels: {severity: warning}
    annotations: {summary: "{{ $value }} logins to {{ $labels.scope }} were rejected within five minutes.", do: "A client is using an old password, or someone is guessing passwords. The log lines show the user and the address."}
  - alert: PgherdLogCheckpointsTooFrequent
    expr: 'sum by (namespace, scope, pebble_service) (count_over_time({scope=~".+"} |~ "checkpoints are occurring too frequently" [30m])) > 3'
    labels: {severity: warning}
    annotations: {summary: "PostgreSQL on {{ $labels.pebble_service }} is running checkpoints too frequently.", do: "Raise max_wal_size."}
  - alert: PgherdLogGuardFenced
    expr: 'sum by (namespace, scope, pebble_service) (count_over_time({scope=~".+"} |~ "guard-fenced" [5m])) > 0'
    labels: {severity: warning}
    annotations: {summary: "The guard of {{ $labels.pebble_service }} has terminated a primary whose lease expired.", do: "`pgherd ctl why` shows why the lease could not be renewed."}
