get-primary:
  description: Tells which unit is the primary.

get-password:
  description: Shows the password of a user whom the cluster itself needs.
  params:
    username:
      type: string
      default: operator
      description: operator, replication, rewind, monitoring, backup or patroni

set-password:
  description: Changes the password of a user whom the cluster itself needs. To be run on the leader.
  params:
    username:
      type: string
      default: operator
      description: operator, replication, rewind, monitoring, backup or patroni
    password:
      type: string
      description: The new password. Without it, one is made.

promote-to-primary:
  description: Makes the unit on which it is run the primary. The old primary becomes a standby.
  params:
    scope:
      type: string
      description: unit
    force:
      type: boolean
      description: Only for the scope cluster, which needs replication between clusters. This charm does not have that.
  required: [scope]

set-tls-private-key:
  description: Has the related authority sign another private key for this unit. Until it has, the unit goes on with the former one.
  params:
    private-key:
      type: string
      description: The key as PEM, or that in base64. Without it, one is made.

create-backup:
  description: Makes a backup in the S3 bucket, and ends when it is complete.
  params:
    type:
      type: string
      default: full
      description: full, differential (what the last full one lacks) or incremental (what all lack)

list-backups:
  description: Lists the backups in the S3 bucket.

restore:
  description: Brings the whole cluster back to an earlier moment.
  params:
    backup-id:
      type: string
      description: The moment at which this backup of list-backups was complete
    restore-to-time:
      type: string
      description: A time with its zone, such as 2026-12-18 10:00:00+00, or latest

upgrade:
  description: Upgrades the whole cluster to a newer major version of PostgreSQL, which the image must have. It ends when that is done.
  params:
    to:
      type: integer
      description: The major version, such as 18. Without it, the option postgres names it.
    check:
      type: boolean
      default: false
      description: Only rehearse the upgrade, and change nothing.

pre-refresh-check:
  description: Tells whether all members are well enough for a refresh, and no backup is being made.

pre-upgrade-check:
  description: The same as pre-refresh-check.

resume-refresh:
  description: Lets a refresh go on that has paused because of the option pause-after-unit-refresh.

resume-upgrade:
  description: The same as resume-refresh.
