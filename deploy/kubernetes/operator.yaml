# The operator for all namespaces, with its two resources: `kubectl apply -f FILE`.
# Made from the chart deploy/helm/pgherd-operator, which has further choices.
#
# `kubectl delete -f FILE` deletes the definitions too, and with them every PostgresCluster and its pods.
# To remove only the operator: `kubectl delete namespace pgherd-system`.
apiVersion: v1
kind: Namespace
metadata:
  name: pgherd-system
  labels:
    pod-security.kubernetes.io/enforce: restricted
    pod-security.kubernetes.io/warn: restricted
---
# The operator's account, and what it may do.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: "pgherd-operator"
  namespace: "pgherd-system"
  labels:
    app.kubernetes.io/name: pgherd-operator
    app.kubernetes.io/instance: "pgherd-operator"
---
# Generated from src/platform/operator.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: postgresclusters.pgherd.dev
  annotations:
    helm.sh/resource-policy: keep
spec:
  group: pgherd.dev
  scope: Namespaced
  names:
    kind: PostgresCluster
    plural: postgresclusters
    singular: postgrescluster
    shortNames:
    - pgc
    categories:
    - pgherd
  versions:
  - name: v1alpha1
    served: true
    storage: true
    subresources:
      status: {}
      scale:
        specReplicasPath: ".spec.members"
        statusReplicasPath: ".status.members"
        labelSelectorPath: ".status.selector"
    additionalPrinterColumns:
    - name: Members
      type: integer
      jsonPath: ".spec.members"
    - name: Ready
      type: integer
      jsonPath: ".status.readyMembers"
    - name: Primary
      type: string
      jsonPath: ".status.primary"
    - name: Postgres
      type: integer
      jsonPath: ".status.postgres"
    - name: Status
      type: string
      jsonPath: ".status.conditions[?(@.type==\"Ready\")].reason"
    - name: Age
      type: date
      jsonPath: ".metadata.creationTimestamp"
    - name: Message
      type: string
      priority: 1
      jsonPath: ".status.conditions[?(@.type==\"Ready\")].message"
    schema:
      openAPIV3Schema:
        type: object
        description: A PostgreSQL cluster with automatic failover.
        x-kubernetes-validations:
        - rule: self.metadata.name.matches('^[a-z]([-a-z0-9]{0,38}[a-z0-9])?$')
          message: the name has at most 40 small letters, digits and "-", and begins with a letter
        - rule: "!has(oldSelf.status) || !has(oldSelf.status.postgres) || !has(self.spec.postgres) || self.spec.postgres == 0 || (has(oldSelf.spec.postgres) && self.spec.postgres == oldSelf.spec.postgres) || self.spec.postgres >= oldSelf.status.postgres"
          message: no cluster can go back to an older major version
          fieldPath: ".spec.postgres"
        - rule: "!has(oldSelf.status) || !has(oldSelf.status.postgres) || !has(self.spec.postgres) || (has(oldSelf.spec.postgres) && self.spec.postgres == oldSelf.spec.postgres) || self.spec.postgres <= oldSelf.status.postgres || (has(self.spec.allowUpgradeTo) && self.spec.allowUpgradeTo == self.spec.postgres)"
          message: a major upgrade cannot be undone; take a backup, and set spec.allowUpgradeTo to the same version
          fieldPath: ".spec.postgres"
        - rule: quantity(self.spec.storage.size).compareTo(quantity(oldSelf.spec.storage.size)) >= 0 || (has(oldSelf.status) && has(oldSelf.status.storageSize) && quantity(self.spec.storage.size).compareTo(quantity(oldSelf.status.storageSize)) >= 0)
          message: a volume cannot shrink
          fieldPath: ".spec.storage.size"
        - rule: "!has(self.spec.walStorage) || !has(oldSelf.spec.walStorage) || quantity(self.spec.walStorage.size).compareTo(quantity(oldSelf.spec.walStorage.size)) >= 0 || (has(oldSelf.status) && has(oldSelf.status.walStorageSize) && quantity(self.spec.walStorage.size).compareTo(quantity(oldSelf.status.walStorageSize)) >= 0)"
          message: a volume cannot shrink
          fieldPath: ".spec.walStorage.size"
        properties:
          apiVersion:
            type: string
          kind:
            type: string
          metadata:
            type: object
          spec:
            type: object
            default: {}
            x-kubernetes-validations:
            - rule: has(self.walStorage) || !has(oldSelf.walStorage)
              message: walStorage cannot be removed
            properties:
              failover:
                x-kubernetes-preserve-unknown-fields: true
                enum:
                - lease
                - quorum
                description: "When a leader that has died is replaced: quorum does not wait for the end of its lease if synchronous standbys can make sure that it acknowledges nothing more; lease always waits. Default: quorum."
              postgres:
                type: integer
                description: The major version of PostgreSQL. Without it, a new cluster gets that of the image. A higher one is a major upgrade, and needs allowUpgradeTo.
                minimum: 0
                maximum: 99
              members:
                type: integer
                description: "How many servers: one primary, the others standbys."
                minimum: 1
                maximum: 9
                default: 3
              synchronous:
                x-kubernetes-preserve-unknown-fields: true
                enum:
                - "off"
                - false
                - "on"
                - true
                - quorum
                description: "Whether a commit waits until a standby has it: off, on (one certain standby) or quorum (whichever is first). Default: quorum."
              parameters:
                type: object
                description: Parameters of PostgreSQL, as in postgresql.conf.
                additionalProperties:
                  x-kubernetes-preserve-unknown-fields: true
              databases:
                type: object
                description: Databases, by name.
                additionalProperties:
                  type: object
                  nullable: true
                  properties:
                    owner:
                      type: string
                      description: The user who owns it. Without an owner, it belongs to the superuser.
                    extensions:
                      type: array
                      description: Extensions that it has, such as pg_trgm.
                      items:
                        type: string
                    absent:
                      type: boolean
                      description: "true removes the database with all its data. Default: false."
              users:
                type: object
                description: Users who may log in, by name.
                additionalProperties:
                  type: object
                  nullable: true
                  properties:
                    passwordSecretRef:
                      type: object
                      description: A Secret of your own with the password. A change of it is a rotation. Without it, a password is generated.
                      required:
                      - name
                      properties:
                        name:
                          type: string
                          pattern: "^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$"
                          maxLength: 140
                        key:
                          type: string
                          pattern: "^[-._a-zA-Z0-9]+$"
                          maxLength: 100
                          default: password
                    password:
                      type: string
                      description: The password as PostgreSQL stores it (SCRAM-SHA-256$…), never in clear.
                      pattern: "^SCRAM-SHA-256\\$"
                    reads:
                      type: array
                      description: Databases of which the user may read all tables.
                      items:
                        type: string
                    writes:
                      type: array
                      description: Databases of which the user may read and change all tables.
                      items:
                        type: string
                    roles:
                      type: array
                      description: Further roles that the user is a member of, such as pg_monitor.
                      items:
                        type: string
                    rights:
                      type: array
                      description: "What the user may do on the whole server: superuser, createdb, createrole, replication."
                      items:
                        type: string
                        enum:
                        - superuser
                        - createdb
                        - createrole
                        - replication
                    from:
                      type: array
                      description: Networks, addresses or host names from which the user may log in, such as 10.0.0.0/8. Without it, from everywhere.
                      items:
                        type: string
                      minItems: 1
                    connections:
                      type: integer
                      description: "How many connections the user may have; -1 is no limit. Default: -1."
                      minimum: -1
                      maximum: 262143
                    adopt:
                      type: boolean
                      description: "With false, a role of this name is changed or removed only if pgherd has created it with this setting. Default: true."
                    absent:
                      type: boolean
                      description: "true removes the user. What the user owns stays. Default: false."
              pooler:
                type: object
                description: PgBouncer, which keeps clients connected while the primary changes.
                properties:
                  enabled:
                    type: boolean
                    description: "PgBouncer runs beside each member and leads to whoever is the primary. Default: true."
                  mode:
                    x-kubernetes-preserve-unknown-fields: true
                    enum:
                    - transaction
                    - session
                    - statement
                    description: "When a server connection is free for another client: after each transaction, session or statement. Default: transaction."
                  poolSize:
                    type: integer
                    description: "Server connections for each database and user; 0 lets pgherd choose by the cores. Default: 0."
                    minimum: 0
                    maximum: 10000
                  maxClients:
                    type: integer
                    description: "How many clients one pooler takes. Default: 1000."
                    minimum: 1
                    maximum: 100000
                  hold:
                    x-kubernetes-int-or-string: true
                    description: "How long a client waits while no member leads, before it gets an error. Default: 1min."
                    pattern: "^[0-9.]+( ?[A-Za-z]+( ?[0-9.]+ ?[A-Za-z]+)*)?$"
                  drain:
                    x-kubernetes-int-or-string: true
                    description: "How long transactions may go on before a planned switchover. Default: 3s."
                    pattern: "^[0-9.]+( ?[A-Za-z]+( ?[0-9.]+ ?[A-Za-z]+)*)?$"
                  maxLag:
                    x-kubernetes-int-or-string: true
                    description: "A standby that is behind by more gets no readers. Default: 16MB."
                    pattern: "^[0-9.]+ ?(B|bytes?|[kKMGT]i?B?)?$"
                  settings:
                    type: object
                    description: Further settings of pgbouncer.ini.
                    additionalProperties:
                      x-kubernetes-preserve-unknown-fields: true
              tls:
                type: object
                description: Encryption.
                properties:
                  enabled:
                    type: boolean
                    description: "Connections are encrypted, with certificates of the cluster's own authority. Default: true."
                  required:
                    type: boolean
                    description: "Clients without TLS are refused. Default: false."
                  lifetime:
                    x-kubernetes-int-or-string: true
                    description: "Of the members' certificates. They are renewed after two thirds of it. Default: 30d."
                    pattern: "^[0-9.]+( ?[A-Za-z]+( ?[0-9.]+ ?[A-Za-z]+)*)?$"
                  caLifetime:
                    x-kubernetes-int-or-string: true
                    description: "Of the authority's certificate, which is renewed in the same way. Default: 1825d."
                    pattern: "^[0-9.]+( ?[A-Za-z]+( ?[0-9.]+ ?[A-Za-z]+)*)?$"
                  secretName:
                    type: string
                    pattern: "^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$"
                    description: A Secret with tls.crt, tls.key and ca.crt, as cert-manager makes it, in place of the cluster's own CA.
                  hostNames:
                    type: array
                    items:
                      type: string
                      pattern: "^[-.:a-zA-Z0-9]+$"
                    description: Further names for the certificates of the cluster's own CA, such as that of a load balancer.
              monitoring:
                type: object
                description: What Prometheus can scrape.
                properties:
                  enabled:
                    type: boolean
                    description: "Exporters for Prometheus run beside each member. Default: true."
                  tls:
                    type: boolean
                    description: "The exporters speak HTTPS only, with the certificates of the members. Default: false."
                  password:
                    type: string
                    description: The exporters ask for the user prometheus and this password, written as by htpasswd -nB.
                    pattern: "^\\$2"
              disk:
                type: object
                description: What happens when a disk fills up.
                properties:
                  reserve:
                    x-kubernetes-int-or-string: true
                    description: "Size of a file that is given back when the disk is full, so that PostgreSQL can end in order; 0 keeps none. Default: 64MB."
                    pattern: "^[0-9.]+ ?(B|bytes?|[kKMGT]i?B?)?$"
              backup:
                type: object
                description: Backups, and the archive of the WAL, from which any moment can be restored.
                properties:
                  repositories:
                    type: object
                    description: Where backups go, by name. Without one there are no backups.
                    additionalProperties:
                      type: object
                      nullable: true
                      properties:
                        path:
                          type: string
                          description: "A directory, or the place in the bucket. Default: /pgherd."
                        bucket:
                          type: string
                          description: The bucket of an S3 server. Without one, path is a directory.
                        endpoint:
                          type: string
                          description: The S3 server, such as s3.eu-central-1.amazonaws.com.
                        region:
                          type: string
                          description: "The bucket's region. Default: us-east-1."
                        hostStyle:
                          type: boolean
                          description: "The bucket is addressed as BUCKET.ENDPOINT instead of ENDPOINT/BUCKET. Default: false."
                        caSecretRef:
                          type: object
                          description: The CA certificate that verifies the S3 server.
                          required:
                          - name
                          - key
                          properties:
                            name:
                              type: string
                              pattern: "^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$"
                              maxLength: 140
                            key:
                              type: string
                              pattern: "^[-._a-zA-Z0-9]+$"
                              maxLength: 100
                        accessKeySecretRef:
                          type: object
                          description: The ID of the access key.
                          required:
                          - name
                          - key
                          properties:
                            name:
                              type: string
                              pattern: "^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$"
                              maxLength: 140
                            key:
                              type: string
                              pattern: "^[-._a-zA-Z0-9]+$"
                              maxLength: 100
                        secretKeySecretRef:
                          type: object
                          description: The secret access key.
                          required:
                          - name
                          - key
                          properties:
                            name:
                              type: string
                              pattern: "^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$"
                              maxLength: 140
                            key:
                              type: string
                              pattern: "^[-._a-zA-Z0-9]+$"
                              maxLength: 100
                        passphraseSecretRef:
                          type: object
                          description: Backups are encrypted with this. Keep a copy of it elsewhere.
                          required:
                          - name
                          - key
                          properties:
                            name:
                              type: string
                              pattern: "^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$"
                              maxLength: 140
                            key:
                              type: string
                              pattern: "^[-._a-zA-Z0-9]+$"
                              maxLength: 100
                      required:
                      - bucket
                      - endpoint
                      - accessKeySecretRef
                      - secretKeySecretRef
                  keep:
                    x-kubernetes-int-or-string: true
                    description: "How far back a restore can go. Older backups are removed. Default: 14d."
                    pattern: "^[0-9.]+( ?[A-Za-z]+( ?[0-9.]+ ?[A-Za-z]+)*)?$"
                  full:
                    type: string
                    nullable: true
                    description: "When full backups begin: a line of cron, or @daily. An empty one means never. Default: 0 1 * * 0."
                  differential:
                    type: string
                    nullable: true
                    description: When backups begin of what the last full one does not have.
                  incremental:
                    type: string
                    nullable: true
                    description: "When backups begin of what no earlier one has. Default: 0 1 * * 1-6."
                  verify:
                    type: string
                    nullable: true
                    description: "When the newest backup is restored beside a standby, started and read in whole, to prove that it is good. That needs as much disk space as the data, and is left out where there is none. Default: 0 4 * * 0."
                  timeZone:
                    type: string
                    description: Of these schedules, such as Europe/Berlin. Without it they are in UTC.
                  jitter:
                    x-kubernetes-int-or-string: true
                    description: "Spreads the backups of many clusters: each begins so much later at most, and always as much. Default: 0."
                    pattern: "^[0-9.]+( ?[A-Za-z]+( ?[0-9.]+ ?[A-Za-z]+)*)?$"
                  queue:
                    x-kubernetes-int-or-string: true
                    description: "How much WAL may wait for a repository that is away. More is thrown away before the disk fills up, and a new backup is made. Default: 4GB."
                    pattern: "^[0-9.]+ ?(B|bytes?|[kKMGT]i?B?)?$"
                  processes:
                    type: integer
                    description: "How many processes a backup uses; 0 is half of the cores. Default: 0."
                    minimum: 0
                    maximum: 999
                  newMembers:
                    type: boolean
                    description: "New members are made from the newest backup, and not copied from another member. That spares the members' disks and networks. Default: false."
                  origin:
                    type: object
                    description: A new cluster begins with data from backups, of another cluster or of a lost one. It changes nothing in a cluster that exists.
                    properties:
                      to:
                        type: string
                        description: "The moment that a new cluster begins with: latest, a time with its zone, an LSN, a transaction, a restore point or the label of a backup."
                      cluster:
                        type: string
                        description: Whose backups they are, if that cluster has another name.
                      repository:
                        type: object
                        description: Where they are, if not in the first repository of this cluster.
                        properties:
                          path:
                            type: string
                            description: "A directory, or the place in the bucket. Default: /pgherd."
                          bucket:
                            type: string
                            description: The bucket of an S3 server. Without one, path is a directory.
                          endpoint:
                            type: string
                            description: The S3 server, such as s3.eu-central-1.amazonaws.com.
                          region:
                            type: string
                            description: "The bucket's region. Default: us-east-1."
                          hostStyle:
                            type: boolean
                            description: "The bucket is addressed as BUCKET.ENDPOINT instead of ENDPOINT/BUCKET. Default: false."
                          caSecretRef:
                            type: object
                            description: The CA certificate that verifies the S3 server.
                            required:
                            - name
                            - key
                            properties:
                              name:
                                type: string
                                pattern: "^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$"
                                maxLength: 140
                              key:
                                type: string
                                pattern: "^[-._a-zA-Z0-9]+$"
                                maxLength: 100
                          accessKeySecretRef:
                            type: object
                            description: The ID of the access key.
                            required:
                            - name
                            - key
                            properties:
                              name:
                                type: string
                                pattern: "^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$"
                                maxLength: 140
                              key:
                                type: string
                                pattern: "^[-._a-zA-Z0-9]+$"
                                maxLength: 100
                          secretKeySecretRef:
                            type: object
                            description: The secret access key.
                            required:
                            - name
                            - key
                            properties:
                              name:
                                type: string
                                pattern: "^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$"
                                maxLength: 140
                              key:
                                type: string
                                pattern: "^[-._a-zA-Z0-9]+$"
                                maxLength: 100
                          passphraseSecretRef:
                            type: object
                            description: Backups are encrypted with this. Keep a copy of it elsewhere.
                            required:
                            - name
                            - key
                            properties:
                              name:
                                type: string
                                pattern: "^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$"
                                maxLength: 140
                              key:
                                type: string
                                pattern: "^[-._a-zA-Z0-9]+$"
                                maxLength: 100
                        required:
                        - bucket
                        - endpoint
                        - accessKeySecretRef
                        - secretKeySecretRef
              allowUpgradeTo:
                type: integer
                description: Your consent to the major upgrade to this version.
              image:
                type: string
                pattern: "^[^\\s]+$"
                description: The members' image. Without it, a new cluster and a major upgrade get the operator's image for that version, and the cluster then keeps it.
              imagePullPolicy:
                type: string
                enum:
                - Always
                - IfNotPresent
                - Never
                description: "Default: IfNotPresent."
              imagePullSecrets:
                type: array
                description: As in a pod.
                items:
                  type: object
                  required:
                  - name
                  properties:
                    name:
                      type: string
              storage:
                type: object
                description: "The volume for the data. Default size: 2Gi."
                default: {}
                properties:
                  size:
                    default: "2Gi"
                    type: string
                    maxLength: 20
                    pattern: "^[1-9][0-9]*(\\.[0-9]+)?[MGTP]i?$"
                    description: The size of each member's volume, such as 50Gi. It grows online if the StorageClass allows that.
                  storageClassName:
                    type: string
                    description: "The StorageClass of new volumes. Default: that of Kubernetes."
              walStorage:
                type: object
                description: A volume for WAL. It can be added later, but not removed.
                required:
                - size
                properties:
                  size:
                    type: string
                    maxLength: 20
                    pattern: "^[1-9][0-9]*(\\.[0-9]+)?[MGTP]i?$"
                    description: The size of each member's volume, such as 50Gi. It grows online if the StorageClass allows that.
                  storageClassName:
                    type: string
                    description: "The StorageClass of new volumes. Default: that of Kubernetes."
              resources:
                type: object
                description: "As in a container. shared_buffers, effective_cache_size and maintenance_work_mem follow the memory limit, or else the request, unless parameters has them. Default: requests of 100m and 256Mi, with PostgreSQL's own defaults."
                properties:
                  requests:
                    type: object
                    additionalProperties:
                      x-kubernetes-int-or-string: true
                      pattern: "^([0-9]+(\\.[0-9]*)?|\\.[0-9]+)([mkMGTPE]|[KMGTPE]i)?$"
                  limits:
                    type: object
                    additionalProperties:
                      x-kubernetes-int-or-string: true
                      pattern: "^([0-9]+(\\.[0-9]*)?|\\.[0-9]+)([mkMGTPE]|[KMGTPE]i)?$"
              placement:
                type: object
                properties:
                  acrossNodes:
                    type: string
                    enum:
                    - Ignored
                    - Preferred
                    - Required
                    description: "Each member has a node of its own. Default: Preferred."
                  acrossZones:
                    type: string
                    enum:
                    - Ignored
                    - Preferred
                    - Required
                    description: "Members are spread evenly over the zones. Default: Ignored."
                  nodeSelector:
                    description: As in a pod.
                    type: object
                    additionalProperties:
                      type: string
                  nodeAffinity:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                    description: As in a pod's affinity.
                  tolerations:
                    type: array
                    items:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    description: As in a pod.
                  priorityClassName:
                    type: string
                    description: As in a pod.
              podLabels:
                description: Further labels of the pods.
                type: object
                additionalProperties:
                  type: string
              podAnnotations:
                description: Further annotations of the pods.
                type: object
                additionalProperties:
                  type: string
              assignedUserIds:
                type: boolean
                description: "Leaves the pods' user and group to the platform, as OpenShift requires. Default: false, which gives 999."
              services:
                type: object
                description: The Services primary, replicas and pooler. Each takes type, annotations, labels, loadBalancerClass, loadBalancerSourceRanges and externalTrafficPolicy.
                properties:
                  primary:
                    type: object
                    properties:
                      type:
                        type: string
                        enum:
                        - ClusterIP
                        - NodePort
                        - LoadBalancer
                        description: "Default: ClusterIP."
                      annotations:
                        type: object
                        additionalProperties:
                          type: string
                      labels:
                        type: object
                        additionalProperties:
                          type: string
                      loadBalancerClass:
                        type: string
                      loadBalancerSourceRanges:
                        type: array
                        items:
                          type: string
                      externalTrafficPolicy:
                        type: string
                        enum:
                        - Cluster
                        - Local
                  replicas:
                    type: object
                    properties:
                      type:
                        type: string
                        enum:
                        - ClusterIP
                        - NodePort
                        - LoadBalancer
                        description: "Default: ClusterIP."
                      annotations:
                        type: object
                        additionalProperties:
                          type: string
                      labels:
                        type: object
                        additionalProperties:
                          type: string
                      loadBalancerClass:
                        type: string
                      loadBalancerSourceRanges:
                        type: array
                        items:
                          type: string
                      externalTrafficPolicy:
                        type: string
                        enum:
                        - Cluster
                        - Local
                  pooler:
                    type: object
                    properties:
                      type:
                        type: string
                        enum:
                        - ClusterIP
                        - NodePort
                        - LoadBalancer
                        description: "Default: ClusterIP."
                      annotations:
                        type: object
                        additionalProperties:
                          type: string
                      labels:
                        type: object
                        additionalProperties:
                          type: string
                      loadBalancerClass:
                        type: string
                      loadBalancerSourceRanges:
                        type: array
                        items:
                          type: string
                      externalTrafficPolicy:
                        type: string
                        enum:
                        - Cluster
                        - Local
              hibernated:
                type: boolean
                description: "Stops all pods, and keeps everything else. Default: false."
              deletionPolicy:
                type: string
                enum:
                - Retain
                - Delete
                description: "With Delete, the volumes, the state and the generated Secrets go with the resource, and a removed member's volumes with it. Backups always stay. Default: Retain."
          status:
            type: object
            properties:
              conditions:
                type: array
                x-kubernetes-list-type: map
                x-kubernetes-list-map-keys:
                - type
                items:
                  type: object
                  required:
                  - type
                  - status
                  - reason
                  - message
                  - lastTransitionTime
                  properties:
                    type:
                      type: string
                    status:
                      type: string
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                    reason:
                      type: string
                    message:
                      type: string
                    observedGeneration:
                      type: integer
                      format: int64
                    lastTransitionTime:
                      type: string
                      format: date-time
              observedGeneration:
                type: integer
                format: int64
              members:
                type: integer
                description: How many pods there are.
              readyMembers:
                type: integer
              selector:
                type: string
              primary:
                type: string
                description: The member that leads.
              announced:
                type: object
                description: The last change of the primary that has had its Event.
                properties:
                  primary:
                    type: string
                  timeline:
                    type: integer
                  time:
                    type: string
              postgres:
                type: integer
                description: The major version that runs.
              image:
                type: string
              storageSize:
                type: string
                maxLength: 30
                description: What the largest claim for data asks for.
              walStorageSize:
                type: string
                maxLength: 30
              upgradeOrder:
                type: object
                description: The operator orders one major upgrade for each generation.
                properties:
                  generation:
                    type: integer
                    format: int64
                  after:
                    type: string
                    description: When the attempt before it began.
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: postgresbackups.pgherd.dev
  annotations:
    helm.sh/resource-policy: keep
