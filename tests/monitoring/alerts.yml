# For each alert, series that make it fire and series that do not, in promtool's notation: one value a minute, 180 of them.
# Every series also gets scope="s"; `name` and `instance` are "a" unless they are said.
PgherdNoPrimary:
  fires: {patroni_primary: 1x180, patroni_standby_leader: '0x180', patroni_postgres_running: '0x180'}
  quiet: {patroni_primary: '0x180', patroni_standby_leader: 1x180, patroni_postgres_running: 1x180}
PgherdNoWrites:
  fires: {'pgherd_cluster_problems{kind="no_writes"}': 1x180}
  quiet: {'pgherd_cluster_problems{kind="no_writes"}': '0x180', 'pgherd_cluster_problems{kind="replay"}': 1x180}
PgherdNotWhole:
  fires: {'pgherd_cluster_problems{kind="member_gone"}': 1x180}
  quiet: {'pgherd_cluster_problems{kind="member_gone"}': '0x180', 'pgherd_cluster_problems{kind="paused"}': 1x180}
PgherdNoSuccessor:
  fires: {'pgherd_cluster_problems{kind="no_successor"}': 1x180}
  quiet: {'pgherd_cluster_problems{kind="no_successor"}': '0x180', 'pgherd_cluster_problems{kind="replay"}': 1x180}
PgherdSeveralPrimaries:
  fires: {patroni_primary: 1x180, 'patroni_primary{name="b"}': 1x180, patroni_postgres_running: 1x180, 'patroni_postgres_running{name="b"}': 1x180}
  quiet: {patroni_primary: 1x180, 'patroni_primary{name="b"}': '0x180', patroni_postgres_running: 1x180, 'patroni_postgres_running{name="b"}': 1x180}
PgherdMemberGone:
  fires: {patroni_version: 1x100, 'patroni_version{name="b"}': 1x180}
  quiet: {patroni_version: 1x180, 'patroni_version{name="b"}': 1x180}
PgherdPostgresDown:
  fires: {patroni_postgres_running: 1x20 0x160}
  quiet: {patroni_postgres_running: 1x20 0 1x160}
PgherdNeedsOperator:
  fires: {pgherd_needs_operator: 1x180}
  quiet: {pgherd_needs_operator: '0x180'}
PgherdLeaderFlaps:
  fires: {patroni_postgres_timeline: 1x130 2x10 3x10 4x30}
  quiet: {patroni_postgres_timeline: 1x100 2x60 3x20}
PgherdStoreAway:
  fires: {pgherd_store_reachable: '0x180'}
  quiet: {pgherd_store_reachable: 1x180}
PgherdPaused:
  fires: {patroni_is_paused: 1x180}
  quiet: {patroni_is_paused: 0x100 1x80}
PgherdRestartPending:
  days: true
  fires: {patroni_pending_restart: 1x180}
  quiet: {patroni_pending_restart: '0x180'}
PgherdStandbyDoesNotFollow:
  fires: {patroni_replica: 1x180, patroni_postgres_running: 1x180, patroni_postgres_streaming: '0x180', patroni_postgres_in_archive_recovery: '0x180'}
  quiet: {patroni_replica: 1x180, patroni_postgres_running: 1x180, patroni_postgres_streaming: '0x180', patroni_postgres_in_archive_recovery: 1x180}
PgherdReplayStandsStill:
  fires: {'pgherd_cluster_problems{kind="replay"}': 1x180}
  quiet: {'pgherd_cluster_problems{kind="replay"}': '0x180', 'pgherd_cluster_problems{kind="paused"}': 1x180}
PgherdStandbyLagsBytes:
  fires: {patroni_xlog_location: 9000000000x180, 'patroni_xlog_replayed_location{name="b"}': 8000000000x180, 'patroni_replica{name="b"}': 1x180}
  quiet: {patroni_xlog_location: 9000000000x180, 'patroni_xlog_replayed_location{name="b"}': 8990000000x180, 'patroni_replica{name="b"}': 1x180}
PgherdStandbyLagsSeconds:
  fires: {pg_replication_lag_seconds: 61x180}
  quiet: {pg_replication_lag_seconds: 59x180}
PgherdSiteLags:
  fires: {pgherd_site_lag_seconds: 200x180, pgherd_site_delay_seconds: '0x180'}
  quiet: {pgherd_site_lag_seconds: 3700x180, pgherd_site_delay_seconds: 3600x180}
