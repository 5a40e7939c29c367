# Alerts for Prometheus 2 and 3. Each has a section in docs/operate/alerts.md: what it means, how to look, what to do.
#
# The series need the label `scope`, the name of the cluster. The agents tell it; give it to the exporters' targets, as
# docs/operate/monitoring.md shows. On Kubernetes, `namespace` tells clusters of the same name apart.
# `critical`: clients notice, or data is in danger. `warning`: they will, if nobody does anything.
groups:
- name: pgherd-cluster
  rules:
  - alert: PgherdNoPrimary
    expr: sum by (namespace, scope) ((patroni_primary + patroni_standby_leader) * patroni_postgres_running) == 0
    for: 30s
    labels: {severity: critical}
    annotations: {summary: "{{ $labels.scope }} has no running primary."}
  - alert: PgherdNoWrites
    expr: max by (namespace, scope) (pgherd_cluster_problems{kind="no_writes"}) > 0
    for: 1m
    labels: {severity: critical}
    annotations: {summary: "Clients of {{ $labels.scope }} cannot write."}
  - alert: PgherdNotWhole
    expr: max by (namespace, scope) (pgherd_cluster_problems{kind=~"member_down|member_gone"}) > 0
    for: 5m
    labels: {severity: warning}
    annotations: {summary: "A member of {{ $labels.scope }} is missing or is not serving clients."}
  - alert: PgherdNoSuccessor
    expr: max by (namespace, scope) (pgherd_cluster_problems{kind="no_successor"}) > 0
    for: 2m
    labels: {severity: critical}
    annotations: {summary: "No member of {{ $labels.scope }} can take over from the leader."}
  - alert: PgherdSeveralPrimaries
    expr: sum by (namespace, scope) (patroni_primary and on (namespace, scope, name) patroni_postgres_running == 1) > 1
    for: 30s
    labels: {severity: critical}
    annotations: {summary: "{{ $value }} members of {{ $labels.scope }} are running as a primary."}
  - alert: PgherdMemberGone
    expr: max by (namespace, scope, name) (last_over_time(patroni_version[1d])) unless max by (namespace, scope, name) (patroni_version)
    for: 2m
    labels: {severity: warning}
    annotations: {summary: "Member {{ $labels.name }} of {{ $labels.scope }} has stopped reporting metrics."}
  - alert: PgherdPostgresDown
    expr: patroni_postgres_running == 0
    for: 2m
    labels: {severity: warning}
    annotations: {summary: "PostgreSQL on {{ $labels.name }} is down or not responding."}
  - alert: PgherdNeedsOperator
    expr: pgherd_needs_operator == 1
    for: 1m
    labels: {severity: critical}
    annotations: {summary: "{{ $labels.name }} requires manual intervention."}
  - alert: PgherdLeaderFlaps
    expr: changes(max by (namespace, scope) (patroni_postgres_timeline)[1h:30s]) >= 3
    labels: {severity: warning}
    annotations: {summary: "The primary of {{ $labels.scope }} changed {{ $value }} times within an hour."}
  - alert: PgherdStoreAway
    expr: pgherd_store_reachable == 0
    for: 1m
    labels: {severity: critical}
    annotations: {summary: "{{ $labels.name }} cannot reach the store."}
  - alert: PgherdPaused
    expr: max by (namespace, scope) (patroni_is_paused) == 1
    for: 2h
    labels: {severity: warning}
    annotations: {summary: "{{ $labels.scope }} has been paused for hours: automatic failover is disabled."}
  - alert: PgherdRestartPending
    expr: patroni_pending_restart == 1
    for: 1d
    labels: {severity: warning}
    annotations: {summary: "{{ $labels.name }} has had a restart pending for a day, for changed settings or new binaries."}

