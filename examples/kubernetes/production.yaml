# A cluster for production. Before you apply it, create the three Secrets, and change the bucket and the networks:
#
#   kubectl create secret generic orders-superuser --from-literal=password=...
#   kubectl create secret generic orders-s3 --from-literal=key=... --from-literal=secret=...
#   kubectl create secret generic orders-encryption --from-literal=passphrase=...
#
# All keys: docs/reference/postgres-cluster.md
apiVersion: pgherd.dev/v1alpha1
kind: PostgresCluster
metadata:
  name: orders
spec:
  postgres: 17
  members: 3
  synchronousStandbys: 1
  synchronousStrict: true           # no commit is acknowledged by the primary alone
  storage: {size: 20Gi}
  walStorage: {size: 5Gi}
  resources:
    requests: {cpu: 250m, memory: 1Gi}
    limits: {memory: 1Gi}
  placement: {acrossNodes: Required, acrossZones: Preferred}
  inheritedMetadata:
    labels: {team: orders}
  podTemplate:
    spec:
      containers:
        - name: postgresql
          env: [{name: TZ, value: UTC}]
  gateway: {replicas: 2}

  superuserSecretRef: {name: orders-superuser}
  databases:
    orders:
      owner: orders
      encoding: UTF8
      locale: en_US.UTF-8
      extensions: [vector]
      initSql:
        - |
          SET ROLE orders;
          CREATE TABLE jobs (id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY, queue text NOT NULL);
          GRANT SELECT ON jobs TO pg_monitor;
  users:
    orders: {connections: 80}
    reporting: {reads: [orders]}
    auditors: {login: false, roles: [pg_read_all_stats]}
  tls: {required: true}
  pgHba:                            # include the pods' network, from which gateways and poolers connect
    - hostssl all all 10.0.0.0/8 scram-sha-256
    - host all all all reject
  parameters:
    shared_preload_libraries: pg_stat_statements
    pg_stat_statements.track: all
    log_min_duration_statement: 500ms

  monitoring:
    queries:
      jobs:                         # pg_query_jobs_waiting{queue="..."}
        database: orders
        primaryOnly: true
        labels: [queue]
        sql: SELECT queue, count(*) AS waiting FROM jobs GROUP BY queue

  backup:
    keep: 30d
    repositories:
      s3:
        bucket: backups
        endpoint: http://minio.storage.svc:9000
        path: /orders
        accessKeySecretRef: {name: orders-s3, key: key}
        secretKeySecretRef: {name: orders-s3, key: secret}
        passphraseSecretRef: {name: orders-encryption, key: passphrase}