PgherdNoSynchronousStandby:
  fires: {pgherd_synchronous_mode: 1x180, patroni_sync_standby: '0x180', patroni_quorum_standby: '0x180', patroni_primary: 1x180}
  quiet: {pgherd_synchronous_mode: 1x180, patroni_sync_standby: '0x180', patroni_quorum_standby: 1x180}
PgherdOtherTimeline:
  fires: {patroni_postgres_timeline: 3x180, 'patroni_postgres_timeline{name="b"}': 2x180}
  quiet: {patroni_postgres_timeline: 3x180, 'patroni_postgres_timeline{name="b"}': 3x180, 'patroni_postgres_timeline{name="c"}': '0x180'}
PgherdSlotHoldsWal:
  fires: {'pg_replication_slots_pg_wal_lsn_diff{slot_name="x"}': 200x180, 'pgherd_steward_disk_size_bytes{holds="wal"}': 1000x180}
  quiet: {'pg_replication_slots_pg_wal_lsn_diff{slot_name="x"}': 90x180, 'pgherd_steward_disk_size_bytes{holds="wal"}': 1000x180}
PgherdDiskNearlyFull:
  fires: {'pgherd_steward_disk_free_bytes{holds="data"}': 9x180, 'pgherd_steward_disk_size_bytes{holds="data"}': 100x180}
  quiet: {'pgherd_steward_disk_free_bytes{holds="data"}': 11x180, 'pgherd_steward_disk_size_bytes{holds="data"}': 100x180}
PgherdDiskFullSoon:
  fires: {'pgherd_steward_disk_full_seconds{holds="data"}': 80000x180}
  quiet: {'pgherd_steward_disk_full_seconds{holds="data"}': 90000x180}
PgherdTransactionIds:
  fires: {'pg_database_wraparound_age_datfrozenxid_transactions{datname="d"}': 1100000000x180}
  quiet: {'pg_database_wraparound_age_datfrozenxid_transactions{datname="d"}': 200000000x180}
PgherdMultixactIds:
  fires: {'pg_database_multixact_age{datname="d"}': 1100000000x180}
  quiet: {'pg_database_multixact_age{datname="d"}': 400000000x180}
PgherdLongTransaction:
  fires: {'pg_stat_activity_max_tx_duration{datname="d",state="idle in transaction"}': 4000x180}
  quiet: {'pg_stat_activity_max_tx_duration{datname="d",state="idle"}': 4000x180}
PgherdConnectionsUsedUp:
  fires: {'pg_stat_activity_count{state="idle"}': 60x180, 'pg_stat_activity_count{state="active"}': 30x180, pg_settings_max_connections: 100x180}
  quiet: {'pg_stat_activity_count{state="idle"}': 60x180, pg_settings_max_connections: 100x180}
PgherdChecksumFailure:
  fires: {'pg_stat_database_checksum_failures{datname="d"}': 1x180}
  quiet: {'pg_stat_database_checksum_failures{datname="d"}': '0x180'}
PgherdWraparoundRisk:
  fires: {'pgherd_check_result{check="wraparound"}': 1x180}
  quiet: {'pgherd_check_result{check="wraparound"}': '0x180', 'pgherd_check_result{check="disk"}': 1x180}
PgherdWritesWillStop:
  fires: {'pgherd_check_result{check="capacity"}': 2x180}
  quiet: {'pgherd_check_result{check="capacity"}': 1x180, 'pgherd_check_result{check="disk"}': 2x180}
PgherdCapacity:
  fires: {'pgherd_check_result{check="capacity"}': 1x180}
  quiet: {'pgherd_check_result{check="capacity"}': '0x180', 'pgherd_check_result{check="disk"}': 1x180}
PgherdCommitsAtRisk:
  fires: {'pgherd_check_result{check="durability"}': 1x180}
  quiet: {'pgherd_check_result{check="durability"}': '0x180', 'pgherd_check_result{check="disk"}': 1x180}
PgherdWalRetained:
  fires: {'pgherd_check_result{check="wal_retention"}': 1x180}
  quiet: {'pgherd_check_result{check="wal_retention"}': '0x180', 'pgherd_check_result{check="disk"}': 1x180}
PgherdDataDamaged:
  fires: {'pgherd_check_result{check="integrity"}': 2x180}
  quiet: {'pgherd_check_result{check="integrity"}': 1x180, 'pgherd_check_result{check="disk"}': 2x180}
PgherdMaintenanceIncomplete:
  fires: {'pgherd_check_result{check="autovacuum"}': 1x180}
  quiet: {'pgherd_check_result{check="autovacuum"}': '0x180', 'pgherd_check_result{check="disk"}': 1x180}
