# What watches every pgherd cluster of a Kubernetes cluster. For the Prometheus operator: which ports it scrapes, and the alerts. For the
# sidecars of Grafana and Loki, which collect ConfigMaps by their labels: the dashboards, and the rules for logs. Written by tools/dashboards.
#
#   kubectl apply -n monitoring -f deploy/kubernetes/monitoring.yaml
#
# kube-prometheus-stack selects only the monitors and rules that have the name of its Helm release:
#
#   kubectl label -n monitoring podmonitor/pgherd prometheusrule/pgherd release=RELEASE
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: pgherd
  labels:
    app.kubernetes.io/part-of: pgherd
spec:
  namespaceSelector:
    any: true
  selector:
    matchExpressions:
    - key: cluster-name
      operator: Exists
  podMetricsEndpoints:
  - port: restapi
    path: /metrics
  - port: metrics
    path: /metrics
    relabelings:
    - sourceLabels:
      - __meta_kubernetes_pod_label_cluster_name
      targetLabel: scope
  - port: pooler-metrics
    path: /metrics
    relabelings:
    - sourceLabels:
      - __meta_kubernetes_pod_label_cluster_name
      targetLabel: scope
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: pgherd
  labels:
    app.kubernetes.io/part-of: pgherd
spec:
  groups:
  - name: pgherd-cluster
    rules:
    - alert: PgherdNoPrimary
      expr: sum by (namespace, scope) ((patroni_primary + patroni_standby_leader) * patroni_postgres_running) == 0
      for: 30s
      labels:
        severity: critical
      annotations:
        summary: '{{ $labels.scope }} has no running primary.'
    - alert: PgherdNoWrites
      expr: max by (namespace, scope) (pgherd_cluster_problems{kind="no_writes"}) > 0
      for: 1m
      labels:
        severity: critical
      annotations:
        summary: Clients of {{ $labels.scope }} cannot write.
    - alert: PgherdNotWhole
      expr: max by (namespace, scope) (pgherd_cluster_problems{kind=~"member_down|member_gone"}) > 0
      for: 5m
      labels:
        severity: warning
      annotations:
        summary: A member of {{ $labels.scope }} is missing or is not serving clients.
    - alert: PgherdNoSuccessor
      expr: max by (namespace, scope) (pgherd_cluster_problems{kind="no_successor"}) > 0
      for: 2m
      labels:
        severity: critical
      annotations:
        summary: No member of {{ $labels.scope }} can take over from the leader.
    - alert: PgherdSeveralPrimaries
      expr: sum by (namespace, scope) (patroni_primary and on (namespace, scope, name) patroni_postgres_running == 1) > 1
      for: 30s
      labels:
        severity: critical
      annotations:
        summary: '{{ $value }} members of {{ $labels.scope }} are running as a primary.'
    - alert: PgherdMemberGone
      expr: max by (namespace, scope, name) (last_over_time(patroni_version[1d])) unless max by (namespace, scope, name) (patroni_version)
      for: 2m
      labels:
        severity: warning
      annotations:
        summary: Member {{ $labels.name }} of {{ $labels.scope }} has stopped reporting metrics.
    - alert: PgherdPostgresDown
      expr: patroni_postgres_running == 0
      for: 2m
      labels:
        severity: warning
      annotations:
        summary: PostgreSQL on {{ $labels.name }} is down or not responding.
    - alert: PgherdNeedsOperator
      expr: pgherd_needs_operator == 1
      for: 1m
      labels:
        severity: critical
      annotations:
        summary: '{{ $labels.name }} requires manual intervention.'
    - alert: PgherdLeaderFlaps
      expr: changes(max by (namespace, scope) (patroni_postgres_timeline)[1h:30s]) >= 3
      labels:
        severity: warning
      annotations:
        summary: The primary of {{ $labels.scope }} changed {{ $value }} times within an hour.
    - alert: PgherdStoreAway
      expr: pgherd_store_reachable == 0
      for: 1m
      labels:
        severity: critical
      annotations:
        summary: '{{ $labels.name }} cannot reach the store.'
    - alert: PgherdPaused
      expr: max by (namespace, scope) (patroni_is_paused) == 1
      for: 2h
      labels:
        severity: warning
      annotations:
        summary: '{{ $labels.scope }} has been paused for hours: automatic failover is disabled.'
    - alert: PgherdRestartPending
      expr: patroni_pending_restart == 1
      for: 1d
      labels:
        severity: warning
      annotations:
        summary: '{{ $labels.name }} has had a restart pending for a day, for changed settings or new binaries.'
  - name: pgherd-replication
    rules:
    - alert: PgherdStandbyDoesNotFollow
      expr: patroni_replica == 1 and patroni_postgres_running == 1 and patroni_postgres_streaming == 0 and patroni_postgres_in_archive_recovery == 0 unless pgherd_apply_delay_seconds > 0
      for: 2m
      labels:
        severity: warning
      annotations:
        summary: '{{ $labels.name }} is not receiving WAL.'
    - alert: PgherdReplayStandsStill
      expr: max by (namespace, scope) (pgherd_cluster_problems{kind="replay"}) > 0
      for: 2m
      labels:
        severity: warning
      annotations:
        summary: A standby of {{ $labels.scope }} is not replaying the WAL that it has received.
    - alert: PgherdStandbyLagsBytes
      expr: max by (namespace, scope) (patroni_xlog_location) - on (namespace, scope) group_right () (patroni_xlog_replayed_location and patroni_replica == 1 unless pgherd_apply_delay_seconds > 0) > 256 * 1024 ^ 2
      for: 5m
      labels:
        severity: warning
      annotations:
        summary: '{{ $labels.name }} is {{ $value | humanize1024 }}B behind.'
    - alert: PgherdStandbyLagsSeconds
      expr: pg_replication_lag_seconds > 60 unless on (namespace, instance) pg_replication_lag_seconds <= on (namespace, instance) group_left () 60 + pg_settings_recovery_min_apply_delay_seconds
      for: 5m
      labels:
        severity: warning
      annotations:
        summary: '{{ $labels.instance }} is serving data that is {{ $value | humanizeDuration }} old.'
    - alert: PgherdSiteLags
      expr: max by (namespace, scope) (pgherd_site_lag_seconds - pgherd_site_delay_seconds) > 180
      for: 2m
      labels:
        severity: warning
      annotations:
        summary: The replica site of {{ $labels.scope }} is {{ $value | humanizeDuration }} behind.
    - alert: PgherdNoSynchronousStandby
      expr: max by (namespace, scope) (pgherd_synchronous_mode) == 1 and sum by (namespace, scope) (patroni_sync_standby + patroni_quorum_standby) == 0 and max by (namespace, scope) (patroni_primary) == 1
      for: 1m
      labels:
        severity: critical
      annotations:
        summary: '{{ $labels.scope }} has no synchronous standby.'
    - alert: PgherdOtherTimeline
      expr: (patroni_postgres_timeline > 0) < on (namespace, scope) group_left () max by (namespace, scope) (patroni_postgres_timeline)
      for: 5m
      labels:
        severity: warning
      annotations:
        summary: '{{ $labels.name }} is still on timeline {{ $value }}.'
    - alert: PgherdSlotHoldsWal
      expr: max by (namespace, scope, slot_name) (pg_replication_slots_pg_wal_lsn_diff) > on (namespace, scope) group_left () 0.1 * min by (namespace, scope) (pgherd_steward_disk_size_bytes{holds="wal"})
      for: 10m
      labels:
        severity: warning
      annotations:
        summary: Replication slot {{ $labels.slot_name }} retains {{ $value | humanize1024 }}B of WAL.
  - name: pgherd-server
    rules:
    - alert: PgherdDiskNearlyFull
      expr: pgherd_steward_disk_free_bytes / pgherd_steward_disk_size_bytes < 0.1
      for: 5m
      labels:
        severity: critical
      annotations:
        summary: The volume for {{ $labels.holds }} on {{ $labels.name }} has {{ $value | humanizePercentage }} free.
    - alert: PgherdDiskFullSoon
      expr: pgherd_steward_disk_full_seconds < 86400
      for: 30m
      labels:
        severity: warning
      annotations:
        summary: The volume for {{ $labels.holds }} on {{ $labels.name }} will be full in {{ $value | humanizeDuration }} at the current rate.
    - alert: PgherdTransactionIds
      expr: max by (namespace, scope, datname) (pg_database_wraparound_age_datfrozenxid_transactions) > 1e9
      for: 10m
      labels:
        severity: critical
      annotations:
        summary: Database {{ $labels.datname }} is halfway to transaction ID wraparound, and needs a VACUUM to freeze old rows.
    - alert: PgherdMultixactIds
      expr: max by (namespace, scope, datname) (pg_database_multixact_age) > 1e9
      for: 10m
      labels:
        severity: critical
      annotations:
        summary: Database {{ $labels.datname }} is halfway to multixact ID wraparound, and needs a VACUUM to freeze old rows.
    - alert: PgherdLongTransaction
      expr: max by (namespace, scope, instance, datname) (pg_stat_activity_max_tx_duration{state!="idle"}) > 3600
      for: 1m
      labels:
        severity: warning
      annotations:
        summary: A transaction in {{ $labels.datname }} has been open for {{ $value | humanizeDuration }}.
    - alert: PgherdConnectionsUsedUp
      expr: sum by (namespace, scope, instance) (pg_stat_activity_count) > 0.85 * max by (namespace, scope, instance) (pg_settings_max_connections)
      for: 2m
      labels:
        severity: warning
      annotations:
        summary: '{{ $labels.instance }} has {{ $value }} connections, close to max_connections.'
    - alert: PgherdChecksumFailure
      expr: max by (namespace, scope, instance, datname) (pg_stat_database_checksum_failures) > 0
      labels:
        severity: critical
      annotations:
        summary: '{{ $labels.instance }} has detected checksum failures in {{ $labels.datname }}.'
    - alert: PgherdWraparoundRisk
      expr: pgherd_check_result{check="wraparound"} > 0
      for: 5m
      labels:
        severity: warning
      annotations:
        summary: VACUUM is falling behind or is held back on {{ $labels.name }}.
    - alert: PgherdWritesWillStop
      expr: pgherd_check_result{check=~"wraparound|capacity"} == 2
      labels:
        severity: critical
      annotations:
        summary: '{{ $labels.name }} is refusing writes, or soon will ({{ $labels.check }}).'
    - alert: PgherdCapacity
      expr: pgherd_check_result{check="capacity"} == 1
      for: 15m
      labels:
        severity: warning
      annotations:
        summary: Something is being used up on {{ $labels.name }}.
    - alert: PgherdCommitsAtRisk
      expr: pgherd_check_result{check="durability"} > 0
      for: 5m
      labels:
        severity: warning
      annotations:
        summary: A failure of {{ $labels.name }} can lose acknowledged commits.
    - alert: PgherdWalRetained
      expr: pgherd_check_result{check="wal_retention"} > 0
      for: 5m
      labels:
        severity: warning
      annotations:
        summary: A replication slot or archive_command on {{ $labels.name }} is not keeping up.
    - alert: PgherdDataDamaged
      expr: pgherd_check_result{check="integrity"} == 2
      labels:
        severity: critical
      annotations:
        summary: The data of {{ $labels.name }} is damaged.
    - alert: PgherdMaintenanceIncomplete
      expr: pgherd_check_result{check=~"integrity|autovacuum"} == 1
      for: 30m
      labels:
        severity: warning
      annotations:
        summary: The check {{ $labels.check }} of {{ $labels.name }} needs attention.
    - alert: PgherdCollationsChanged
      expr: pgherd_steward_collations_changed > 0
      for: 5m
      labels:
        severity: critical
      annotations:
        summary: '{{ $labels.name }} may sort text differently than when the indexes of {{ $labels.scope }} were built.'
    - alert: PgherdNoStatistics
      expr: pg_up == 0
      for: 5m
      labels:
        severity: warning
      annotations:
        summary: The exporter at {{ $labels.instance }} cannot reach PostgreSQL.
  - name: pgherd-care
    rules:
    - alert: PgherdGatewayCannotServe
      expr: max by (namespace, scope, gateway) (pgherd_gateway_trouble) == 1
      for: 1m
      labels:
        severity: critical
      annotations:
        summary: Gateway {{ $labels.gateway }} of {{ $labels.scope }} cannot serve clients.
    - alert: PgherdGatewayClientsWait
      expr: max by (namespace, scope, gateway) (pgherd_gateway_waiting_clients) > 0
      for: 2m
      labels:
        severity: warning
      annotations:
        summary: '{{ $value }} clients of gateway {{ $labels.gateway }} are waiting for a server.'
    - alert: PgherdGatewayRefusesLogins
      expr: sum by (namespace, scope) (increase(pgherd_gateway_refused_logins_total[5m])) > 20
      labels:
        severity: warning
      annotations:
        summary: The gateways of {{ $labels.scope }} have refused more than 20 logins within five minutes.
    - alert: PgherdPoolerClientsWait
      expr: max by (namespace, scope, instance, database) (pgbouncer_pools_client_maxwait_seconds) > 5
      for: 1m
      labels:
        severity: warning
      annotations:
        summary: Clients of {{ $labels.database }} have been waiting {{ $value | humanizeDuration }} for a connection.
    - alert: PgherdPoolerFull
      expr: sum by (namespace, scope, instance) (pgbouncer_pools_client_active_connections + pgbouncer_pools_client_waiting_connections) > 0.9 * max by (namespace, scope, instance) (pgbouncer_config_max_client_connections)
      for: 2m
      labels:
        severity: warning
      annotations:
        summary: The pooler at {{ $labels.instance }} has {{ $value }} clients, close to its limit.
    - alert: PgherdArchivingFails
      expr: increase(pg_stat_archiver_failed_count[10m]) > 0 and increase(pg_stat_archiver_archived_count[10m]) == 0
      for: 5m
      labels:
        severity: critical
      annotations:
        summary: '{{ $labels.instance }} cannot archive its WAL.'
    - alert: PgherdArchiveBehind
      expr: max by (namespace, scope) (pgherd_steward_backup_archive_behind_seconds) > 900
      for: 5m
      labels:
        severity: warning
      annotations:
        summary: WAL of {{ $labels.scope }} has been waiting {{ $value | humanizeDuration }} to be archived.
    - alert: PgherdBackupsFail
      expr: max by (namespace, scope, duty) (pgherd_steward_duty_failures{duty=~"backup|verify"}) > 0
      for: 1m
      labels:
        severity: critical
      annotations:
        summary: Backups of {{ $labels.scope }} have stopped or cannot be restored ({{ $labels.duty }}).
    - alert: PgherdRecoveryWindowEnded
      expr: time() - max by (namespace, scope) (pgherd_steward_backup_window_ends_timestamp_seconds) > 900
      for: 1m
      labels:
        severity: warning
      annotations:
        summary: The last {{ $value | humanizeDuration }} of {{ $labels.scope }} cannot be restored from its repository.
    - alert: PgherdBackupTooOld
      expr: time() - max by (namespace, scope) (pgherd_steward_backup_ended_timestamp_seconds) > 2 * 86400
      for: 10m
      labels:
        severity: critical
      annotations:
        summary: The last backup of {{ $labels.scope }} is {{ $value | humanizeDuration }} old.
    - alert: PgherdCertificateEnds
      expr: pgherd_steward_certificate_expiry_timestamp_seconds - time() < 7 * 86400
      for: 1h
      labels:
        severity: warning
      annotations:
        summary: The certificate ({{ $labels.certificate }}) of {{ $labels.name }} expires in {{ $value | humanizeDuration }}.
    - alert: PgherdStewardSilent
      expr: pgherd_steward_silent_seconds > 40
      for: 1m
      labels:
        severity: critical
      annotations:
        summary: The steward of {{ $labels.name }} has stopped reporting.
    - alert: PgherdDutyFails
      expr: pgherd_steward_duty_failures >= 3
      for: 10m
      labels:
        severity: warning
      annotations:
        summary: The steward of {{ $labels.name }} keeps failing its {{ $labels.duty }} duty.
    - alert: PgherdBinariesReplaced
      expr: pgherd_check_result{check="binaries"} == 1
      for: 1d
      labels:
        severity: warning
      annotations:
        summary: A service of {{ $labels.name }} has been running a replaced binary for a day.
    - alert: PgherdMachinesNeedAttention
      expr: min by (namespace, scope) (pgherd_check_result{check="machines"}) == 1
      for: 1d
      labels:
        severity: warning
      annotations:
        summary: '{{ $labels.scope }} has too few machines, an unfinished join, or a witness that needs a restart.'
    - alert: PgherdImportNeedsAttention
      expr: max by (namespace, scope) (pgherd_check_result{check="import"}) == 1
      for: 10m
      labels:
        severity: warning
      annotations:
        summary: The import into {{ $labels.scope }} nears its WAL limit, cannot cut over, or was abandoned.
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: pgherd-dashboards
  labels:
    app.kubernetes.io/part-of: pgherd
    grafana_dashboard: '1'
