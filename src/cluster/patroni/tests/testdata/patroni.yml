# A file as Patroni's users write it.
scope: batman
namespace: /db/
name: postgresql0

log:
  level: debug
  type: json

x-common: &tls
  sslmode: verify-ca
  sslrootcert: /etc/ssl/ca.crt

restapi:
  listen: 0.0.0.0:8008
  connect_address: 10.0.0.1:8008
  certfile: /etc/ssl/a.crt
  keyfile: /etc/ssl/a.key
  cafile: /etc/ssl/ca.crt
  verify_client: optional
  authentication:
    username: admin
    password: admin
  allowlist: [10.0.0.0/8, localhost]
  allowlist_include_members: yes
  https_extra_headers:
    Strict-Transport-Security: max-age=31536000

etcd3:
  hosts:
  - 10.0.0.7:2379
  - 10.0.0.8:2380
  protocol: https
  cacert: /etc/etcd/ca.crt
  username: patroni
  password: secret

bootstrap:
  dcs:
    ttl: 30
    loop_wait: 10
    retry_timeout: 10
    maximum_lag_on_failover: 1048576
    synchronous_mode: on
    postgresql:
      use_pg_rewind: true
      parameters:
        max_connections: 100
        hot_standby: "on"
        wal_level: replica
  initdb:
  - encoding: UTF8
  - data-checksums
  - auth-host: scram-sha-256
  method: restore
  restore:
    command: /usr/bin/restore
    stanza: main
    keep_existing_recovery_conf: true
    recovery_conf:
      recovery_target_action: promote
  post_bootstrap: /usr/bin/setup

postgresql:
  listen: 127.0.0.1,10.0.0.1:5433
  connect_address: 10.0.0.1:5433
  proxy_address: 10.0.0.1:6432
  data_dir: /data/postgresql0/
  bin_dir: /usr/lib/postgresql/15/bin
  bin_name:
    pg_rewind: my_rewind
  authentication:
    replication:
      <<: *tls
      username: replicator
      password: rep-pass
    superuser:
      username: postgres
      password: zalando
    rewind:
      username: rewind_user
      password: 12345
  parameters:
    unix_socket_directories: '/run/pg, /tmp'
    fsync: on
    work_mem: 8MB
    seq_page_cost: 1.5
  pg_hba:
  - local all all peer
  - host replication replicator 10.0.0.0/8 scram-sha-256
  create_replica_methods:
  - pgbackrest
  - basebackup
  pgbackrest:
    command: /usr/bin/pgbackrest restore
    keep_data: True
    threshold: 30
  basebackup:
  - verbose
  - max-rate: 100M
  - checkpoint: fast
  rewind: [debug]
  callbacks:
    on_role_change: /usr/bin/role
  pg_ctl_timeout: 90
  run_as: pg

watchdog:
  mode: off
  safety_margin: 3

tags:
  nofailover: false
  failover_priority: 5
  noloadbalance: false
  clonefrom: true
  nosync: false
  datacenter: west
