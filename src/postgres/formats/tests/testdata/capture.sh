#!/usr/bin/env bash
# usage: capture.sh BIN_DIR OUTPUT_DIR    as a user other than root
#
# Records the fixtures of one major version from a temporary server that listens only on a Unix socket:
#   slot, slot.txt    the state file of a logical slot, and its restart_lsn and confirmed_flush_lsn
#   slot-synced       the same slot on a standby, as pg_sync_replication_slots() wrote it (17 and later)
#   slot-invalidated  the same slot after its WAL was removed
#   wal, wal.txt      the start of a 1 MB segment with a CREATE TABLESPACE, and pg_waldump's count of its records
#   wal-aborting      the header of a page that takes the place of the lost rest of a record
#   listing.txt       the query with which pg_rewind lists the files of its source
set -euo pipefail
PATH=$1:$PATH
out=$(realpath "$2")
work=$(mktemp -d /tmp/fixture.XXXX)
trap 'for d in primary standby; do pg_ctl -D $work/$d -m immediate stop &> /dev/null || true; done; rm -r $work' EXIT
cd "$work"
export PGHOST=$work PGDATABASE=postgres LC_ALL=C
sql() { psql -XAtq -F ' ' -v ON_ERROR_STOP=1 "$@"; }

initdb --no-sync --data-checksums --wal-segsize=1 --auth=trust primary > /dev/null
printf '%s\n' "listen_addresses = ''" "unix_socket_directories = '$work'" fsync=off autovacuum=off wal_level=logical \
    hot_standby_feedback=on log_statement=all "log_line_prefix = '@'" wal_keep_size=64MB >> primary/postgresql.conf
pg_ctl -s -D primary -l primary.log start
major=$(cat primary/PG_VERSION)

# The first round takes the full-page images, which keeps the second one small.
mkdir space
sql -c "CREATE TABLESPACE space LOCATION '$work/space'" -c "DROP TABLESPACE space" -c "SELECT pg_switch_wal()" > /dev/null
sql -c "CREATE TABLESPACE space LOCATION '$work/space'"
read -r file size < <(sql -c "SELECT * FROM pg_walfile_name_offset(pg_current_wal_flush_lsn())")
end=$(sql -c "SELECT pg_current_wal_flush_lsn()")
head -c "$size" "primary/pg_wal/$file" > "$out/wal"
pg_waldump --end="$end" "primary/pg_wal/$file" | wc -l > "$out/wal.txt"
sql -c "DROP TABLESPACE space"

pg_basebackup --no-sync --checkpoint=fast -R -C -S standby -d dbname=postgres -D standby
pg_ctl -s -D standby -l standby.log -o "-p 5433" start
[ "$major" -ge 17 ] && failover=", failover => true"
sql -c "SELECT pg_create_logical_replication_slot('s', 'pgoutput'${failover:-})" -c CHECKPOINT > /dev/null
cp primary/pg_replslot/s/state "$out/slot"
sql -c "SELECT restart_lsn, confirmed_flush_lsn FROM pg_replication_slots WHERE slot_name = 's'" > "$out/slot.txt"
if [ "$major" -ge 17 ]; then
    sleep 2
    sql -p 5433 -c "SELECT pg_sync_replication_slots()" -c "SELECT 1 / count(*) FROM pg_replication_slots WHERE synced" > /dev/null
    cp standby/pg_replslot/s/state "$out/slot-synced"
fi

pg_ctl -s -D standby promote
pg_ctl -s -D standby stop
pg_rewind --dry-run --target-pgdata=standby --source-server=dbname=postgres 2> /dev/null
awk '/^@/ { on = sub(/^@LOG:  statement: WITH RECURSIVE files/, "WITH RECURSIVE files") } on { sub(/^\t/, ""); print }' \
    primary.log > "$out/listing.txt"

sql -c "ALTER SYSTEM SET max_slot_wal_keep_size = 0" -c "ALTER SYSTEM SET wal_keep_size = 0" -c "SELECT pg_reload_conf()" > /dev/null
for _ in 1 2 3; do sql -c "SELECT txid_current(), pg_switch_wal()" -c CHECKPOINT > /dev/null; done
sql -c "SELECT 1 / count(*) FROM pg_replication_slots WHERE slot_name = 's' AND wal_status = 'lost'" > /dev/null
cp primary/pg_replslot/s/state "$out/slot-invalidated"

# A record that spans two segments loses its second one.
sql -c "SELECT pg_switch_wal()" -c CHECKPOINT -c "SELECT pg_logical_emit_message(true, 'a', repeat('a', 1100000))" > /dev/null
file=$(sql -c "SELECT pg_walfile_name(pg_current_wal_insert_lsn())")
pg_ctl -s -D primary -m immediate stop
rm "primary/pg_wal/$file"
pg_ctl -s -D primary -l primary.log start
head -c 40 "primary/pg_wal/$file" > "$out/wal-aborting"
chmod 644 "$out"/*
