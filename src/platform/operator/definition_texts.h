// The definitions of the two resources, without the keys that come from the cluster spec (document_keys.h).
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
x-texts: &texts {type: object, additionalProperties: {type: string}}
x-size: &size
  type: string
  maxLength: 20
  pattern: '^[1-9][0-9]*(\.[0-9]+)?[MGTP]i?$'
  description: The size of each member's volume, such as 50Gi. It grows online if the StorageClass allows that.
x-volume: &volume
  size: *size
  storageClassName: {type: string, description: "The StorageClass of new volumes. Default: that of Kubernetes."}
x-quantities: &quantities
  type: object
  additionalProperties:
    x-kubernetes-int-or-string: true
    pattern: '^([0-9]+(\.[0-9]*)?|\.[0-9]+)([mkMGTPE]|[KMGTPE]i)?$'
x-service: &service
  type: {type: string, enum: [ClusterIP, NodePort, LoadBalancer], description: "Default: ClusterIP."}
  annotations: *texts
  labels: *texts
  loadBalancerClass: {type: string}
  loadBalancerSourceRanges: {type: array, items: {type: string}}
  externalTrafficPolicy: {type: string, enum: [Cluster, Local]}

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
        message: the name has at most 40 small letters, digits and "-", and begins with a letter
      - rule: >-
          !has(oldSelf.status) || !has(oldSelf.status.postgres) || !has(self.spec.postgres) || self.spec.postgres == 0 ||
          (has(oldSelf.spec.postgres) && self.spec.postgres == oldSelf.spec.postgres) || self.spec.postgres >= oldSelf.status.postgres
        message: no cluster can go back to an older major version
        fieldPath: .spec.postgres
      - rule: >-
          !has(oldSelf.status) || !has(oldSelf.status.postgres) || !has(self.spec.postgres) ||
          (has(oldSelf.spec.postgres) && self.spec.postgres == oldSelf.spec.postgres) || self.spec.postgres <= oldSelf.status.postgres ||
          (has(self.spec.allowUpgradeTo) && self.spec.allowUpgradeTo == self.spec.postgres)
        message: a major upgrade cannot be undone; take a backup, and set spec.allowUpgradeTo to the same version
        fieldPath: .spec.postgres
      # A size that the StorageClass has refused can be taken back.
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
          members: {default: 3, description: "How many servers: one primary, the others standbys."}
          postgres:
            description: >-
              The major version of PostgreSQL. Without it, a new cluster gets that of the image. A higher one is a major upgrade,
              and needs allowUpgradeTo.
          users:
            additionalProperties:
              properties:
                password: {pattern: '^SCRAM-SHA-256\$'}
                rights: {items: {enum: [superuser, createdb, createrole, replication]}}
                from: {minItems: 1}
          monitoring: {properties: {password: {pattern: '^\$2'}}}
          allowUpgradeTo: {type: integer, description: Your consent to the major upgrade to this version.}
          image:
            type: string
            pattern: '^[^\s]+$'
            description: >-
              The members' image. Without it, a new cluster and a major upgrade get the operator's image for that version,
              and the cluster then keeps it.
          imagePullPolicy: {type: string, enum: [Always, IfNotPresent, Never], description: "Default: IfNotPresent."}
          imagePullSecrets:
            type: array
            description: As in a pod.
            items: {type: object, required: [name], properties: {name: {type: string}}}
          storage:
            type: object
            description: "The volume for the data. Default size: 2Gi."
            default: {}
            properties: {<<: *volume, size: {<<: *size, default: 2Gi}}
          walStorage:
            type: object
            description: A volume for WAL. It can be added later, but not removed.
            required: [size]
            properties: *volume
          resources:
            type: object
            description: >-
              As in a container. shared_buffers, effective_cache_size and maintenance_work_mem follow the memory limit, or else the request,
              unless parameters has them. Default: requests of 100m and 256Mi, with PostgreSQL's own defaults.
            properties: {requests: *quantities, limits: *quantities}
          placement:
            type: object
            properties:
              acrossNodes:
                type: string
                enum: [Ignored, Preferred, Required]
                description: "Each member has a node of its own. Default: Preferred."
              acrossZones:
                type: string
                enum: [Ignored, Preferred, Required]
                description: "Members are spread evenly over the zones. Default: Ignored."
              nodeSelector: {<<: *texts, description: As in a pod.}
              nodeAffinity: {type: object, x-kubernetes-preserve-unknown-fields: true, description: As in a pod's affinity.}
              tolerations: {type: array, items: {type: object, x-kubernetes-preserve-unknown-fields: true}, description: As in a pod.}
              priorityClassName: {type: string, description: As in a pod.}
          podLabels: {<<: *texts, description: Further labels of the pods.}
          podAnnotations: {<<: *texts, description: Further annotations of the pods.}
          assignedUserIds:
            type: boolean
            description: "Leaves the pods' user and group to the platform, as OpenShift requires. Default: false, which gives 999."
          services:
            type: object
            description: >-
              The Services primary, replicas and pooler. Each takes type, annotations, labels, loadBalancerClass,
              loadBalancerSourceRanges and externalTrafficPolicy.
            properties:
              primary: {type: object, properties: *service}
              replicas: {type: object, properties: *service}
              pooler: {type: object, properties: *service}
          tls:
            properties:
              secretName:
                type: string
                pattern: '^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$'
                description: A Secret with tls.crt, tls.key and ca.crt, as cert-manager makes it, in place of the cluster's own CA.
              hostNames:
                type: array
                items: {type: string, pattern: '^[-.:a-zA-Z0-9]+$'}
                description: Further names for the certificates of the cluster's own CA, such as that of a load balancer.
          hibernated: {type: boolean, description: "Stops all pods, and keeps everything else. Default: false."}
          deletionPolicy:
            type: string
            enum: [Retain, Delete]
            description: >-
              With Delete, the volumes, the state and the generated Secrets go with the resource, and a removed member's volumes with it.
              Backups always stay. Default: Retain.
      status:
        type: object
        properties:
          conditions: *conditions
          observedGeneration: {type: integer, format: int64}
          members: {type: integer, description: How many pods there are.}
          readyMembers: {type: integer}
          selector: {type: string}
          primary: {type: string, description: The member that leads.}
          announced:
            type: object
            description: The last change of the primary that has had its Event.
            properties: {primary: {type: string}, timeline: {type: integer}, time: {type: string}}
          postgres: {type: integer, description: The major version that runs.}
          image: {type: string}
          storageSize: {type: string, maxLength: 30, description: What the largest claim for data asks for.}
          walStorageSize: {type: string, maxLength: 30}
          upgradeOrder:
            type: object
            description: The operator orders one major upgrade for each generation.
            properties:
              generation: {type: integer, format: int64}
              after: {type: string, description: When the attempt before it began.}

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
    description: Asks for one backup of a PostgresCluster. Deleting it does not delete the backup.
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
            description: A PostgresCluster of the same namespace.
            required: [name]
            properties: {name: {type: string, pattern: '^[a-z]([-a-z0-9]{0,38}[a-z0-9])?$'}}
          type: {type: string, enum: [full, differential, incremental], default: full}
      status:
        type: object
        properties:
          conditions: *conditions
          phase: {type: string, enum: [Pending, Running, Completed, Failed]}
          label: {type: string, description: "The backup's name, as backup.origin.to takes it."}
          type: {type: string}
          began: {type: string}
          ended: {type: string}
          size: {type: integer, format: int64, description: Bytes of the data.}
)yaml";

}  // namespace pgherd::kube_operator
