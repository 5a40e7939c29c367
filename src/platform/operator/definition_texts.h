// The definitions of the two resources, without the keys of a PostgresCluster's spec, which come from
// document_keys.h and resource_keys.h. Only what those tables cannot express is added to them here.
#pragma once

#include <string_view>

namespace pgherd::kube_operator {

inline constexpr std::string_view kDefinitionTexts = R"yaml(
x-conditions: &conditions
  type: array
  x-kubernetes-list-type: map
  x-kubernetes-list-map-keys: [type]
  items:
    type: object
    required: [type, status, reason, message, lastTransitionTime]
    properties:
      type: {type: string}
      status: {type: string, enum: ["True", "False", Unknown]}
      reason: {type: string}
      message: {type: string}
      observedGeneration: {type: integer, format: int64}
      lastTransitionTime: {type: string, format: date-time}

cluster:
  names: {kind: PostgresCluster, plural: postgresclusters, singular: postgrescluster, shortNames: [pgc], categories: [pgherd]}
  subresources:
    status: {}
    scale: {specReplicasPath: .spec.members, statusReplicasPath: .status.members, labelSelectorPath: .status.selector}
  columns:
    - {name: Members, type: integer, jsonPath: .spec.members}
    - {name: Ready, type: integer, jsonPath: .status.readyMembers}
    - {name: Primary, type: string, jsonPath: .status.primary}
    - {name: Postgres, type: integer, jsonPath: .status.postgres}
    - {name: Status, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].reason'}
    - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
    - {name: Message, type: string, priority: 1, jsonPath: '.status.conditions[?(@.type=="Ready")].message'}
  schema:
    type: object
    description: A PostgreSQL cluster with automatic failover.
    x-kubernetes-validations:
      - rule: "self.metadata.name.matches('^[a-z]([-a-z0-9]{0,38}[a-z0-9])?$')"
        message: the name must consist of at most 40 lowercase letters, digits and "-", and begin with a letter
      - rule: >-
          !has(oldSelf.status) || !has(oldSelf.status.postgres) || !has(self.spec.postgres) || self.spec.postgres == 0 ||
          (has(oldSelf.spec.postgres) && self.spec.postgres == oldSelf.spec.postgres) || self.spec.postgres >= oldSelf.status.postgres
        message: a cluster cannot be downgraded to an older major version
        fieldPath: .spec.postgres
      - rule: >-
          !has(oldSelf.status) || !has(oldSelf.status.postgres) || !has(self.spec.postgres) ||
          (has(oldSelf.spec.postgres) && self.spec.postgres == oldSelf.spec.postgres) || self.spec.postgres <= oldSelf.status.postgres ||
          (has(self.spec.allowUpgradeTo) && self.spec.allowUpgradeTo == self.spec.postgres)
        message: a major upgrade cannot be undone; take a backup, and set spec.allowUpgradeTo to the same version
        fieldPath: .spec.postgres
      # A size that no volume has got can be taken back.
      - rule: >-
          quantity(self.spec.storage.size).compareTo(quantity(oldSelf.spec.storage.size)) >= 0 ||
          (has(oldSelf.status) && has(oldSelf.status.storageSize) &&
          quantity(self.spec.storage.size).compareTo(quantity(oldSelf.status.storageSize)) >= 0)
        message: a volume cannot shrink
        fieldPath: .spec.storage.size
      - rule: >-
          !has(self.spec.walStorage) || !has(oldSelf.spec.walStorage) ||
          quantity(self.spec.walStorage.size).compareTo(quantity(oldSelf.spec.walStorage.size)) >= 0 ||
          (has(oldSelf.status) && has(oldSelf.status.walStorageSize) &&
          quantity(self.spec.walStorage.size).compareTo(quantity(oldSelf.status.walStorageSize)) >= 0)
        message: a volume cannot shrink
        fieldPath: .spec.walStorage.size
    properties:
      apiVersion: {type: string}
      kind: {type: string}
      metadata: {type: object}
      spec:
        type: object
        default: {}
        x-kubernetes-validations:
          - {rule: "has(self.walStorage) || !has(oldSelf.walStorage)", message: walStorage cannot be removed}
        properties:
          members: {default: 3, description: "The number of members: one primary, and the rest standbys."}
          postgres:
            description: >-
              The major version of PostgreSQL. If omitted, a new cluster uses the version of the image. Raising it starts a major
              upgrade, and requires allowUpgradeTo.
          databases:
            x-kubernetes-validations:
              - rule: "!('template0' in self || 'template1' in self || 'pgbouncer' in self)"
                message: the names template0, template1 and pgbouncer are reserved by PostgreSQL or PgBouncer
              - rule: "self[?'postgres'].?initSql.orValue([]).size() == 0"
                message: the database postgres always exists, so its initSql would never run; move it to another database
          pgHba: {items: {pattern: '^\s*(host|hostssl|hostnossl)\s'}}
          users:
            x-kubernetes-validations:
              - rule: "!('postgres' in self || 'replicator' in self || 'rewind' in self)"
                message: the roles postgres, replicator and rewind are reserved for the agents
            additionalProperties:
              properties:
                password: {pattern: '^SCRAM-SHA-256\$'}
                rights: {items: {enum: [superuser, createdb, createrole, replication]}}
                from: {minItems: 1}
          gateway:
            description: >-
              The gateway, which moves whole sessions when the primary changes. It runs as a Deployment. If this key is omitted, a
              new cluster gets a gateway, and an existing cluster stays as it is.
          monitoring: {properties: {password: {pattern: '^\$2'}}}
      status:
        type: object
        properties:
          conditions: *conditions
          observedGeneration: {type: integer, format: int64}
          members: {type: integer, description: The number of pods.}
          readyMembers: {type: integer}
          selector: {type: string}
          primary: {type: string, description: The name of the current leader.}
          announced:
            type: object
            description: The last change of primary for which an Event was recorded.
            properties: {primary: {type: string}, timeline: {type: integer}, time: {type: string}}
          postgres: {type: integer, description: The running major version.}
          image: {type: string}
          readyGateways: {type: integer, description: The number of gateway pods that are ready.}
          gatewayImage: {type: string}
          warnings: {type: array, items: {type: string}, description: What the spec allows but is probably a mistake.}
          storageSize: {type: string, maxLength: 30, description: 'The size that the largest data volume claim requests, or 0 while none has a volume.'}
          walStorageSize: {type: string, maxLength: 30}
          import:
            type: object
            description: The progress of spec.import, once it has started.
            properties:
              id: {type: string}
              phase: {type: string, description: 'Running, Following, Completed or Failed.'}
              message: {type: string}
              reopenSource: {type: string, description: The SQL that opens the source again after a cut-over.}
          site:
            type: object
            description: This site and the other one, as the leader sees them.
            properties:
              name: {type: string}
              primary: {type: string, description: The site that accepts writes.}
              term: {type: integer, description: Increases with each change of the primary site.}
              failoverTerm: {type: integer, description: The value of spec.site.failoverTerm that fails over to this site.}
              lagSeconds: {type: integer, description: How far the replica site is behind.}
              message: {type: string}
          upgradeOrder:
            type: object
            description: The operator requests at most one major upgrade for each generation.
            properties:
              generation: {type: integer, format: int64}
              after: {type: string, description: The start time of the previous attempt.}

backup:
  names: {kind: PostgresBackup, plural: postgresbackups, singular: postgresbackup, shortNames: [pgb], categories: [pgherd]}
  subresources: {status: {}}
  columns:
    - {name: Cluster, type: string, jsonPath: .spec.cluster.name}
    - {name: Phase, type: string, jsonPath: .status.phase}
    - {name: Label, type: string, jsonPath: .status.label}
    - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
    - {name: Message, type: string, priority: 1, jsonPath: '.status.conditions[?(@.type=="Complete")].message'}
  schema:
    type: object
    description: Requests one backup of a PostgresCluster. Deleting it does not delete the backup.
    required: [spec]
    properties:
      apiVersion: {type: string}
      kind: {type: string}
      metadata: {type: object}
      spec:
        type: object
        required: [cluster]
        x-kubernetes-validations:
          - {rule: self == oldSelf, message: the spec cannot be changed; create another PostgresBackup}
        properties:
          cluster:
            type: object
            description: A PostgresCluster in the same namespace.
            required: [name]
            properties: {name: {type: string, pattern: '^[a-z]([-a-z0-9]{0,38}[a-z0-9])?$'}}
          type: {type: string, enum: [full, differential, incremental], default: full}
      status:
        type: object
        properties:
          conditions: *conditions
          phase: {type: string, enum: [Pending, Running, Completed, Failed]}
          label: {type: string, description: "The label of the backup, which can be used in backup.origin.to."}
          type: {type: string}
          began: {type: string}
          ended: {type: string}
          size: {type: integer, format: int64, description: The size of the data in bytes.}
)yaml";

}  // namespace pgherd::kube_operator