data:
  pgherd-cluster.json: '{"uid": "pgherd-cluster", "title": "pgherd: the cluster at a glance", "tags": ["pgherd"], "schemaVersion": 38, "editable": true, "refresh": "10s", "time": {"from": "now-3h", "to": "now"}, "links": [{"type": "dashboards", "tags": ["pgherd"], "title": "pgherd", "asDropdown": true, "includeVars": true, "keepTime": true, "icon": "external link", "tooltip": "", "targetBlank": false}], "annotations": {"list": []}, "templating": {"list": [{"name": "prometheusds", "label": "Prometheus", "type": "datasource", "query": "prometheus"}, {"name": "scope", "label": "Cluster", "type": "query", "datasource": {"type": "prometheus", "uid": "${prometheusds}"}, "refresh": 2, "query": {"query": "label_values(patroni_version, scope)", "refId": "scope"}}, {"name": "namespace", "label": "Namespace", "type": "query", "datasource": {"type": "prometheus", "uid": "${prometheusds}"}, "refresh": 2, "query": {"query": "label_values(patroni_version{scope=\"$scope\"}, namespace)", "refId": "namespace"}}]}, "panels": [{"id": 1, "type": "stat", "title": "Is there a primary?", "description": "", "datasource": {"type": "prometheus", "uid": "${prometheusds}"}, "gridPos": {"x": 0, "y": 0, "w": 4, "h": 4}, "fieldConfig": {"defaults": {"unit": "short", "mappings": [{"type": "value", "options": {"0": {"text": "no", "index": 0}, "1": {"text": "yes", "index": 1}, "2": {"text": "two!", "index": 2}}}], "thresholds": {"mode": "absolute", "steps": [{"color": "red", "value": null}, {"color": "green", "value": 1}, {"color": "red", "value": 2}]}}, "overrides": []}, "options": {"reduceOptions": {"calcs": ["lastNotNull"]}, "colorMode": "value", "graphMode": "none", "justifyMode": "auto", "textMode": "auto", "wideLayout": true, "showPercentChange": false, "percentChangeColorMode": "standard", "orientation": "auto"}, "targets": [{"refId": "A", "expr": "sum(patroni_primary{namespace=\"$namespace\",scope=\"$scope\"})", "legendFormat": ""}]}, {"id": 2, "type": "stat", "title": "How many standbys are streaming?", "description": "", "datasource": {"type": "prometheus", "uid": "${prometheusds}"}, "gridPos": {"x": 4, "y": 0, "w": 4, "h": 4}, "fieldConfig": {"defaults": {"unit": "short", "thresholds": {"mode": "absolute", "steps": [{"color": "red", "value": null}, {"color": "green", "value": 1}]}}, "overrides": []}, "options": {"reduceOptions": {"calcs": ["lastNotNull"]}, "colorMode": "value", "graphMode": "none", "justifyMode": "auto", "textMode": "auto", "wideLayout": true, "showPercentChange": false, "percentChangeColorMode": "standard", "orientation": "auto"}, "targets": [{"refId": "A", "expr": "sum(patroni_postgres_streaming{namespace=\"$namespace\",scope=\"$scope\"})", "legendFormat": ""}]}, {"id": 3, "type": "stat", "title": "Is manual intervention required?", "description": "", "datasource": {"type": "prometheus", "uid": "${prometheusds}"}, "gridPos": {"x": 8, "y": 0, "w": 4, "h": 4}, "fieldConfig": {"defaults": {"unit": "short", "mappings": [{"type": "value", "options": {"0": {"text": "no", "index": 0}}}], "thresholds": {"mode": "absolute", "steps": [{"color": "green", "value": null}, {"color": "red", "value": 1}]}}, "overrides": []}, "options": {"reduceOptions": {"calcs": ["lastNotNull"]}, "colorMode": "value", "graphMode": "none", "justifyMode": "auto", "textMode": "auto", "wideLayout": true, "showPercentChange": false, "percentChangeColorMode": "standard", "orientation": "auto"}, "targets": [{"refId": "A", "expr": "sum(pgherd_needs_operator{namespace=\"$namespace\",scope=\"$scope\"}) + sum(pgherd_steward_duty_failures{namespace=\"$namespace\",scope=\"$scope\"} > bool 2)", "legendFormat": ""}]}, {"id": 4, "type": "stat", "title": "How far behind is the worst standby?", "description": "", "datasource": {"type": "prometheus", "uid": "${prometheusds}"}, "gridPos": {"x": 12, "y": 0, "w": 4, "h": 4}, "fieldConfig": {"defaults": {"unit": "bytes", "thresholds": {"mode": "absolute", "steps": [{"color": "green", "value": null}, {"color": "orange", "value": 67108864}, {"color": "red", "value": 268435456}]}}, "overrides": []}, "options": {"reduceOptions": {"calcs": ["lastNotNull"]}, "colorMode": "value", "graphMode": "none", "justifyMode": "auto", "textMode": "auto", "wideLayout": true, "showPercentChange": false, "percentChangeColorMode": "standard", "orientation": "auto"}, "targets": [{"refId": "A", "expr": "max(scalar(max(patroni_xlog_location{namespace=\"$namespace\",scope=\"$scope\"})) - (patroni_xlog_replayed_location{namespace=\"$namespace\",scope=\"$scope\"} and patroni_replica{namespace=\"$namespace\",scope=\"$scope\"} == 1))", "legendFormat": ""}]}, {"id": 5, "type": "stat", "title": "How full is the fullest disk?", "description": "", "datasource": {"type": "prometheus", "uid": "${prometheusds}"}, "gridPos": {"x": 16, "y": 0, "w": 4, "h": 4}, "fieldConfig": {"defaults": {"unit": "percentunit", "thresholds": {"mode": "absolute", "steps": [{"color": "green", "value": null}, {"color": "orange", "value": 0.8}, {"color": "red", "value": 0.9}]}}, "overrides": []}, "options": {"reduceOptions": {"calcs": ["lastNotNull"]}, "colorMode": "value", "graphMode": "none", "justifyMode": "auto", "textMode": "auto", "wideLayout": true, "showPercentChange": false, "percentChangeColorMode": "standard", "orientation": "auto"}, "targets": [{"refId": "A", "expr": "max(1 - pgherd_steward_disk_free_bytes{namespace=\"$namespace\",scope=\"$scope\"} / pgherd_steward_disk_size_bytes{namespace=\"$namespace\",scope=\"$scope\"})", "legendFormat": ""}]}, {"id": 6, "type": "stat", "title": "Is the cluster paused?", "description": "", "datasource": {"type": "prometheus", "uid": "${prometheusds}"}, "gridPos": {"x": 20, "y": 0, "w": 4, "h": 4}, "fieldConfig": {"defaults": {"unit": "short", "mappings": [{"type": "value", "options": {"0": {"text": "no", "index": 0}, "1": {"text": "paused", "index": 1}}}], "thresholds": {"mode": "absolute", "steps": [{"color": "green", "value": null}, {"color": "orange", "value": 1}]}}, "overrides": []}, "options": {"reduceOptions": {"calcs": ["lastNotNull"]}, "colorMode": "value", "graphMode": "none", "justifyMode": "auto", "textMode": "auto", "wideLayout": true, "showPercentChange": false, "percentChangeColorMode": "standard", "orientation": "auto"}, "targets": [{"refId": "A", "expr": "max(patroni_is_paused{namespace=\"$namespace\",scope=\"$scope\"})", "legendFormat": ""}]}, {"id": 7, "type": "state-timeline", "title": "Which member was the primary?", "description": "", "datasource": {"type": "prometheus", "uid": "${prometheusds}"}, "gridPos": {"x": 0, "y": 4, "w": 24, "h": 7}, "fieldConfig": {"defaults": {"unit": "short", "mappings": [{"type": "value", "options": {"0": {"text": "standby", "index": 0}, "1": {"text": "primary", "index": 1}}}]}, "overrides": []}, "options": {"showValue": "auto", "rowHeight": 0.9, "legend": {"displayMode": "list", "placement": "bottom", "showLegend": true, "calcs": []}, "tooltip": {"mode": "single", "sort": "none"}}, "targets": [{"refId": "A", "expr": "patroni_primary{namespace=\"$namespace\",scope=\"$scope\"}", "legendFormat": "{{name}}"}]}, {"id": 8, "type": "timeseries", "title": "How many transactions are committed?", "description": "", "datasource": {"type": "prometheus", "uid": "${prometheusds}"}, "gridPos": {"x": 0, "y": 11, "w": 12, "h": 8}, "fieldConfig": {"defaults": {"unit": "ops", "custom": {"fillOpacity": 8, "lineWidth": 1, "showPoints": "never"}}, "overrides": []}, "options": {"legend": {"displayMode": "list", "placement": "bottom", "showLegend": true, "calcs": []}, "tooltip": {"mode": "multi", "sort": "none"}}, "targets": [{"refId": "A", "expr": "sum by (instance) (rate(pg_stat_database_xact_commit{namespace=\"$namespace\",scope=\"$scope\"}[$__rate_interval]))", "legendFormat": "{{instance}}"}]}, {"id": 9, "type": "timeseries", "title": "How many clients are there?", "description": "", "datasource": {"type": "prometheus", "uid": "${prometheusds}"}, "gridPos": {"x": 12, "y": 11, "w": 12, "h": 8}, "fieldConfig": {"defaults": {"unit": "short", "custom": {"fillOpacity": 8, "lineWidth": 1, "showPoints": "never"}}, "overrides": []}, "options": {"legend": {"displayMode": "list", "placement": "bottom", "showLegend": true, "calcs": []}, "tooltip": {"mode": "multi", "sort": "none"}}, "targets": [{"refId": "A", "expr": "sum by (instance, state) (pg_stat_activity_count{namespace=\"$namespace\",scope=\"$scope\"}) > 0", "legendFormat": "{{instance}} {{state}}"}]}, {"id": 10, "type": "timeseries", "title": "Is the data read from memory?", "description": "", "datasource": {"type": "prometheus", "uid": "${prometheusds}"}, "gridPos": {"x": 0, "y": 19, "w": 12, "h": 8}, "fieldConfig": {"defaults": {"unit": "percentunit", "custom": {"fillOpacity": 8, "lineWidth": 1, "showPoints": "never"}}, "overrides": []}, "options": {"legend": {"displayMode": "list", "placement": "bottom", "showLegend": true, "calcs": []}, "tooltip": {"mode": "multi", "sort": "none"}}, "targets": [{"refId": "A", "expr": "sum by (instance) (rate(pg_stat_database_blks_hit{namespace=\"$namespace\",scope=\"$scope\"}[$__rate_interval])) / (sum by (instance) (rate(pg_stat_database_blks_hit{namespace=\"$namespace\",scope=\"$scope\"}[$__rate_interval])) + sum by (instance) (rate(pg_stat_database_blks_read{namespace=\"$namespace\",scope=\"$scope\"}[$__rate_interval])))", "legendFormat": "{{instance}}"}]}, {"id": 11, "type": "timeseries", "title": "How large are the databases?", "description": "", "datasource": {"type": "prometheus", "uid": "${prometheusds}"}, "gridPos": {"x": 12, "y": 19, "w": 12, "h": 8}, "fieldConfig": {"defaults": {"unit": "bytes", "custom": {"fillOpacity": 8, "lineWidth": 1, "showPoints": "never"}}, "overrides": []}, "options": {"legend": {"displayMode": "list", "placement": "bottom", "showLegend": true, "calcs": []}, "tooltip": {"mode": "multi", "sort": "none"}}, "targets": [{"refId": "A", "expr": "max by (datname) (pg_database_size_bytes{namespace=\"$namespace\",scope=\"$scope\"})", "legendFormat": "{{datname}}"}]}, {"id": 12, "type":
    "timeseries", "title": "How many clients do the gateways have?", "description": "", "datasource": {"type": "prometheus", "uid": "${prometheusds}"}, "gridPos": {"x": 0, "y": 27, "w": 12, "h": 8}, "fieldConfig": {"defaults": {"unit": "short", "custom": {"fillOpacity": 8, "lineWidth": 1, "showPoints": "never"}}, "overrides": []}, "options": {"legend": {"displayMode": "list", "placement": "bottom", "showLegend": true, "calcs": []}, "tooltip": {"mode": "multi", "sort": "none"}}, "targets": [{"refId": "A", "expr": "max by (gateway) (pgherd_gateway_clients{namespace=\"$namespace\",scope=\"$scope\"})", "legendFormat": "{{gateway}}"}, {"refId": "B", "expr": "max by (gateway) (pgherd_gateway_waiting_clients{namespace=\"$namespace\",scope=\"$scope\"})", "legendFormat": "{{gateway}} waiting"}]}, {"id": 13, "type": "timeseries", "title": "How many logins do the gateways handle?", "description": "", "datasource": {"type": "prometheus", "uid": "${prometheusds}"}, "gridPos": {"x": 12, "y": 27, "w": 12, "h": 8}, "fieldConfig": {"defaults": {"unit": "ops", "custom": {"fillOpacity": 8, "lineWidth": 1, "showPoints": "never"}}, "overrides": []}, "options": {"legend": {"displayMode": "list", "placement": "bottom", "showLegend": true, "calcs": []}, "tooltip": {"mode": "multi", "sort": "none"}}, "targets": [{"refId": "A", "expr": "max by (gateway) (rate(pgherd_gateway_logins_total{namespace=\"$namespace\",scope=\"$scope\"}[$__rate_interval]))", "legendFormat": "{{gateway}} accepted"}, {"refId": "B", "expr": "max by (gateway) (rate(pgherd_gateway_refused_logins_total{namespace=\"$namespace\",scope=\"$scope\"}[$__rate_interval]))", "legendFormat": "{{gateway}} refused"}]}]}'
  pgherd-failovers.json: '{"uid": "pgherd-failovers", "title": "pgherd: failovers", "tags": ["pgherd"], "schemaVersion": 38, "editable": true, "refresh": "10s", "time": {"from": "now-3h", "to": "now"}, "links": [{"type": "dashboards", "tags": ["pgherd"], "title": "pgherd", "asDropdown": true, "includeVars": true, "keepTime": true, "icon": "external link", "tooltip": "", "targetBlank": false}], "annotations": {"list": []}, "templating": {"list": [{"name": "prometheusds", "label": "Prometheus", "type": "datasource", "query": "prometheus"}, {"name": "scope", "label": "Cluster", "type": "query", "datasource": {"type": "prometheus", "uid": "${prometheusds}"}, "refresh": 2, "query": {"query": "label_values(patroni_version, scope)", "refId": "scope"}}, {"name": "namespace", "label": "Namespace", "type": "query", "datasource": {"type": "prometheus", "uid": "${prometheusds}"}, "refresh": 2, "query": {"query": "label_values(patroni_version{scope=\"$scope\"}, namespace)", "refId": "namespace"}}]}, "panels": [{"id": 1, "type": "state-timeline", "title": "Which member was the primary?", "description": "", "datasource": {"type": "prometheus", "uid": "${prometheusds}"}, "gridPos": {"x": 0, "y": 0, "w": 24, "h": 7}, "fieldConfig": {"defaults": {"unit": "short", "mappings": [{"type": "value", "options": {"0": {"text": "standby", "index": 0}, "1": {"text": "primary", "index": 1}}}]}, "overrides": []}, "options": {"showValue": "auto", "rowHeight": 0.9, "legend": {"displayMode": "list", "placement": "bottom", "showLegend": true, "calcs": []}, "tooltip": {"mode": "single", "sort": "none"}}, "targets": [{"refId": "A", "expr": "patroni_primary{namespace=\"$namespace\",scope=\"$scope\"}", "legendFormat": "{{name}}"}]}, {"id": 2, "type": "state-timeline", "title": "Which timeline is each member on?", "description": "", "datasource": {"type": "prometheus", "uid": "${prometheusds}"}, "gridPos": {"x": 0, "y": 7, "w": 24, "h": 7}, "fieldConfig": {"defaults": {"unit": "short", "mappings": [{"type": "value", "options": {"0": {"text": "down", "index": 0}}}]}, "overrides": []}, "options": {"showValue": "auto", "rowHeight": 0.9, "legend": {"displayMode": "list", "placement": "bottom", "showLegend": true, "calcs": []}, "tooltip": {"mode": "single", "sort": "none"}}, "targets": [{"refId": "A", "expr": "patroni_postgres_timeline{namespace=\"$namespace\",scope=\"$scope\"}", "legendFormat": "{{name}}"}]}, {"id": 3, "type": "stat", "title": "How long did the phases of a takeover take, on average?", "description": "", "datasource": {"type": "prometheus", "uid": "${prometheusds}"}, "gridPos": {"x": 0, "y": 14, "w": 12, "h": 4}, "fieldConfig": {"defaults": {"unit": "s", "thresholds": {"mode": "absolute", "steps": [{"color": "green", "value": null}]}}, "overrides": []}, "options": {"reduceOptions": {"calcs": ["lastNotNull"]}, "colorMode": "value", "graphMode": "none", "justifyMode": "auto", "textMode": "auto", "wideLayout": true, "showPercentChange": false, "percentChangeColorMode": "standard", "orientation": "auto"}, "targets": [{"refId": "A", "expr": "sum by (phase) (pgherd_takeover_seconds_sum{namespace=\"$namespace\",scope=\"$scope\"}) / sum by (phase) (pgherd_takeover_seconds_count{namespace=\"$namespace\",scope=\"$scope\"})", "legendFormat": "{{phase}}"}]}, {"id": 4, "type": "stat", "title": "How many takeovers were there since the agents started?", "description": "", "datasource": {"type": "prometheus", "uid": "${prometheusds}"}, "gridPos": {"x": 12, "y": 14, "w": 12, "h": 4}, "fieldConfig": {"defaults": {"unit": "short", "thresholds": {"mode": "absolute", "steps": [{"color": "green", "value": null}]}}, "overrides": []}, "options": {"reduceOptions": {"calcs": ["lastNotNull"]}, "colorMode": "value", "graphMode": "none", "justifyMode": "auto", "textMode": "auto", "wideLayout": true, "showPercentChange": false, "percentChangeColorMode": "standard", "orientation": "auto"}, "targets": [{"refId": "A", "expr": "sum(pgherd_takeover_seconds_count{namespace=\"$namespace\",scope=\"$scope\",phase=\"promote\"})", "legendFormat": ""}]}, {"id": 5, "type": "timeseries", "title": "Which rules did the agents apply?", "description": "How often each rule decided. docs/internals/rules.md explains them; `pgherd ctl why` shows the outcome.", "datasource": {"type": "prometheus", "uid": "${prometheusds}"}, "gridPos": {"x": 0, "y": 18, "w": 12, "h": 8}, "fieldConfig": {"defaults": {"unit": "short", "custom": {"fillOpacity": 8, "lineWidth": 1, "showPoints": "never"}}, "overrides": []}, "options": {"legend": {"displayMode": "list", "placement": "bottom", "showLegend": true, "calcs": []}, "tooltip": {"mode": "multi", "sort": "none"}}, "targets": [{"refId": "A", "expr": "pgherd_decisions_total{namespace=\"$namespace\",scope=\"$scope\",rule!~\"leading|following|operation-in-progress|config-changed\"}", "legendFormat": "{{name}} {{rule}}"}]}, {"id": 6, "type": "timeseries", "title": "How much time is left on the leader''s lease?", "description": "", "datasource": {"type": "prometheus", "uid": "${prometheusds}"}, "gridPos": {"x": 12, "y": 18, "w": 12, "h": 8}, "fieldConfig": {"defaults": {"unit": "s", "custom": {"fillOpacity": 8, "lineWidth": 1, "showPoints": "never"}}, "overrides": []}, "options": {"legend": {"displayMode": "list", "placement": "bottom", "showLegend": true, "calcs": []}, "tooltip": {"mode": "multi", "sort": "none"}}, "targets": [{"refId": "A", "expr": "pgherd_lock_remaining_seconds{namespace=\"$namespace\",scope=\"$scope\"} > 0", "legendFormat": "{{name}}"}]}, {"id": 7, "type": "timeseries", "title": "How fast does the store respond?", "description": "", "datasource": {"type": "prometheus", "uid": "${prometheusds}"}, "gridPos": {"x": 0, "y": 26, "w": 12, "h": 8}, "fieldConfig": {"defaults": {"unit": "s", "custom": {"fillOpacity": 8, "lineWidth": 1, "showPoints": "never"}}, "overrides": []}, "options": {"legend": {"displayMode": "list", "placement": "bottom", "showLegend": true, "calcs": []}, "tooltip": {"mode": "multi", "sort": "none"}}, "targets": [{"refId": "A", "expr": "histogram_quantile(0.99, sum by (name, le) (rate(pgherd_store_renewal_seconds_bucket{namespace=\"$namespace\",scope=\"$scope\"}[$__rate_interval])))", "legendFormat": "{{name}}"}]}, {"id": 8, "type": "timeseries", "title": "How fast does PostgreSQL respond to the agent?", "description": "", "datasource": {"type": "prometheus", "uid": "${prometheusds}"}, "gridPos": {"x": 12, "y": 26, "w": 12, "h": 8}, "fieldConfig": {"defaults": {"unit": "s", "custom": {"fillOpacity": 8, "lineWidth": 1, "showPoints": "never"}}, "overrides": []}, "options": {"legend": {"displayMode": "list", "placement": "bottom", "showLegend": true, "calcs": []}, "tooltip": {"mode": "multi", "sort": "none"}}, "targets": [{"refId": "A", "expr": "histogram_quantile(0.99, sum by (name, le) (rate(pgherd_postgres_answer_seconds_bucket{namespace=\"$namespace\",scope=\"$scope\"}[$__rate_interval])))", "legendFormat": "{{name}}"}]}, {"id": 9, "type": "timeseries", "title": "How many sessions have the gateways moved?", "description": "Since each gateway started.", "datasource": {"type": "prometheus", "uid": "${prometheusds}"}, "gridPos": {"x": 0, "y": 34, "w": 12, "h": 8}, "fieldConfig": {"defaults": {"unit": "short", "custom": {"fillOpacity": 8, "lineWidth": 1, "showPoints": "never"}}, "overrides": []}, "options": {"legend": {"displayMode": "list", "placement": "bottom", "showLegend": true, "calcs": []}, "tooltip": {"mode": "multi", "sort": "none"}}, "targets": [{"refId": "A", "expr": "max by (gateway) (pgherd_gateway_sessions_moved_total{namespace=\"$namespace\",scope=\"$scope\"})", "legendFormat": "{{gateway}}"}]}, {"id": 10, "type": "timeseries", "title": "Why have the gateways ended sessions?", "description": "Since each gateway started. `pgherd ctl why` has the numbers for each change of the primary.", "datasource": {"type": "prometheus", "uid": "${prometheusds}"}, "gridPos": {"x": 12, "y": 34, "w": 12, "h": 8}, "fieldConfig": {"defaults": {"unit": "short", "custom": {"fillOpacity": 8, "lineWidth": 1, "showPoints": "never"}}, "overrides": []}, "options": {"legend": {"displayMode": "list", "placement": "bottom", "showLegend": true, "calcs": []}, "tooltip": {"mode": "multi", "sort": "none"}}, "targets": [{"refId": "A", "expr": "sum by (reason) (max by (gateway, reason) (pgherd_gateway_sessions_ended_total{namespace=\"$namespace\",scope=\"$scope\"}))", "legendFormat": "{{reason}}"}]}]}'
  pgherd-replication.json: '{"uid": "pgherd-replication", "title": "pgherd: replication", "tags": ["pgherd"], "schemaVersion": 38, "editable": true, "refresh": "10s", "time": {"from": "now-3h", "to": "now"}, "links": [{"type": "dashboards", "tags": ["pgherd"], "title": "pgherd", "asDropdown": true, "includeVars": true, "keepTime": true, "icon": "external link", "tooltip": "", "targetBlank": false}], "annotations": {"list": []}, "templating": {"list": [{"name": "prometheusds", "label": "Prometheus", "type": "datasource", "query": "prometheus"}, {"name": "scope", "label": "Cluster", "type": "query", "datasource": {"type": "prometheus", "uid": "${prometheusds}"}, "refresh": 2, "query": {"query": "label_values(patroni_version, scope)", "refId": "scope"}}, {"name": "namespace", "label": "Namespace", "type": "query", "datasource": {"type": "prometheus", "uid": "${prometheusds}"}, "refresh": 2, "query": {"query": "label_values(patroni_version{scope=\"$scope\"}, namespace)", "refId": "namespace"}}]}, "panels": [{"id": 1, "type": "timeseries", "title": "How far behind is each standby?", "description": "", "datasource": {"type": "prometheus", "uid": "${prometheusds}"}, "gridPos": {"x": 0, "y": 0, "w": 12, "h": 8}, "fieldConfig": {"defaults": {"unit": "bytes", "custom": {"fillOpacity": 8, "lineWidth": 1, "showPoints": "never"}}, "overrides": []}, "options": {"legend": {"displayMode": "list", "placement": "bottom", "showLegend": true, "calcs": []}, "tooltip": {"mode": "multi", "sort": "none"}}, "targets": [{"refId": "A", "expr": "max by (scope) (patroni_xlog_location{namespace=\"$namespace\",scope=\"$scope\"}) - on (scope) group_right () (patroni_xlog_replayed_location{namespace=\"$namespace\",scope=\"$scope\"} and patroni_replica{namespace=\"$namespace\",scope=\"$scope\"} == 1)", "legendFormat": "{{name}}"}]}, {"id": 2, "type": "timeseries", "title": "How stale is the data on the standbys?", "description": "", "datasource": {"type": "prometheus", "uid": "${prometheusds}"}, "gridPos": {"x": 12, "y": 0, "w": 12, "h": 8}, "fieldConfig": {"defaults": {"unit": "s", "custom": {"fillOpacity": 8, "lineWidth": 1, "showPoints": "never"}}, "overrides": []}, "options": {"legend": {"displayMode": "list", "placement": "bottom", "showLegend": true, "calcs": []}, "tooltip": {"mode": "multi", "sort": "none"}}, "targets": [{"refId": "A", "expr": "pg_replication_lag_seconds{namespace=\"$namespace\",scope=\"$scope\"}", "legendFormat": "{{instance}}"}]}, {"id": 3, "type": "timeseries", "title": "Is the lag in the network, or in replay?", "description": "", "datasource": {"type": "prometheus", "uid": "${prometheusds}"}, "gridPos": {"x": 0, "y": 8, "w": 12, "h": 8}, "fieldConfig": {"defaults": {"unit": "bytes", "custom": {"fillOpacity": 8, "lineWidth": 1, "showPoints": "never"}}, "overrides": []}, "options": {"legend": {"displayMode": "list", "placement": "bottom", "showLegend": true, "calcs": []}, "tooltip": {"mode": "multi", "sort": "none"}}, "targets": [{"refId": "A", "expr": "patroni_xlog_received_location{namespace=\"$namespace\",scope=\"$scope\"} - patroni_xlog_replayed_location{namespace=\"$namespace\",scope=\"$scope\"} and patroni_replica{namespace=\"$namespace\",scope=\"$scope\"} == 1", "legendFormat": "{{name}} received, not replayed"}]}, {"id": 4, "type": "timeseries", "title": "How much WAL is written?", "description": "", "datasource": {"type": "prometheus", "uid": "${prometheusds}"}, "gridPos": {"x": 12, "y": 8, "w": 12, "h": 8}, "fieldConfig": {"defaults": {"unit": "Bps", "custom": {"fillOpacity": 8, "lineWidth": 1, "showPoints": "never"}}, "overrides": []}, "options": {"legend": {"displayMode": "list", "placement": "bottom", "showLegend": true, "calcs": []}, "tooltip": {"mode": "multi", "sort": "none"}}, "targets": [{"refId": "A", "expr": "sum(rate(patroni_xlog_location{namespace=\"$namespace\",scope=\"$scope\"}[$__rate_interval]) and patroni_primary{namespace=\"$namespace\",scope=\"$scope\"} == 1)", "legendFormat": "all"}]}, {"id": 5, "type": "timeseries", "title": "Which slots retain WAL?", "description": "", "datasource": {"type": "prometheus", "uid": "${prometheusds}"}, "gridPos": {"x": 0, "y": 16, "w": 12, "h": 8}, "fieldConfig": {"defaults": {"unit": "bytes", "custom": {"fillOpacity": 8, "lineWidth": 1, "showPoints": "never"}}, "overrides": []}, "options": {"legend": {"displayMode": "list", "placement": "bottom", "showLegend": true, "calcs": []}, "tooltip": {"mode": "multi", "sort": "none"}}, "targets": [{"refId": "A", "expr": "max by (slot_name) (pg_replication_slots_pg_wal_lsn_diff{namespace=\"$namespace\",scope=\"$scope\"})", "legendFormat": "{{slot_name}}"}]}, {"id": 6, "type": "timeseries", "title": "How far behind is the replica site?", "description": "", "datasource": {"type": "prometheus", "uid": "${prometheusds}"}, "gridPos": {"x": 12, "y": 16, "w": 12, "h": 8}, "fieldConfig": {"defaults": {"unit": "s", "custom": {"fillOpacity": 8, "lineWidth": 1, "showPoints": "never"}}, "overrides": []}, "options": {"legend": {"displayMode": "list", "placement": "bottom", "showLegend": true, "calcs": []}, "tooltip": {"mode": "multi", "sort": "none"}}, "targets": [{"refId": "A", "expr": "max(pgherd_site_lag_seconds{namespace=\"$namespace\",scope=\"$scope\"})", "legendFormat": "lag"}]}, {"id": 7, "type": "state-timeline", "title": "Which standbys were synchronous?", "description": "", "datasource": {"type": "prometheus", "uid": "${prometheusds}"}, "gridPos": {"x": 0, "y": 24, "w": 12, "h": 7}, "fieldConfig": {"defaults": {"unit": "short", "mappings": [{"type": "value", "options": {"0": {"text": "no", "index": 0}, "1": {"text": "yes", "index": 1}}}]}, "overrides": []}, "options": {"showValue": "auto", "rowHeight": 0.9, "legend": {"displayMode": "list", "placement": "bottom", "showLegend": true, "calcs": []}, "tooltip": {"mode": "single", "sort": "none"}}, "targets": [{"refId": "A", "expr": "patroni_sync_standby{namespace=\"$namespace\",scope=\"$scope\"} + patroni_quorum_standby{namespace=\"$namespace\",scope=\"$scope\"}", "legendFormat": "{{name}}"}]}]}'
  pgherd-queries.json: '{"uid": "pgherd-queries", "title": "pgherd: queries", "tags": ["pgherd"], "schemaVersion": 38, "editable": true, "refresh": "10s", "time": {"from": "now-3h", "to": "now"}, "links": [{"type": "dashboards", "tags": ["pgherd"], "title": "pgherd", "asDropdown": true, "includeVars": true, "keepTime": true, "icon": "external link", "tooltip": "", "targetBlank": false}], "annotations": {"list": []}, "templating": {"list": [{"name": "prometheusds", "label": "Prometheus", "type": "datasource", "query": "prometheus"}, {"name": "scope", "label": "Cluster", "type": "query", "datasource": {"type": "prometheus", "uid": "${prometheusds}"}, "refresh": 2, "query": {"query": "label_values(patroni_version, scope)", "refId": "scope"}}, {"name": "namespace", "label": "Namespace", "type": "query", "datasource": {"type": "prometheus", "uid": "${prometheusds}"}, "refresh": 2, "query": {"query": "label_values(patroni_version{scope=\"$scope\"}, namespace)", "refId": "namespace"}}]}, "panels": [{"id": 1, "type": "table", "title": "Which queries take the most time?", "description": "", "datasource": {"type": "prometheus", "uid": "${prometheusds}"}, "gridPos": {"x": 0, "y": 0, "w": 24, "h": 9}, "fieldConfig": {"defaults": {"unit": "short"}, "overrides": []}, "options": {"frameIndex": 0, "showHeader": true}, "targets": [{"refId": "A", "expr": "topk(20, sum by (datname, query) (pg_stat_statements_seconds{namespace=\"$namespace\",scope=\"$scope\"}))", "legendFormat": "seconds", "format": "table", "instant": true}]}, {"id": 2, "type": "timeseries", "title": "Which queries take the most time now?", "description": "Execution time per second. Requires pg_stat_statements in shared_preload_libraries.", "datasource": {"type": "prometheus", "uid": "${prometheusds}"}, "gridPos": {"x": 0, "y": 9, "w": 24, "h": 8}, "fieldConfig": {"defaults": {"unit": "percentunit", "custom": {"fillOpacity": 8, "lineWidth": 1, "showPoints": "never"}}, "overrides": []}, "options": {"legend": {"displayMode": "list", "placement": "bottom", "showLegend": true, "calcs": []}, "tooltip": {"mode": "multi", "sort": "none"}}, "targets": [{"refId": "A", "expr": "topk(8, sum by (query) (rate(pg_stat_statements_seconds{namespace=\"$namespace\",scope=\"$scope\"}[$__rate_interval])))", "legendFormat": "{{query}}"}]}, {"id": 3, "type": "timeseries", "title": "How long do transactions stay open?", "description": "", "datasource": {"type": "prometheus", "uid": "${prometheusds}"}, "gridPos": {"x": 0, "y": 17, "w": 12, "h": 8}, "fieldConfig": {"defaults": {"unit": "s", "custom": {"fillOpacity": 8, "lineWidth": 1, "showPoints": "never"}}, "overrides": []}, "options": {"legend": {"displayMode": "list", "placement": "bottom", "showLegend": true, "calcs": []}, "tooltip": {"mode": "multi", "sort": "none"}}, "targets": [{"refId": "A", "expr": "max by (datname, state) (pg_stat_activity_max_tx_duration{namespace=\"$namespace\",scope=\"$scope\",state!=\"idle\"})", "legendFormat": "{{datname}} {{state}}"}]}, {"id": 4, "type": "timeseries", "title": "How many locks are there?", "description": "", "datasource": {"type": "prometheus", "uid": "${prometheusds}"}, "gridPos": {"x": 12, "y": 17, "w": 12, "h": 8}, "fieldConfig": {"defaults": {"unit": "short", "custom": {"fillOpacity": 8, "lineWidth": 1, "showPoints": "never"}}, "overrides": []}, "options": {"legend": {"displayMode": "list", "placement": "bottom", "showLegend": true, "calcs": []}, "tooltip": {"mode": "multi", "sort": "none"}}, "targets": [{"refId": "A", "expr": "sum by (mode) (pg_locks_count{namespace=\"$namespace\",scope=\"$scope\"}) > 0", "legendFormat": "{{mode}}"}]}, {"id": 5, "type": "timeseries", "title": "Do queries spill to disk?", "description": "", "datasource": {"type": "prometheus", "uid": "${prometheusds}"}, "gridPos": {"x": 0, "y": 25, "w": 12, "h": 8}, "fieldConfig": {"defaults": {"unit": "Bps", "custom": {"fillOpacity": 8, "lineWidth": 1, "showPoints": "never"}}, "overrides": []}, "options": {"legend": {"displayMode": "list", "placement": "bottom", "showLegend": true, "calcs": []}, "tooltip": {"mode": "multi", "sort": "none"}}, "targets": [{"refId": "A", "expr": "sum by (datname) (rate(pg_stat_database_temp_bytes{namespace=\"$namespace\",scope=\"$scope\"}[$__rate_interval]))", "legendFormat": "{{datname}}"}]}, {"id": 6, "type": "timeseries", "title": "Are there deadlocks or conflicts?", "description": "", "datasource": {"type": "prometheus", "uid": "${prometheusds}"}, "gridPos": {"x": 12, "y": 25, "w": 12, "h": 8}, "fieldConfig": {"defaults": {"unit": "short", "custom": {"fillOpacity": 8, "lineWidth": 1, "showPoints": "never"}}, "overrides": []}, "options": {"legend": {"displayMode": "list", "placement": "bottom", "showLegend": true, "calcs": []}, "tooltip": {"mode": "multi", "sort": "none"}}, "targets": [{"refId": "A", "expr": "sum by (datname) (increase(pg_stat_database_deadlocks{namespace=\"$namespace\",scope=\"$scope\"}[$__rate_interval]) + increase(pg_stat_database_conflicts{namespace=\"$namespace\",scope=\"$scope\"}[$__rate_interval]))", "legendFormat": "{{datname}}"}]}, {"id": 7, "type": "timeseries", "title": "Which tables need a VACUUM?", "description": "", "datasource": {"type": "prometheus", "uid": "${prometheusds}"}, "gridPos": {"x": 0, "y": 33, "w": 12, "h": 8}, "fieldConfig": {"defaults": {"unit": "short", "custom": {"fillOpacity": 8, "lineWidth": 1, "showPoints": "never"}}, "overrides": []}, "options": {"legend": {"displayMode": "list", "placement": "bottom", "showLegend": true, "calcs": []}, "tooltip": {"mode": "multi", "sort": "none"}}, "targets": [{"refId": "A", "expr": "topk(8, max by (datname, relname) (pg_stat_user_tables_n_dead_tup{namespace=\"$namespace\",scope=\"$scope\"}))", "legendFormat": "{{datname}} {{relname}}"}]}, {"id": 8, "type": "timeseries", "title": "How old are the oldest transaction IDs?", "description": "", "datasource": {"type": "prometheus", "uid": "${prometheusds}"}, "gridPos": {"x": 12, "y": 33, "w": 12, "h": 8}, "fieldConfig": {"defaults": {"unit": "short", "custom": {"fillOpacity": 8, "lineWidth": 1, "showPoints": "never"}}, "overrides": []}, "options": {"legend": {"displayMode": "list", "placement": "bottom", "showLegend": true, "calcs": []}, "tooltip": {"mode": "multi", "sort": "none"}}, "targets": [{"refId": "A", "expr": "max by (datname) (pg_database_wraparound_age_datfrozenxid_transactions{namespace=\"$namespace\",scope=\"$scope\"})", "legendFormat": "{{datname}}"}]}]}'
  pgherd-pooler.json: '{"uid": "pgherd-pooler", "title": "pgherd: the pooler", "tags": ["pgherd"], "schemaVersion": 38, "editable": true, "refresh": "10s", "time": {"from": "now-3h", "to": "now"}, "links": [{"type": "dashboards", "tags": ["pgherd"], "title": "pgherd", "asDropdown": true, "includeVars": true, "keepTime": true, "icon": "external link", "tooltip": "", "targetBlank": false}], "annotations": {"list": []}, "templating": {"list": [{"name": "prometheusds", "label": "Prometheus", "type": "datasource", "query": "prometheus"}, {"name": "scope", "label": "Cluster", "type": "query", "datasource": {"type": "prometheus", "uid": "${prometheusds}"}, "refresh": 2, "query": {"query": "label_values(patroni_version, scope)", "refId": "scope"}}, {"name": "namespace", "label": "Namespace", "type": "query", "datasource": {"type": "prometheus", "uid": "${prometheusds}"}, "refresh": 2, "query": {"query": "label_values(patroni_version{scope=\"$scope\"}, namespace)", "refId": "namespace"}}]}, "panels": [{"id": 1, "type": "timeseries", "title": "How many clients are there?", "description": "", "datasource": {"type": "prometheus", "uid": "${prometheusds}"}, "gridPos": {"x": 0, "y": 0, "w": 12, "h": 8}, "fieldConfig": {"defaults": {"unit": "short", "custom": {"fillOpacity": 8, "lineWidth": 1, "showPoints": "never"}}, "overrides": []}, "options": {"legend": {"displayMode": "list", "placement": "bottom", "showLegend": true, "calcs": []}, "tooltip": {"mode": "multi", "sort": "none"}}, "targets": [{"refId": "A", "expr": "sum by (instance) (pgbouncer_pools_client_active_connections{namespace=\"$namespace\",scope=\"$scope\"})", "legendFormat": "{{instance}} served"}, {"refId": "B", "expr": "sum by (instance) (pgbouncer_pools_client_waiting_connections{namespace=\"$namespace\",scope=\"$scope\"})", "legendFormat": "{{instance}} waiting"}]}, {"id": 2, "type": "timeseries", "title": "What is the longest wait for a connection?", "description": "", "datasource": {"type": "prometheus", "uid": "${prometheusds}"}, "gridPos": {"x": 12, "y": 0, "w": 12, "h": 8}, "fieldConfig": {"defaults": {"unit": "s", "custom": {"fillOpacity": 8, "lineWidth": 1, "showPoints": "never"}}, "overrides": []}, "options": {"legend": {"displayMode": "list", "placement": "bottom", "showLegend": true, "calcs": []}, "tooltip": {"mode": "multi", "sort": "none"}}, "targets": [{"refId": "A", "expr": "max by (instance, database) (pgbouncer_pools_client_maxwait_seconds{namespace=\"$namespace\",scope=\"$scope\"})", "legendFormat": "{{instance}} {{database}}"}]}, {"id": 3, "type": "timeseries", "title": "How many server connections are open?", "description": "", "datasource": {"type": "prometheus", "uid": "${prometheusds}"}, "gridPos": {"x": 0, "y": 8, "w": 12, "h": 8}, "fieldConfig": {"defaults": {"unit": "short", "custom": {"fillOpacity": 8, "lineWidth": 1, "showPoints": "never"}}, "overrides": []}, "options": {"legend": {"displayMode": "list", "placement": "bottom", "showLegend": true, "calcs": []}, "tooltip": {"mode": "multi", "sort": "none"}}, "targets": [{"refId": "A", "expr": "sum by (instance) (pgbouncer_pools_server_active_connections{namespace=\"$namespace\",scope=\"$scope\"})", "legendFormat": "{{instance}} in use"}, {"refId": "B", "expr": "sum by (instance) (pgbouncer_pools_server_idle_connections{namespace=\"$namespace\",scope=\"$scope\"})", "legendFormat": "{{instance}} idle"}]}, {"id": 4, "type": "timeseries", "title": "How many transactions are pooled?", "description": "", "datasource": {"type": "prometheus", "uid": "${prometheusds}"}, "gridPos": {"x": 12, "y": 8, "w": 12, "h": 8}, "fieldConfig": {"defaults": {"unit": "ops", "custom": {"fillOpacity": 8, "lineWidth": 1, "showPoints": "never"}}, "overrides": []}, "options": {"legend": {"displayMode": "list", "placement": "bottom", "showLegend": true, "calcs": []}, "tooltip": {"mode": "multi", "sort": "none"}}, "targets": [{"refId": "A", "expr": "sum by (instance, database) (rate(pgbouncer_stats_sql_transactions_pooled_total{namespace=\"$namespace\",scope=\"$scope\"}[$__rate_interval]))", "legendFormat": "{{instance}} {{database}}"}]}, {"id": 5, "type": "state-timeline", "title": "When were clients paused for a new primary?", "description": "", "datasource": {"type": "prometheus", "uid": "${prometheusds}"}, "gridPos": {"x": 0, "y": 16, "w": 24, "h": 7}, "fieldConfig": {"defaults": {"unit": "short", "mappings": [{"type": "value", "options": {"0": {"text": "no", "index": 0}, "1": {"text": "paused", "index": 1}}}]}, "overrides": []}, "options": {"showValue": "auto", "rowHeight": 0.9, "legend": {"displayMode": "list", "placement": "bottom", "showLegend": true, "calcs": []}, "tooltip": {"mode": "single", "sort": "none"}}, "targets": [{"refId": "A", "expr": "pgherd_steward_pooler_holds_clients{namespace=\"$namespace\",scope=\"$scope\"}", "legendFormat": "{{name}}"}]}]}'
  pgherd-backups.json: '{"uid": "pgherd-backups", "title": "pgherd: backups", "tags": ["pgherd"], "schemaVersion": 38, "editable": true, "refresh": "10s", "time": {"from": "now-3h", "to": "now"}, "links": [{"type": "dashboards", "tags": ["pgherd"], "title": "pgherd", "asDropdown": true, "includeVars": true, "keepTime": true, "icon": "external link", "tooltip": "", "targetBlank": false}], "annotations": {"list": []}, "templating": {"list": [{"name": "prometheusds", "label": "Prometheus", "type": "datasource", "query": "prometheus"}, {"name": "scope", "label": "Cluster", "type": "query", "datasource": {"type": "prometheus", "uid": "${prometheusds}"}, "refresh": 2, "query": {"query": "label_values(patroni_version, scope)", "refId": "scope"}}, {"name": "namespace", "label": "Namespace", "type": "query", "datasource": {"type": "prometheus", "uid": "${prometheusds}"}, "refresh": 2, "query": {"query": "label_values(patroni_version{scope=\"$scope\"}, namespace)", "refId": "namespace"}}]}, "panels": [{"id": 1, "type": "stat", "title": "How old is the last backup?", "description": "", "datasource": {"type": "prometheus", "uid": "${prometheusds}"}, "gridPos": {"x": 0, "y": 0, "w": 8, "h": 4}, "fieldConfig": {"defaults": {"unit": "s", "thresholds": {"mode": "absolute", "steps": [{"color": "green", "value": null}, {"color": "orange", "value": 129600.0}, {"color": "red", "value": 172800}]}}, "overrides": []}, "options": {"reduceOptions": {"calcs": ["lastNotNull"]}, "colorMode": "value", "graphMode": "none", "justifyMode": "auto", "textMode": "auto", "wideLayout": true, "showPercentChange": false, "percentChangeColorMode": "standard", "orientation": "auto"}, "targets": [{"refId": "A", "expr": "time() - max(pgherd_steward_backup_ended_timestamp_seconds{namespace=\"$namespace\",scope=\"$scope\"})", "legendFormat": ""}]}, {"id": 2, "type": "stat", "title": "How far back can the cluster be restored?", "description": "", "datasource": {"type": "prometheus", "uid": "${prometheusds}"}, "gridPos": {"x": 8, "y": 0, "w": 8, "h": 4}, "fieldConfig": {"defaults": {"unit": "s", "thresholds": {"mode": "absolute", "steps": [{"color": "green", "value": null}]}}, "overrides": []}, "options": {"reduceOptions": {"calcs": ["lastNotNull"]}, "colorMode": "value", "graphMode": "none", "justifyMode": "auto", "textMode": "auto", "wideLayout": true, "showPercentChange": false, "percentChangeColorMode": "standard", "orientation": "auto"}, "targets": [{"refId": "A", "expr": "time() - min(pgherd_steward_backup_window_begins_timestamp_seconds{namespace=\"$namespace\",scope=\"$scope\"})", "legendFormat": ""}]}, {"id": 3, "type": "stat", "title": "How much would be lost if all disks were lost?", "description": "", "datasource": {"type": "prometheus", "uid": "${prometheusds}"}, "gridPos": {"x": 16, "y": 0, "w": 8, "h": 4}, "fieldConfig": {"defaults": {"unit": "s", "thresholds": {"mode": "absolute", "steps": [{"color": "green", "value": null}, {"color": "orange", "value": 300}, {"color": "red", "value": 900}]}}, "overrides": []}, "options": {"reduceOptions": {"calcs": ["lastNotNull"]}, "colorMode": "value", "graphMode": "none", "justifyMode": "auto", "textMode": "auto", "wideLayout": true, "showPercentChange": false, "percentChangeColorMode": "standard", "orientation": "auto"}, "targets": [{"refId": "A", "expr": "time() - max(pgherd_steward_backup_window_ends_timestamp_seconds{namespace=\"$namespace\",scope=\"$scope\"})", "legendFormat": ""}]}, {"id": 4, "type": "timeseries", "title": "Is WAL archiving keeping up?", "description": "", "datasource": {"type": "prometheus", "uid": "${prometheusds}"}, "gridPos": {"x": 0, "y": 4, "w": 12, "h": 8}, "fieldConfig": {"defaults": {"unit": "bytes", "custom": {"fillOpacity": 8, "lineWidth": 1, "showPoints": "never"}}, "overrides": []}, "options": {"legend": {"displayMode": "list", "placement": "bottom", "showLegend": true, "calcs": []}, "tooltip": {"mode": "multi", "sort": "none"}}, "targets": [{"refId": "A", "expr": "pgherd_steward_backup_archive_waiting_bytes{namespace=\"$namespace\",scope=\"$scope\"}", "legendFormat": "{{name}}"}]}, {"id": 5, "type": "timeseries", "title": "Are backups failing?", "description": "", "datasource": {"type": "prometheus", "uid": "${prometheusds}"}, "gridPos": {"x": 12, "y": 4, "w": 12, "h": 8}, "fieldConfig": {"defaults": {"unit": "short", "custom": {"fillOpacity": 8, "lineWidth": 1, "showPoints": "never"}}, "overrides": []}, "options": {"legend": {"displayMode": "list", "placement": "bottom", "showLegend": true, "calcs": []}, "tooltip": {"mode": "multi", "sort": "none"}}, "targets": [{"refId": "A", "expr": "pgherd_steward_backup_failures_total{namespace=\"$namespace\",scope=\"$scope\"}", "legendFormat": "{{name}}"}]}]}'
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: pgherd-log-rules
  labels:
    app.kubernetes.io/part-of: pgherd
    loki_rule: '1'
data:
  pgherd.yaml: |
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