- name: pgherd-replication
  rules:
  - alert: PgherdStandbyDoesNotFollow
    expr: patroni_replica == 1 and patroni_postgres_running == 1 and patroni_postgres_streaming == 0 and patroni_postgres_in_archive_recovery == 0 unless pgherd_apply_delay_seconds > 0
    for: 2m
    labels: {severity: warning}
    annotations: {summary: "{{ $labels.name }} is not receiving WAL."}
  - alert: PgherdReplayStandsStill
    expr: max by (namespace, scope) (pgherd_cluster_problems{kind="replay"}) > 0
    for: 2m
    labels: {severity: warning}
    annotations: {summary: "A standby of {{ $labels.scope }} is not replaying the WAL that it has received."}
  - alert: PgherdStandbyLagsBytes
    expr: max by (namespace, scope) (patroni_xlog_location) - on (namespace, scope) group_right () (patroni_xlog_replayed_location and patroni_replica == 1 unless pgherd_apply_delay_seconds > 0) > 256 * 1024 ^ 2
    for: 5m
    labels: {severity: warning}
    annotations: {summary: "{{ $labels.name }} is {{ $value | humanize1024 }}B behind."}
  - alert: PgherdStandbyLagsSeconds
    expr: pg_replication_lag_seconds > 60 unless on (namespace, instance) pg_replication_lag_seconds <= on (namespace, instance) group_left () 60 + pg_settings_recovery_min_apply_delay_seconds
    for: 5m
    labels: {severity: warning}
    annotations: {summary: "{{ $labels.instance }} is serving data that is {{ $value | humanizeDuration }} old."}
  - alert: PgherdSiteLags
    expr: max by (namespace, scope) (pgherd_site_lag_seconds - pgherd_site_delay_seconds) > 180
    for: 2m
    labels: {severity: warning}
    annotations: {summary: "The replica site of {{ $labels.scope }} is {{ $value | humanizeDuration }} behind."}
  - alert: PgherdNoSynchronousStandby
    expr: max by (namespace, scope) (pgherd_synchronous_mode) == 1 and sum by (namespace, scope) (patroni_sync_standby + patroni_quorum_standby) == 0 and max by (namespace, scope) (patroni_primary) == 1
    for: 1m
    labels: {severity: critical}
    annotations: {summary: "{{ $labels.scope }} has no synchronous standby."}
  - alert: PgherdOtherTimeline
    expr: (patroni_postgres_timeline > 0) < on (namespace, scope) group_left () max by (namespace, scope) (patroni_postgres_timeline)
    for: 5m
    labels: {severity: warning}
    annotations: {summary: "{{ $labels.name }} is still on timeline {{ $value }}."}
  - alert: PgherdSlotHoldsWal
    expr: max by (namespace, scope, slot_name) (pg_replication_slots_pg_wal_lsn_diff) > on (namespace, scope) group_left () 0.1 * min by (namespace, scope) (pgherd_steward_disk_size_bytes{holds="wal"})
    for: 10m
    labels: {severity: warning}
    annotations: {summary: "Replication slot {{ $labels.slot_name }} retains {{ $value | humanize1024 }}B of WAL."}

