name: pgherd
display-name: pgherd
summary: Highly available PostgreSQL with automatic failover
description: |
  Runs PostgreSQL on Kubernetes: one primary, streaming standbys, and automatic failover within seconds.
  Applications relate to it as they do to postgresql-k8s. The members elect the primary themselves, so failover works while Juju is unavailable.
assumes:
  - k8s-api
  - juju >= 3.6
charm-user: non-root

containers:
  postgresql:
    resource: postgresql-image
    uid: 999
    gid: 999
    mounts:
      - storage: pgdata
        location: /var/lib/postgresql

resources:
  postgresql-image:
    type: oci-image
    description: The workload image that `./dev image` builds

storage:
  pgdata:
    type: filesystem
    description: The data of one unit
    location: /var/lib/postgresql

peers:
  database-peers:
    interface: postgresql_peers

provides:
  database:
    interface: postgresql_client
  db:
    interface: pgsql
    optional: true
  db-admin:
    interface: pgsql
    optional: true
  metrics-endpoint:
    interface: prometheus_scrape
    optional: true
  grafana-dashboard:
    interface: grafana_dashboard
    optional: true
  replication-offer:
    interface: postgresql_async
    limit: 1
    optional: true

requires:
  replication:
    interface: postgresql_async
    limit: 1
    optional: true
  certificates:
    interface: tls-certificates
    limit: 1
    optional: true
  client-certificates:
    interface: tls-certificates
    limit: 1
    optional: true
  peer-certificates:
    interface: tls-certificates
    limit: 1
    optional: true
  receive-ca-cert:
    interface: certificate_transfer
    optional: true
  s3-parameters:
    interface: s3
    limit: 1
    optional: true
  logging:
    interface: loki_push_api
    limit: 1
    optional: true