PgherdCollationsChanged:
  fires: {pgherd_steward_collations_changed: 0x100 1x80}
  quiet: {pgherd_steward_collations_changed: 1x100 0x80}
PgherdNoStatistics:
  fires: {pg_up: '0x180'}
  quiet: {pg_up: 1x180}
PgherdGatewayCannotServe:
  fires: {'pgherd_gateway_trouble{gateway="g"}': 0x170 1x10}
  quiet: {'pgherd_gateway_trouble{gateway="g"}': 1x170 0x10}
PgherdGatewayClientsWait:
  fires: {'pgherd_gateway_waiting_clients{gateway="g"}': 0x170 5x10}
  quiet: {'pgherd_gateway_waiting_clients{gateway="g"}': 0x179 50}
PgherdGatewayRefusesLogins:
  fires: {'pgherd_gateway_refused_logins_total{gateway="g"}': 0+5x180}
  quiet: {'pgherd_gateway_refused_logins_total{gateway="g"}': 900x170 901x10}
PgherdPoolerClientsWait:
  fires: {'pgbouncer_pools_client_maxwait_seconds{database="d"}': 6x180}
  quiet: {'pgbouncer_pools_client_maxwait_seconds{database="d"}': 1x180}
PgherdPoolerFull:
  fires: {pgbouncer_pools_client_active_connections: 90x180, pgbouncer_pools_client_waiting_connections: 5x180, pgbouncer_config_max_client_connections: 100x180}
  quiet: {pgbouncer_pools_client_active_connections: 50x180, pgbouncer_pools_client_waiting_connections: 5x180, pgbouncer_config_max_client_connections: 100x180}
PgherdArchivingFails:
  fires: {pg_stat_archiver_failed_count: 0+3x180, pg_stat_archiver_archived_count: 7x180}
  quiet: {pg_stat_archiver_failed_count: 0+3x180, pg_stat_archiver_archived_count: 0+1x180}
PgherdArchiveBehind:
  fires: {pgherd_steward_backup_archive_behind_seconds: 1000x180}
  quiet: {pgherd_steward_backup_archive_behind_seconds: 60x180}
PgherdBackupsFail:
  fires: {'pgherd_steward_duty_failures{duty="backup"}': 1x180}
  quiet: {'pgherd_steward_duty_failures{duty="backup"}': '0x180', 'pgherd_steward_duty_failures{duty="accounts"}': 1x180}
PgherdRecoveryWindowEnded:
  fires: {pgherd_steward_backup_window_ends_timestamp_seconds: '0x180'}
  quiet: {pgherd_steward_backup_window_ends_timestamp_seconds: 0+60x180}
PgherdBackupTooOld:
  days: true
  fires: {'pgherd_steward_backup_ended_timestamp_seconds{type="full"}': '0x180'}
  quiet: {'pgherd_steward_backup_ended_timestamp_seconds{type="full"}': '0x180', 'pgherd_steward_backup_ended_timestamp_seconds{type="incr"}': 0+3600x180}
PgherdCertificateEnds:
  fires: {'pgherd_steward_certificate_expiry_timestamp_seconds{certificate="member"}': 600000x180}
  quiet: {'pgherd_steward_certificate_expiry_timestamp_seconds{certificate="member"}': 700000x180}
PgherdStewardSilent:
  fires: {pgherd_steward_silent_seconds: 0+60x180}
  quiet: {pgherd_steward_silent_seconds: 15x180}
PgherdBinariesReplaced:
  days: true
  fires: {'pgherd_check_result{check="binaries"}': 1x180}
  quiet: {'pgherd_check_result{check="binaries"}': '0x180', 'pgherd_check_result{check="disk"}': 1x180}
PgherdMachinesNeedAttention:
  days: true
  fires: {'pgherd_check_result{check="machines"}': 1x180}
  quiet: {'pgherd_check_result{check="machines"}': '0x180', 'pgherd_check_result{check="disk"}': 1x180}
PgherdImportNeedsAttention:
  fires: {'pgherd_check_result{check="import"}': 1x180}
  quiet: {'pgherd_check_result{check="import"}': '0x180', 'pgherd_check_result{check="disk"}': 1x180}
PgherdDutyFails:
  fires: {'pgherd_steward_duty_failures{duty="accounts"}': 3x180}
  quiet: {'pgherd_steward_duty_failures{duty="accounts"}': '0x180'}