- name: pgherd-server
  rules:
  - alert: PgherdDiskNearlyFull
    expr: pgherd_steward_disk_free_bytes / pgherd_steward_disk_size_bytes < 0.1
    for: 5m
    labels: {severity: critical}
    annotations: {summary: "The volume for {{ $labels.holds }} on {{ $labels.name }} has {{ $value | humanizePercentage }} free."}
  - alert: PgherdDiskFullSoon
    expr: pgherd_steward_disk_full_seconds < 86400
    for: 30m
    labels: {severity: warning}
    annotations: {summary: "The volume for {{ $labels.holds }} on {{ $labels.name }} will be full in {{ $value | humanizeDuration }} at the current rate."}
  - alert: PgherdTransactionIds
    expr: max by (namespace, scope, datname) (pg_database_wraparound_age_datfrozenxid_transactions) > 1e9
    for: 10m
    labels: {severity: critical}
    annotations: {summary: "Database {{ $labels.datname }} is halfway to transaction ID wraparound, and needs a VACUUM to freeze old rows."}
  - alert: PgherdMultixactIds
    expr: max by (namespace, scope, datname) (pg_database_multixact_age) > 1e9
    for: 10m
    labels: {severity: critical}
    annotations: {summary: "Database {{ $labels.datname }} is halfway to multixact ID wraparound, and needs a VACUUM to freeze old rows."}
  - alert: PgherdLongTransaction
    expr: max by (namespace, scope, instance, datname) (pg_stat_activity_max_tx_duration{state!="idle"}) > 3600
    for: 1m
    labels: {severity: warning}
    annotations: {summary: "A transaction in {{ $labels.datname }} has been open for {{ $value | humanizeDuration }}."}
  - alert: PgherdConnectionsUsedUp
    expr: sum by (namespace, scope, instance) (pg_stat_activity_count) > 0.85 * max by (namespace, scope, instance) (pg_settings_max_connections)
    for: 2m
    labels: {severity: warning}
    annotations: {summary: "{{ $labels.instance }} has {{ $value }} connections, close to max_connections."}
  - alert: PgherdChecksumFailure
    expr: max by (namespace, scope, instance, datname) (pg_stat_database_checksum_failures) > 0
    labels: {severity: critical}
    annotations: {summary: "{{ $labels.instance }} has detected checksum failures in {{ $labels.datname }}."}
  - alert: PgherdWraparoundRisk
    expr: pgherd_check_result{check="wraparound"} > 0
    for: 5m
    labels: {severity: warning}
    annotations: {summary: "VACUUM is falling behind or is held back on {{ $labels.name }}."}
  - alert: PgherdWritesWillStop
    expr: pgherd_check_result{check=~"wraparound|capacity"} == 2
    labels: {severity: critical}
    annotations: {summary: "{{ $labels.name }} is refusing writes, or soon will ({{ $labels.check }})."}
  - alert: PgherdCapacity
    expr: pgherd_check_result{check="capacity"} == 1
    for: 15m
    labels: {severity: warning}
    annotations: {summary: "Something is being used up on {{ $labels.name }}."}
  - alert: PgherdCommitsAtRisk
    expr: pgherd_check_result{check="durability"} > 0
    for: 5m
    labels: {severity: warning}
    annotations: {summary: "A failure of {{ $labels.name }} can lose acknowledged commits."}
  - alert: PgherdWalRetained
    expr: pgherd_check_result{check="wal_retention"} > 0
    for: 5m
    labels: {severity: warning}
    annotations: {summary: "A replication slot or archive_command on {{ $labels.name }} is not keeping up."}
  - alert: PgherdDataDamaged
    expr: pgherd_check_result{check="integrity"} == 2
    labels: {severity: critical}
    annotations: {summary: "The data of {{ $labels.name }} is damaged."}
  - alert: PgherdMaintenanceIncomplete
    expr: pgherd_check_result{check=~"integrity|autovacuum"} == 1
    for: 30m
    labels: {severity: warning}
    annotations: {summary: "The check {{ $labels.check }} of {{ $labels.name }} needs attention."}
  - alert: PgherdCollationsChanged
    expr: pgherd_steward_collations_changed > 0
    for: 5m
    labels: {severity: critical}
    annotations: {summary: "{{ $labels.name }} may sort text differently than when the indexes of {{ $labels.scope }} were built."}
  - alert: PgherdNoStatistics
    expr: pg_up == 0
    for: 5m
    labels: {severity: warning}
    annotations: {summary: "The exporter at {{ $labels.instance }} cannot reach PostgreSQL."}

