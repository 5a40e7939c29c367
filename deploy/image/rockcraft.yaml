# The workload image for PostgreSQL 15 as a rock, for those who have rockcraft. It is made of Ubuntu, and has no other version.
# Build from a checkout in which ./dev build release pgherd has run: cp deploy/image/rockcraft.yaml . && rockcraft pack
name: pgherd
base: ubuntu@24.04
version: "15"
summary: PostgreSQL run by pgherd
description: PostgreSQL with PgBouncer, pgBackRest and Prometheus exporters, run by pgherd.
license: Apache-2.0
platforms:
  amd64:

package-repositories:
  # Ubuntu has one major version of PostgreSQL; its own archive has all.
  - type: apt
    url: https://apt.postgresql.org/pub/repos/apt
    suites: [noble-pgdg]
    components: [main]
    key-id: B97B0AFCAA1A47F044F244A07FCC7D46ACCC4CF8

services:
  pgherd:
    override: replace
    command: /usr/bin/pgherd container
    startup: enabled
    user-id: 999
    group-id: 999

environment:
  PATH: /usr/lib/postgresql/15/bin:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
  LANG: C.UTF-8
  PG_MAJOR: "15"
  PGHOST: /run/postgresql
  PEBBLE: /run/pgherd
  PATRONICTL_CONFIG_FILE: /run/pgherd/agent.d

parts:
  packages:
    plugin: nil
    source: deploy/image
    stage-packages:
      - ca-certificates
      - locales
      - tzdata
      - tzdata-legacy
      - postgresql-common
      - postgresql-15
      - postgresql-15-pgaudit
      - postgresql-15-pgvector
      - pgbouncer
      - pgbackrest
      - prometheus-postgres-exporter
      - xz-utils
      - zstd
      - libnss-extrausers
      - libssl3t64
    overlay-script: $CRAFT_PART_SRC/before "$CRAFT_OVERLAY"
    override-prime: |
      craftctl default
      $CRAFT_PART_SRC/after "$CRAFT_PRIME"
  pgherd:
    plugin: dump
    source: build/release
    build-packages: [binutils]
    organize:
      pgherd: usr/bin/pgherd
    stage: [usr/bin/pgherd]
    override-prime: |
      craftctl default
      strip "$CRAFT_PRIME/usr/bin/pgherd"
      for name in patronictl pebble prometheus-pgbouncer-exporter; do ln -sf pgherd "$CRAFT_PRIME/usr/bin/$name"; done