spec:
  group: pgherd.dev
  scope: Namespaced
  names:
    kind: PostgresBackup
    plural: postgresbackups
    singular: postgresbackup
    shortNames:
    - pgb
    categories:
    - pgherd
  versions:
  - name: v1alpha1
    served: true
    storage: true
    subresources:
      status: {}
    additionalPrinterColumns:
    - name: Cluster
      type: string
      jsonPath: ".spec.cluster.name"
    - name: Phase
      type: string
      jsonPath: ".status.phase"
    - name: Label
      type: string
      jsonPath: ".status.label"
    - name: Age
      type: date
      jsonPath: ".metadata.creationTimestamp"
    - name: Message
      type: string
      priority: 1
      jsonPath: ".status.conditions[?(@.type==\"Complete\")].message"
    schema:
      openAPIV3Schema:
        type: object
        description: Asks for one backup of a PostgresCluster. Deleting it does not delete the backup.
        required:
        - spec
        properties:
          apiVersion:
            type: string
          kind:
            type: string
          metadata:
            type: object
          spec:
            type: object
            required:
            - cluster
            x-kubernetes-validations:
            - rule: self == oldSelf
              message: the spec cannot be changed; create another PostgresBackup
            properties:
              cluster:
                type: object
                description: A PostgresCluster of the same namespace.
                required:
                - name
                properties:
                  name:
                    type: string
                    pattern: "^[a-z]([-a-z0-9]{0,38}[a-z0-9])?$"
              type:
                type: string
                enum:
                - full
                - differential
                - incremental
                default: full
          status:
            type: object
            properties:
              conditions:
                type: array
                x-kubernetes-list-type: map
                x-kubernetes-list-map-keys:
                - type
                items:
                  type: object
                  required:
                  - type
                  - status
                  - reason
                  - message
                  - lastTransitionTime
                  properties:
                    type:
                      type: string
                    status:
                      type: string
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                    reason:
                      type: string
                    message:
                      type: string
                    observedGeneration:
                      type: integer
                      format: int64
                    lastTransitionTime:
                      type: string
                      format: date-time
              phase:
                type: string
                enum:
                - Pending
                - Running
                - Completed
                - Failed
              label:
                type: string
                description: The backup's name, as backup.origin.to takes it.
              type:
                type: string
              began:
                type: string
              ended:
                type: string
              size:
                type: integer
                format: int64
                description: Bytes of the data.
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: "pgherd-system:pgherd-operator"
  labels:
    app.kubernetes.io/name: pgherd-operator
    app.kubernetes.io/instance: "pgherd-operator"