- name: pgherd-care
  rules:
  - alert: PgherdGatewayCannotServe
    expr: max by (namespace, scope, gateway) (pgherd_gateway_trouble) == 1
    for: 1m
    labels: {severity: critical}
    annotations: {summary: "Gateway {{ $labels.gateway }} of {{ $labels.scope }} cannot serve clients."}
  - alert: PgherdGatewayClientsWait
    expr: max by (namespace, scope, gateway) (pgherd_gateway_waiting_clients) > 0
    for: 2m
    labels: {severity: warning}
    annotations: {summary: "{{ $value }} clients of gateway {{ $labels.gateway }} are waiting for a server."}
  - alert: PgherdGatewayRefusesLogins
    expr: sum by (namespace, scope) (increase(pgherd_gateway_refused_logins_total[5m])) > 20
    labels: {severity: warning}
    annotations: {summary: "The gateways of {{ $labels.scope }} have refused more than 20 logins within five minutes."}
  - alert: PgherdPoolerClientsWait
    expr: max by (namespace, scope, instance, database) (pgbouncer_pools_client_maxwait_seconds) > 5
    for: 1m
    labels: {severity: warning}
    annotations: {summary: "Clients of {{ $labels.database }} have been waiting {{ $value | humanizeDuration }} for a connection."}
  - alert: PgherdPoolerFull
    expr: sum by (namespace, scope, instance) (pgbouncer_pools_client_active_connections + pgbouncer_pools_client_waiting_connections) > 0.9 * max by (namespace, scope, instance) (pgbouncer_config_max_client_connections)
    for: 2m
    labels: {severity: warning}
    annotations: {summary: "The pooler at {{ $labels.instance }} has {{ $value }} clients, close to its limit."}
  - alert: PgherdArchivingFails
    expr: increase(pg_stat_archiver_failed_count[10m]) > 0 and increase(pg_stat_archiver_archived_count[10m]) == 0
    for: 5m
    labels: {severity: critical}
    annotations: {summary: "{{ $labels.instance }} cannot archive its WAL."}
  - alert: PgherdArchiveBehind
    expr: max by (namespace, scope) (pgherd_steward_backup_archive_behind_seconds) > 900
    for: 5m
    labels: {severity: warning}
    annotations: {summary: "WAL of {{ $labels.scope }} has been waiting {{ $value | humanizeDuration }} to be archived."}
  - alert: PgherdBackupsFail
    expr: max by (namespace, scope, duty) (pgherd_steward_duty_failures{duty=~"backup|verify"}) > 0
    for: 1m
    labels: {severity: critical}
    annotations: {summary: "Backups of {{ $labels.scope }} have stopped or cannot be restored ({{ $labels.duty }})."}
  - alert: PgherdRecoveryWindowEnded
    expr: time() - max by (namespace, scope) (pgherd_steward_backup_window_ends_timestamp_seconds) > 900
    for: 1m
    labels: {severity: warning}
    annotations: {summary: "The last {{ $value | humanizeDuration }} of {{ $labels.scope }} cannot be restored from its repository."}
  - alert: PgherdBackupTooOld
    expr: time() - max by (namespace, scope) (pgherd_steward_backup_ended_timestamp_seconds) > 2 * 86400
    for: 10m
    labels: {severity: critical}
    annotations: {summary: "The last backup of {{ $labels.scope }} is {{ $value | humanizeDuration }} old."}
  - alert: PgherdCertificateEnds
    expr: pgherd_steward_certificate_expiry_timestamp_seconds - time() < 7 * 86400
    for: 1h
    labels: {severity: warning}
    annotations: {summary: "The certificate ({{ $labels.certificate }}) of {{ $labels.name }} expires in {{ $value | humanizeDuration }}."}
  - alert: PgherdStewardSilent
    expr: pgherd_steward_silent_seconds > 40
    for: 1m
    labels: {severity: critical}
    annotations: {summary: "The steward of {{ $labels.name }} has stopped reporting."}
  - alert: PgherdDutyFails
    expr: pgherd_steward_duty_failures >= 3
    for: 10m
    labels: {severity: warning}
    annotations: {summary: "The steward of {{ $labels.name }} keeps failing its {{ $labels.duty }} duty."}
  - alert: PgherdBinariesReplaced
    expr: pgherd_check_result{check="binaries"} == 1
    for: 1d
    labels: {severity: warning}
    annotations: {summary: "A service of {{ $labels.name }} has been running a replaced binary for a day."}
  - alert: PgherdMachinesNeedAttention
    expr: min by (namespace, scope) (pgherd_check_result{check="machines"}) == 1
    for: 1d
    labels: {severity: warning}
    annotations: {summary: "{{ $labels.scope }} has too few machines, an unfinished join, or a witness that needs a restart."}
  - alert: PgherdImportNeedsAttention
    expr: max by (namespace, scope) (pgherd_check_result{check="import"}) == 1
    for: 10m
    labels: {severity: warning}
    annotations: {summary: "The import into {{ $labels.scope }} nears its WAL limit, cannot cut over, or was abandoned."}
