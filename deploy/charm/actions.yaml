get-primary:
  description: Shows which unit is the primary.

get-password:
  description: Shows the password of a system user.
  params:
    username:
      type: string
      default: operator
      description: operator, replication, rewind, monitoring, backup or patroni

set-password:
  description: Changes the password of a system user. Run it on the leader unit.
  params:
    username:
      type: string
      default: operator
      description: operator, replication, rewind, monitoring, backup or patroni
    password:
      type: string
      description: The new password. If omitted, one is generated.

promote-to-primary:
  description: Promotes the unit on which it is run to primary, or its application to the primary cluster. The old primary becomes a standby.
  params:
    scope:
      type: string
      description: unit or cluster
    force:
      type: boolean
      description: With scope=cluster, fails over if a switchover is impossible. That can lose commits.
  required: [scope]

create-replication:
  description: Starts replicating to the application that is related to replication-offer. That application's data is replaced.
  params:
    name:
      type: string
      default: default
      description: The name of the replication, which is written to the relation data.

set-tls-private-key:
  description: Requests a certificate for a new private key from the related CA. The unit keeps using the old key until the certificate is issued.
  params:
    private-key:
      type: string
      description: The key in PEM format, optionally base64-encoded. If omitted, one is generated.

create-backup:
  description: Takes a backup to the S3 bucket, and waits until it is complete.
  params:
    type:
      type: string
      default: full
      description: full, differential (changes since the last full backup) or incremental (changes since the last backup)

list-backups:
  description: Lists the backups in the S3 bucket.

restore:
  description: Restores the whole cluster to an earlier point in time.
  params:
    backup-id:
      type: string
      description: Restore to the end of this backup, as shown by list-backups
    restore-to-time:
      type: string
      description: A time with time zone, such as 2026-12-18 10:00:00+00, or latest

upgrade:
  description: Upgrades the whole cluster to a newer major version of PostgreSQL, which the image must contain, and waits until the upgrade is complete.
  params:
    to:
      type: integer
      description: The major version, such as 18. Defaults to the postgres option.
    check:
      type: boolean
      default: false
      description: Only rehearse the upgrade, and change nothing.

pre-refresh-check:
  description: Checks that all members are healthy enough for a refresh, and that no backup is in progress.

pre-upgrade-check:
  description: Alias for pre-refresh-check.

resume-refresh:
  description: Resumes a refresh that was paused by the pause-after-unit-refresh option.

resume-upgrade:
  description: Alias for resume-refresh.

import:
  description: Starts importing databases from another PostgreSQL server, and keeps following them until the cut-over.
  params:
    source:
      type: string
      description: A connection string or URI with host and user, but without the password
    password-secret:
      type: string
      description: The URI of a Juju secret with the key "password". Grant it to this application first.
    databases:
      type: string
      description: Comma-separated databases, each NAME or NAME=NEW_NAME. Defaults to the one in the source, or else to all.
    exclude-schemas:
      type: string
      description: Comma-separated schemas to leave out. In all patterns, * matches any characters.
    exclude-tables:
      type: string
      description: Comma-separated tables and views to leave out, each NAME or SCHEMA.NAME.
    exclude-extensions:
      type: string
      description: Comma-separated extensions to leave out.
    accept:
      type: string
      description: The names of differences between the source and the cluster that do not stop the import, separated by semicolons.
    check:
      type: boolean
      default: false
      description: Only list the obstacles, and change nothing.
    offline:
      type: boolean
      default: false
      description: Copy one snapshot and open it, without logical replication.
    jobs:
      type: integer
      description: The number of tables to copy at a time. Defaults to 4.
    max-wal:
      type: string
      description: Abandon the import if the source retains more WAL for it. Defaults to 8GB.
    max-pause-data:
      type: string
      description: The limit for the unlogged tables and large objects of a database, which are copied while writes are stopped. Defaults to 16MB.
  required: [source]

import-status:
  description: Shows the progress, the lag and the warnings of the import.

cutover:
  description: Closes the import's source, and opens the imported databases. If it fails, the source is opened again.
  params:
    accept:
      type: string
      description: The names of differences between the source and the cluster that do not stop the import, separated by semicolons.
    without-source:
      type: boolean
      default: false
      description: Open the copy although the source is lost. Its last transactions may be missing.

cancel-import:
  description: Ends the import, and removes its copy, its replication slots and its publications.
  params:
    forget:
      type: boolean
      default: false
      description: Do not clean up the source, because it is gone. To keep the copy, run cutover with without-source instead.