rules:
  # It changes a cluster's resource only for the finalizer of `deletionPolicy: Delete`.
  - {apiGroups: [pgherd.dev], resources: [postgresclusters], verbs: [get, list, watch, patch]}
  - {apiGroups: [pgherd.dev], resources: [postgresbackups], verbs: [get, list, watch]}
  - {apiGroups: [pgherd.dev], resources: [postgresclusters/status, postgresbackups/status], verbs: [patch]}
  # It deletes none of these. But when it takes over one that exists, OpenShift demands that right for setting the owner.
  - {apiGroups: [""], resources: [serviceaccounts, services], verbs: [get, list, watch, create, patch, delete]}
  - {apiGroups: [rbac.authorization.k8s.io], resources: [roles, rolebindings], verbs: [get, list, watch, create, patch, delete]}
  - {apiGroups: [policy], resources: [poddisruptionbudgets], verbs: [get, list, watch, create, patch, delete]}
  # A StatefulSet is made anew when its volumes change.
  - {apiGroups: [apps], resources: [statefulsets], verbs: [get, list, watch, create, patch, delete]}
  - {apiGroups: [""], resources: [configmaps, secrets], verbs: [get, list, watch, create, patch, delete]}
  # It creates these only while a volume for WAL is being added.
  - {apiGroups: [""], resources: [pods, persistentvolumeclaims], verbs: [list, watch, create, patch, delete]}
  - {apiGroups: [""], resources: [events], verbs: [create]}
  # Only the members use these. Kubernetes lets nobody grant a right that they lack themselves.
  - {apiGroups: [""], resources: [pods], verbs: [get]}
  - {apiGroups: [""], resources: [pods/status], verbs: [patch]}
  - {apiGroups: [""], resources: [pods/eviction], verbs: [create]}
---
# With these it sees that the node of a member's volume is gone, and replaces the member.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: "pgherd-system:pgherd-operator:nodes"
  labels:
    app.kubernetes.io/name: pgherd-operator
    app.kubernetes.io/instance: "pgherd-operator"
rules:
  - {apiGroups: [""], resources: [nodes], verbs: [list]}
  - {apiGroups: [""], resources: [persistentvolumes], verbs: [get]}
---
# Whoever may view a namespace sees its clusters and backups.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: pgherd-view
  labels:
    app.kubernetes.io/name: pgherd-operator
    app.kubernetes.io/instance: "pgherd-operator"
    rbac.authorization.k8s.io/aggregate-to-view: "true"
rules:
  - apiGroups: [pgherd.dev]
    resources: [postgresclusters, postgresclusters/scale, postgresclusters/status, postgresbackups, postgresbackups/status]
    verbs: [get, list, watch]
---
# Whoever may edit or administer a namespace can change them. Kubernetes includes view in edit, and edit in admin.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: pgherd-edit
  labels:
    app.kubernetes.io/name: pgherd-operator
    app.kubernetes.io/instance: "pgherd-operator"
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
rules:
  - apiGroups: [pgherd.dev]
    resources: [postgresclusters, postgresclusters/scale, postgresbackups]
    verbs: [create, update, patch, delete, deletecollection]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: "pgherd-system:pgherd-operator"
  labels:
    app.kubernetes.io/name: pgherd-operator
    app.kubernetes.io/instance: "pgherd-operator"
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "pgherd-system:pgherd-operator"}
subjects:
  - {kind: ServiceAccount, name: "pgherd-operator", namespace: "pgherd-system"}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: "pgherd-system:pgherd-operator:nodes"
  labels:
    app.kubernetes.io/name: pgherd-operator
    app.kubernetes.io/instance: "pgherd-operator"
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "pgherd-system:pgherd-operator:nodes"}
subjects:
  - {kind: ServiceAccount, name: "pgherd-operator", namespace: "pgherd-system"}
---
# The operator takes no part in a failover, so one replica is enough. It has no leader election: the old pod ends before the new one starts.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: "pgherd-operator"
  namespace: "pgherd-system"
  labels:
    app.kubernetes.io/name: pgherd-operator
    app.kubernetes.io/instance: "pgherd-operator"
spec:
  replicas: 1
  strategy: {type: Recreate}
  selector:
    matchLabels:
      app.kubernetes.io/name: pgherd-operator
      app.kubernetes.io/instance: "pgherd-operator"
  template:
    metadata:
      labels:
        app.kubernetes.io/name: pgherd-operator
        app.kubernetes.io/instance: "pgherd-operator"
    spec:
      serviceAccountName: "pgherd-operator"
      enableServiceLinks: false
      # The user is the image's, or the one that OpenShift assigns.
      securityContext:
        runAsNonRoot: true
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: operator
          image: "pgherd:dev"
          imagePullPolicy: IfNotPresent
          command: [pgherd, operator]
          args:
            - --image
            - "pgherd:dev"
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          resources:
            limits:
              memory: 256Mi
            requests:
              cpu: 10m
              memory: 32Mi
