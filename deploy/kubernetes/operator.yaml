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
          message: the name must consist of at most 40 lowercase letters, digits and "-", and begin with a letter
        - rule: "!has(oldSelf.status) || !has(oldSelf.status.postgres) || !has(self.spec.postgres) || self.spec.postgres == 0 || (has(oldSelf.spec.postgres) && self.spec.postgres == oldSelf.spec.postgres) || self.spec.postgres >= oldSelf.status.postgres"
          message: a cluster cannot be downgraded to an older major version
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
                description: "When a failed leader is replaced: quorum does not wait for its lease to expire if the synchronous standbys can ensure that it acknowledges no more commits; lease always waits. Default: quorum."
              postgres:
                type: integer
                description: The major version of PostgreSQL. If omitted, a new cluster uses the version of the image. Raising it starts a major upgrade, and requires allowUpgradeTo.
                minimum: 0
                maximum: 99
              members:
                type: integer
                description: "The number of members: one primary, and the rest standbys."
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
                description: "Whether a commit waits for a standby to confirm it: off, on (one designated standby) or quorum (whichever replies first). Default: quorum."
              synchronousStandbys:
                type: integer
                description: "The number of standbys that confirm each commit; 0 keeps the cluster's setting, which is 1 at first. Default: 0."
                minimum: 0
                maximum: 8
              synchronousStrict:
                type: boolean
                description: If true, commits wait while no standby can confirm them. If omitted, the cluster keeps its setting, which is false at first.
              parameters:
                type: object
                description: PostgreSQL configuration parameters, as in postgresql.conf.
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
                      description: The owner of the database. If omitted, the superuser owns it.
                    extensions:
                      type: array
                      description: Extensions to create in it, such as pg_trgm.
                      items:
                        type: string
                    encoding:
                      type: string
                      description: The encoding of a new database. If omitted, it is the cluster's, usually UTF8.
                    locale:
                      type: string
                      description: The locale of a new database, such as C or en_US.UTF-8. If omitted, it is the cluster's, usually C.UTF-8.
                    icuLocale:
                      type: string
                      description: An ICU locale for the default collation of a new database, such as de-DE. Requires PostgreSQL 15 or later.
                    initSql:
                      type: array
                      description: SQL that the superuser runs once, in one transaction, after the database and its extensions are created.
                      items:
                        type: string
                    absent:
                      type: boolean
                      description: "If true, the database is dropped with all its data. Default: false."
                x-kubernetes-validations:
                - rule: "!('template0' in self || 'template1' in self || 'pgbouncer' in self)"
                  message: the names template0, template1 and pgbouncer are reserved by PostgreSQL or PgBouncer
                - rule: self[?'postgres'].?initSql.orValue([]).size() == 0
                  message: the database postgres always exists, so its initSql would never run; move it to another database
              users:
                type: object
                description: Login roles, by name.
                additionalProperties:
                  type: object
                  nullable: true
                  properties:
                    passwordSecretRef:
                      type: object
                      description: Your own Secret with the password. Changing it rotates the password. If omitted, a password is generated.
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
                      description: The password as a SCRAM hash (SCRAM-SHA-256$…), never in clear text.
                      pattern: "^SCRAM-SHA-256\\$"
                    reads:
                      type: array
                      description: Databases in which the user can read all tables.
                      items:
                        type: string
                    writes:
                      type: array
                      description: Databases in which the user can read and modify all tables.
                      items:
                        type: string
                    roles:
                      type: array
                      description: Additional roles to grant to the user, such as pg_monitor.
                      items:
                        type: string
                    rights:
                      type: array
                      description: "Role attributes of the user: superuser, createdb, createrole, replication, bypassrls."
                      items:
                        type: string
                        enum:
                        - superuser
                        - createdb
                        - createrole
                        - replication
                    login:
                      type: boolean
                      description: "If false, the role cannot log in, and serves as a group. Default: true."
                    inherit:
                      type: boolean
                      description: Whether the user has the privileges of its roles without SET ROLE. If omitted, the attribute is not changed.
                    from:
                      type: array
                      description: Networks, addresses or host names from which the user can connect, such as 10.0.0.0/8. If omitted, all are allowed.
                      items:
                        type: string
                      minItems: 1
                    connections:
                      type: integer
                      description: "The maximum number of concurrent connections of the user; -1 means no limit. Default: -1."
                      minimum: -1
                      maximum: 262143
                    adopt:
                      type: boolean
                      description: "If false, a role of this name is altered or dropped only if pgherd created it with this setting. Default: true."
                    absent:
                      type: boolean
                      description: "If true, the user is dropped. Objects that it owns are kept. Default: false."
                x-kubernetes-validations:
                - rule: "!('postgres' in self || 'replicator' in self || 'rewind' in self)"
                  message: the roles postgres, replicator and rewind are reserved for the agents
              pgHba:
                type: array
                description: Rules for pg_hba.conf. They follow those for pgherd's own accounts and for from, and precede the rule that admits everybody with a password.
                items:
                  type: string
                  pattern: "^\\s*(host|hostssl|hostnossl)\\s"
              ldap:
                type: object
                description: Files for the rules with the method ldap.
                properties:
                  bindPasswordSecretRef:
                    type: object
                    description: The password for each rule with ldapbinddn.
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
                  caSecretRef:
                    type: object
                    description: The CA certificates that verify the server.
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
              gateway:
                type: object
                description: The gateway, which moves whole sessions when the primary changes. It runs as a Deployment. If this key is omitted, a new cluster gets a gateway, and an existing cluster stays as it is.
                properties:
                  enabled:
                    type: boolean
                    description: "Runs the gateway, which routes each session to the current primary. Default: true."
                  maxClients:
                    type: integer
                    description: "The maximum number of client sessions per gateway. Default: 1000."
                    minimum: 1
                    maximum: 100000
                  maxLogins:
                    type: integer
                    description: "The maximum number of connections per gateway that have not authenticated yet. Beyond it, the oldest is closed. Default: 500."
                    minimum: 1
                    maximum: 100000
                  hold:
                    x-kubernetes-int-or-string: true
                    description: "How long a client waits for a primary before it gets an error. Default: 1min."
                    pattern: "^[0-9.]+( ?[A-Za-z]+( ?[0-9.]+ ?[A-Za-z]+)*)?$"
                  drain:
                    x-kubernetes-int-or-string: true
                    description: "How long a switchover or a restart waits for open transactions to finish. Default: 3s."
                    pattern: "^[0-9.]+( ?[A-Za-z]+( ?[0-9.]+ ?[A-Za-z]+)*)?$"
                  linger:
                    x-kubernetes-int-or-string: true
                    description: "How long a gateway that is stopping still serves its open sessions, so that pools can replace them. Default: 10s."
                    pattern: "^[0-9.]+( ?[A-Za-z]+( ?[0-9.]+ ?[A-Za-z]+)*)?$"
                  maxLag:
                    x-kubernetes-int-or-string: true
                    description: "The maximum replication lag of a standby that receives sessions from the read-only port. Default: 16MB."
                    pattern: "^[0-9.]+ ?(B|bytes?|[kKMGT]i?B?)?$"
                  threads:
                    type: integer
                    description: "The number of threads that relay sessions; 0 derives it from the number of CPU cores. Open sessions stay on their threads. Default: 0."
                    minimum: 0
                    maximum: 64
                  replicas:
                    type: integer
                    description: "The number of gateway pods. Default: 2."
                    minimum: 1
                    maximum: 100
                  image:
                    type: string
                    description: The gateway's image. If omitted, the pods start with the members' image, and keep it when that changes.
                    pattern: "^[^\\s]+$"
                  resources:
                    type: object
                    description: Requests and limits, as in a container. If omitted, a pod requests 50m and 64Mi.
                    properties:
                      requests:
                        type: object
                        description: The CPU and memory that are reserved for each gateway pod.
                        additionalProperties:
                          x-kubernetes-int-or-string: true
                          pattern: "^([0-9]+(\\.[0-9]*)?|\\.[0-9]+)([mkMGTPE]|[KMGTPE]i)?$"
                      limits:
                        type: object
                        description: The maximum CPU and memory of each gateway pod.
                        additionalProperties:
                          x-kubernetes-int-or-string: true
                          pattern: "^([0-9]+(\\.[0-9]*)?|\\.[0-9]+)([mkMGTPE]|[KMGTPE]i)?$"
                  podLabels:
                    type: object
                    description: Additional labels for the gateway's pods.
                    additionalProperties:
                      type: string
                  podAnnotations:
                    type: object
                    description: Additional annotations for the gateway's pods.
                    additionalProperties:
                      type: string
                  podTemplate:
                    type: object
                    description: Merged into the gateway's pod template. The main container is named gateway.
                    properties:
                      metadata:
                        type: object
                        properties:
                          labels:
                            type: object
                            additionalProperties:
                              type: string
                          annotations:
                            type: object
                            additionalProperties:
                              type: string
                      spec:
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                  placement:
                    type: object
                    description: Where the pods are scheduled.
                    properties:
                      acrossNodes:
                        type: string
                        enum:
                        - Ignored
                        - Preferred
                        - Required
                        description: "Whether each pod runs on a different node. Default: Preferred."
                      acrossZones:
                        type: string
                        enum:
                        - Ignored
                        - Preferred
                        - Required
                        description: "Whether the pods are spread evenly across zones. Default: Ignored."
                      nodeSelector:
                        type: object
                        description: Labels that a node must have, as in a pod.
                        additionalProperties:
                          type: string
                      nodeAffinity:
                        type: object
                        description: Node affinity rules, as in a pod's affinity.
                        x-kubernetes-preserve-unknown-fields: true
                      tolerations:
                        type: array
                        description: Tolerations, as in a pod.
                        items:
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                      priorityClassName:
                        type: string
                        description: The PriorityClass of the pods.
              pooler:
                type: object
                description: PgBouncer, for transaction pooling.
                properties:
                  enabled:
                    type: boolean
                    description: "Runs PgBouncer on each member, routing connections to the current primary. Default: true."
                  mode:
                    x-kubernetes-preserve-unknown-fields: true
                    enum:
                    - transaction
                    - session
                    - statement
                    description: "When a server connection is released for other clients: after each transaction, session or statement. Default: transaction."
                  poolSize:
                    type: integer
                    description: "The number of server connections per database and user; 0 derives it from the number of CPU cores. Default: 0."
                    minimum: 0
                    maximum: 10000
                  maxClients:
                    type: integer
                    description: "The maximum number of client connections per pooler. Default: 1000."
                    minimum: 1
                    maximum: 100000
                  hold:
                    x-kubernetes-int-or-string: true
                    description: "How long a client waits for a primary before it gets an error. Default: 1min."
                    pattern: "^[0-9.]+( ?[A-Za-z]+( ?[0-9.]+ ?[A-Za-z]+)*)?$"
                  drain:
                    x-kubernetes-int-or-string: true
                    description: "How long a switchover waits for running transactions to finish. Default: 3s."
                    pattern: "^[0-9.]+( ?[A-Za-z]+( ?[0-9.]+ ?[A-Za-z]+)*)?$"
                  maxLag:
                    x-kubernetes-int-or-string: true
                    description: "The maximum replication lag of a standby that receives read-only connections. Default: 16MB."
                    pattern: "^[0-9.]+ ?(B|bytes?|[kKMGT]i?B?)?$"
                  settings:
                    type: object
                    description: Additional settings for pgbouncer.ini.
                    additionalProperties:
                      x-kubernetes-preserve-unknown-fields: true
              tls:
                type: object
                description: TLS encryption of connections.
                properties:
                  enabled:
                    type: boolean
                    description: "Enables TLS, with certificates issued by the cluster's own CA. Default: true."
                  required:
                    type: boolean
                    description: "Rejects connections that do not use TLS. Default: false."
                  lifetime:
                    x-kubernetes-int-or-string: true
                    description: "The validity period of the members' certificates. They are renewed after two thirds of it. Default: 30d."
                    pattern: "^[0-9.]+( ?[A-Za-z]+( ?[0-9.]+ ?[A-Za-z]+)*)?$"
                  caLifetime:
                    x-kubernetes-int-or-string: true
                    description: "The validity period of the CA certificate. It is renewed after two thirds of it. Default: 1825d."
                    pattern: "^[0-9.]+( ?[A-Za-z]+( ?[0-9.]+ ?[A-Za-z]+)*)?$"
                  secretName:
                    type: string
                    description: A Secret with tls.crt, tls.key and ca.crt, such as one from cert-manager, to use instead of the cluster's own CA.
                    pattern: "^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$"
                  hostNames:
                    type: array
                    items:
                      type: string
                      pattern: "^[-.:a-zA-Z0-9]+$"
                    description: Additional names for the certificates that the cluster's own CA issues, such as the name of a load balancer.
              monitoring:
                type: object
                description: Metrics for Prometheus.
                properties:
                  enabled:
                    type: boolean
                    description: "Runs Prometheus exporters on each member. Default: true."
                  tls:
                    type: boolean
                    description: "The exporters accept only HTTPS, and use the members' certificates. Default: false."
                  password:
                    type: string
                    description: The bcrypt hash, from htpasswd -nB, of a password that the exporters require for the user prometheus.
                    pattern: "^\\$2"
                  queries:
                    type: object
                    description: Your own queries, by name. They run at each scrape.
                    additionalProperties:
                      type: object
                      nullable: true
                      properties:
                        sql:
                          type: string
                          description: One read-only query. Each numeric column becomes the metric pg_query_NAME_COLUMN.
                        database:
                          type: string
                          description: "The database in which it runs, as the role pgherd_monitor. Default: postgres."
                        labels:
                          type: array
                          description: Columns that are labels instead of metrics.
                          items:
                            type: string
                        counters:
                          type: array
                          description: Columns that are counters. The other metrics are gauges.
                          items:
                            type: string
                        help:
                          type: string
                          description: The help text of its metrics.
                        primaryOnly:
                          type: boolean
                          description: "If true, the query does not run on standbys. Default: false."
              disk:
                type: object
                description: Protection against a full disk.
                properties:
                  reserve:
                    x-kubernetes-int-or-string: true
                    description: "The size of a reserve file that is released when the disk is full, so that PostgreSQL can shut down cleanly; 0 disables it. Default: 64MB."
                    pattern: "^[0-9.]+ ?(B|bytes?|[kKMGT]i?B?)?$"
              backup:
                type: object
                description: Backups and WAL archiving, for point-in-time recovery.
                properties:
                  repositories:
                    type: object
                    description: The backup repositories, by name. Backups require at least one.
                    additionalProperties:
                      type: object
                      nullable: true
                      properties:
                        type:
                          x-kubernetes-preserve-unknown-fields: true
                          enum:
                          - auto
                          - directory
                          - s3
                          - azure
                          - gcs
                          - sftp
                          description: "directory, s3, azure, gcs or sftp; auto means s3 if there is a bucket, and otherwise directory. Default: auto."
                        path:
                          type: string
                          description: "A directory, or the path within the bucket. Default: /pgherd."
                        bucket:
                          type: string
                          description: The bucket, or the Azure container.
                        endpoint:
                          type: string
                          description: The server, such as s3.eu-central-1.amazonaws.com or http://minio:9000. Optional for Azure and GCS.
                        region:
                          type: string
                          description: "The S3 bucket's region. Default: us-east-1."
                        hostStyle:
                          type: boolean
                          description: "The bucket is addressed as BUCKET.ENDPOINT instead of ENDPOINT/BUCKET. Default: false."
                        account:
                          type: string
                          description: The Azure storage account, or the SFTP user.
                        credentials:
                          x-kubernetes-preserve-unknown-fields: true
                          enum:
                          - key
                          - sas
                          - instance
                          - web_identity
                          - pod_identity
                          description: "key, sas (Azure), instance (the machine's cloud identity), web_identity or pod_identity (both for EKS). Default: key."
                        accessKeySecretRef:
                          type: object
                          description: The S3 access key ID.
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
                          description: The S3 secret access key, the Azure account key or SAS, the GCS service account key, or the SFTP private key.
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
                        stsEndpoint:
                          type: string
                          description: The STS server for web_identity, if not sts.amazonaws.com.
                        caSecretRef:
                          type: object
                          description: The CA certificates that verify the server.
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
                        knownHostsSecretRef:
                          type: object
                          description: The SFTP server's host keys, as in known_hosts.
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
                        kmsKey:
                          type: string
                          description: The ID of a KMS key with which S3 encrypts the objects (SSE-KMS).
                        customerKeySecretRef:
                          type: object
                          description: "32 bytes in base64 with which S3 encrypts the objects (SSE-C). Keep a copy of them elsewhere."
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
                          description: The passphrase that encrypts the backups. Keep a copy of it elsewhere.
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
                  keep:
                    x-kubernetes-int-or-string: true
                    description: "The retention period for point-in-time recovery. Older backups are removed. Default: 14d."
                    pattern: "^[0-9.]+( ?[A-Za-z]+( ?[0-9.]+ ?[A-Za-z]+)*)?$"
                  full:
                    type: string
                    nullable: true
                    description: "The schedule of full backups: a cron expression, or @daily. An empty string disables them. Default: 0 1 * * 0."
                  differential:
                    type: string
                    nullable: true
                    description: The schedule of differential backups, which hold the changes since the last full backup.
                  incremental:
                    type: string
                    nullable: true
                    description: "The schedule of incremental backups, which hold the changes since the last backup. Default: 0 1 * * 1-6."
                  verify:
                    type: string
                    nullable: true
                    description: "The schedule for verifying the latest backup by restoring it on a standby, starting it and reading all its data. This needs as much free disk space as the data, and is skipped otherwise. Default: 0 4 * * 0."
                  timeZone:
                    type: string
                    description: The time zone of these schedules, such as Europe/Berlin. If omitted, UTC is used.
                  jitter:
                    x-kubernetes-int-or-string: true
                    description: "The maximum delay of scheduled backups, to spread the load of many clusters. Each cluster always has the same delay. Default: 0."
                    pattern: "^[0-9.]+( ?[A-Za-z]+( ?[0-9.]+ ?[A-Za-z]+)*)?$"
                  queue:
                    x-kubernetes-int-or-string: true
                    description: "The maximum amount of WAL to queue while a repository is unreachable. Beyond it, WAL is discarded so that the disk does not fill up, and a new backup is taken. On a WAL volume below 16GB, the default value means a quarter of the volume. Default: 4GB."
                    pattern: "^[0-9.]+ ?(B|bytes?|[kKMGT]i?B?)?$"
                  processes:
                    type: integer
                    description: "The number of parallel processes of a backup or a restore; 0 derives it from the CPU and memory limits of the member. Default: 0."
                    minimum: 0
                    maximum: 999
                  newMembers:
                    type: boolean
                    description: "Creates new members from the latest backup instead of cloning another member, which reduces disk and network load on the members. Default: false."
                  origin:
                    type: object
                    description: Initializes a new cluster from the backups of another cluster, or of a lost one. It has no effect on an existing cluster.
                    properties:
                      to:
                        type: string
                        description: "The recovery target: latest, a time stamp with time zone, an LSN, a transaction ID, a restore point or a backup label."
                      cluster:
                        type: string
                        description: The name of the cluster that made the backups, if it differs from this one's.
                      repository:
                        type: object
                        description: The repository that holds the backups. If omitted, all repositories of this cluster are used.
                        properties:
                          type:
                            x-kubernetes-preserve-unknown-fields: true
                            enum:
                            - auto
                            - directory
                            - s3
                            - azure
                            - gcs
                            - sftp
                            description: "directory, s3, azure, gcs or sftp; auto means s3 if there is a bucket, and otherwise directory. Default: auto."
                          path:
                            type: string
                            description: "A directory, or the path within the bucket. Default: /pgherd."
                          bucket:
                            type: string
                            description: The bucket, or the Azure container.
                          endpoint:
                            type: string
                            description: The server, such as s3.eu-central-1.amazonaws.com or http://minio:9000. Optional for Azure and GCS.
                          region:
                            type: string
                            description: "The S3 bucket's region. Default: us-east-1."
                          hostStyle:
                            type: boolean
                            description: "The bucket is addressed as BUCKET.ENDPOINT instead of ENDPOINT/BUCKET. Default: false."
                          account:
                            type: string
                            description: The Azure storage account, or the SFTP user.
                          credentials:
                            x-kubernetes-preserve-unknown-fields: true
                            enum:
                            - key
                            - sas
                            - instance
                            - web_identity
                            - pod_identity
                            description: "key, sas (Azure), instance (the machine's cloud identity), web_identity or pod_identity (both for EKS). Default: key."
                          accessKeySecretRef:
                            type: object
                            description: The S3 access key ID.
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
                            description: The S3 secret access key, the Azure account key or SAS, the GCS service account key, or the SFTP private key.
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
                          stsEndpoint:
                            type: string
                            description: The STS server for web_identity, if not sts.amazonaws.com.
                          caSecretRef:
                            type: object
                            description: The CA certificates that verify the server.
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
                          knownHostsSecretRef:
                            type: object
                            description: The SFTP server's host keys, as in known_hosts.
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
                          kmsKey:
                            type: string
                            description: The ID of a KMS key with which S3 encrypts the objects (SSE-KMS).
                          customerKeySecretRef:
                            type: object
                            description: "32 bytes in base64 with which S3 encrypts the objects (SSE-C). Keep a copy of them elsewhere."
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
                            description: The passphrase that encrypts the backups. Keep a copy of it elsewhere.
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
              site:
                type: object
                description: Replication to or from a second site.
                properties:
                  linkSecretRef:
                    type: object
                    description: The Secret from `kubectl pgherd site add`. It makes a new cluster a replica site, and cannot be added later.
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
                        default: link
                  primary:
                    type: string
                    description: The site that should accept writes. The sites switch over once both name the replica site. If omitted, they keep their roles.
                  failoverTerm:
                    type: integer
                    description: "Consents to a failover to this site, which can lose commits. The status shows the number to set, and each number works once. Default: 0."
                    minimum: 0
                    maximum: 2147483647
                  source:
                    x-kubernetes-preserve-unknown-fields: true
                    enum:
                    - both
                    - streaming
                    - repository
                    description: "Where this site gets WAL while it is the replica: streaming, repository, or both, which prefers streaming. Default: both."
                  delay:
                    x-kubernetes-int-or-string: true
                    description: "How long this site waits before it applies a commit while it is the replica. Default: 0."
                    pattern: "^[0-9.]+( ?[A-Za-z]+( ?[0-9.]+ ?[A-Za-z]+)*)?$"
                  maxLag:
                    x-kubernetes-int-or-string: true
                    description: "The lag beyond delay from which the status reports a failure. Default: 5min."
                    pattern: "^[0-9.]+( ?[A-Za-z]+( ?[0-9.]+ ?[A-Za-z]+)*)?$"
                  address:
                    type: string
                    description: The host, or HOST:PORT, at which the other site reaches this site's leader, such as a load balancer. If omitted, the members' own addresses are used.
                  apiPort:
                    type: integer
                    description: "The port of the REST API at address. Default: 8008."
                    minimum: 1
                    maximum: 65535
                  peers:
                    type: array
                    description: Further addresses of the other site's REST API, as HOST or HOST:PORT. Needed only if all its addresses have changed.
                    items:
                      type: string
              image:
                type: string
                description: The members' image. If omitted, a new cluster and a major upgrade use the operator's image for that version, and the cluster then keeps it.
                pattern: "^[^\\s]+$"
              imagePullPolicy:
                type: string
                description: "When the image is pulled. Default: IfNotPresent."
                enum:
                - Always
                - IfNotPresent
                - Never
              imagePullSecrets:
                type: array
                description: Secrets for pulling the image, as in a pod.
                items:
                  type: object
                  required:
                  - name
                  properties:
                    name:
                      type: string
              storage:
                type: object
                description: The volume for the data directory.
                default: {}
                properties:
                  size:
                    default: "2Gi"
                    type: string
                    description: "The size of each member's volume, such as 50Gi. Volumes are expanded online if the StorageClass allows it. Default: 2Gi."
                    maxLength: 20
                    pattern: "^[1-9][0-9]*(\\.[0-9]+)?[MGTP]i?$"
                  storageClassName:
                    type: string
                    description: The StorageClass of new volumes. If omitted, the default StorageClass is used.
              walStorage:
                type: object
                description: A separate volume for WAL. It can be added later, but not removed.
                required:
                - size
                properties:
                  size:
                    type: string
                    description: The size of each member's volume, such as 50Gi. Volumes are expanded online if the StorageClass allows it.
                    maxLength: 20
                    pattern: "^[1-9][0-9]*(\\.[0-9]+)?[MGTP]i?$"
                  storageClassName:
                    type: string
                    description: The StorageClass of new volumes. If omitted, the default StorageClass is used.
              resources:
                type: object
                description: Requests and limits, as in a container. shared_buffers, effective_cache_size and maintenance_work_mem are derived from the memory limit, or else from the request, unless they are set in parameters. If omitted, a pod requests 100m and 256Mi, and PostgreSQL's own defaults apply.
                properties:
                  requests:
                    type: object
                    description: The CPU and memory that are reserved for each member.
                    additionalProperties:
                      x-kubernetes-int-or-string: true
                      pattern: "^([0-9]+(\\.[0-9]*)?|\\.[0-9]+)([mkMGTPE]|[KMGTPE]i)?$"
                  limits:
                    type: object
                    description: The maximum CPU and memory of each member.
                    additionalProperties:
                      x-kubernetes-int-or-string: true
                      pattern: "^([0-9]+(\\.[0-9]*)?|\\.[0-9]+)([mkMGTPE]|[KMGTPE]i)?$"
              placement:
                type: object
                description: Where the pods are scheduled.
                properties:
                  acrossNodes:
                    type: string
                    enum:
                    - Ignored
                    - Preferred
                    - Required
                    description: "Whether each pod runs on a different node. Default: Preferred."
                  acrossZones:
                    type: string
                    enum:
                    - Ignored
                    - Preferred
                    - Required
                    description: "Whether the pods are spread evenly across zones. Default: Ignored."
                  nodeSelector:
                    type: object
                    description: Labels that a node must have, as in a pod.
                    additionalProperties:
                      type: string
                  nodeAffinity:
                    type: object
                    description: Node affinity rules, as in a pod's affinity.
                    x-kubernetes-preserve-unknown-fields: true
                  tolerations:
                    type: array
                    description: Tolerations, as in a pod.
                    items:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                  priorityClassName:
                    type: string
                    description: The PriorityClass of the pods.
              podLabels:
                type: object
                description: Additional labels for the members' pods.
                additionalProperties:
                  type: string
              podAnnotations:
                type: object
                description: Additional annotations for the members' pods.
                additionalProperties:
                  type: string
              podTemplate:
                type: object
                description: Merged into the members' pod template, for variables, volumes, affinity, sidecars and whatever else has no key of its own. The main container is named postgresql.
                properties:
                  metadata:
                    type: object
                    properties:
                      labels:
                        type: object
                        additionalProperties:
                          type: string
                      annotations:
                        type: object
                        additionalProperties:
                          type: string
                  spec:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
              inheritedMetadata:
                type: object
                description: Labels and annotations for all objects that the operator creates, including pods, volume claims and Secrets.
                properties:
                  labels:
                    type: object
                    additionalProperties:
                      type: string
                  annotations:
                    type: object
                    additionalProperties:
                      type: string
              serviceAccountAnnotations:
                type: object
                description: Annotations for the members' ServiceAccount, such as a cloud identity.
                additionalProperties:
                  type: string
              assignedUserIds:
                type: boolean
                description: "Lets the platform assign the pods' user and group IDs, as OpenShift requires. Otherwise both are 999. Default: false."
              services:
                type: object
                description: Settings for the Services. Each accepts type (ClusterIP by default), annotations, labels, loadBalancerClass, loadBalancerSourceRanges and externalTrafficPolicy.
                properties:
                  primary:
                    type: object
                    description: The Service that routes to the primary.
                    properties:
                      type:
                        type: string
                        enum:
                        - ClusterIP
                        - NodePort
                        - LoadBalancer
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
                    description: The Service that routes to the standbys.
                    properties:
                      type:
                        type: string
                        enum:
                        - ClusterIP
                        - NodePort
                        - LoadBalancer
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
                    description: The Service that routes to PgBouncer, for transaction pooling.
                    properties:
                      type:
                        type: string
                        enum:
                        - ClusterIP
                        - NodePort
                        - LoadBalancer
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
                  gateway:
                    type: object
                    description: The Service that routes to the gateway.
                    properties:
                      type:
                        type: string
                        enum:
                        - ClusterIP
                        - NodePort
                        - LoadBalancer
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
              superuserSecretRef:
                type: object
                description: Your own Secret with the superuser's password. Changing it rotates the password. If omitted, a password is generated.
                required:
                - name
                properties:
                  name:
                    type: string
                    description: The name of the Secret.
                    pattern: "^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$"
                  key:
                    type: string
                    description: The key with the password.
                    default: password
              allowUpgradeTo:
                type: integer
                description: Confirms the major upgrade to this version.
              hibernated:
                type: boolean
                description: "Stops all pods, and keeps everything else. Default: false."
              deletionPolicy:
                type: string
                enum:
                - Retain
                - Delete
                description: "With Delete, the volumes, the cluster state and the generated Secrets are deleted with the resource, and so are the volumes of a removed member. Backups are always retained. Default: Retain."
              import:
                type: object
                description: Imports databases from another PostgreSQL server, and follows them until the cut-over. Removing this key before the cut-over cancels the import.
                required:
                - source
                properties:
                  source:
                    type: string
                    description: A connection string or URI with host and user, but without the password.
                    minLength: 1
                    maxLength: 2000
                  passwordSecretRef:
                    type: object
                    description: Your Secret with the password for the source.
                    required:
                    - name
                    properties:
                      name:
                        type: string
                        description: The name of the Secret.
                        pattern: "^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$"
                      key:
                        type: string
                        description: The key with the password.
                        default: password
                  databases:
                    type: array
                    items:
                      type: string
                    description: The databases, each as NAME or NAME=NEW_NAME. If omitted, the one in the source is imported, or else all.
                  excludeSchemas:
                    type: array
                    items:
                      type: string
                    description: Schemas to leave out. In all patterns, * matches any characters.
                  excludeTables:
                    type: array
                    items:
                      type: string
                    description: Tables and views to leave out, each as NAME or SCHEMA.NAME.
                  excludeExtensions:
                    type: array
                    items:
                      type: string
                    description: Extensions to leave out.
                  accept:
                    type: array
                    items:
                      type: string
                    description: The names of differences between the source and the cluster that do not stop the import.
                  offline:
                    type: boolean
                    description: "Copies one snapshot and opens it, without logical replication. Default: false."
                  jobs:
                    type: integer
                    description: The number of tables that are copied at a time. If omitted, it is 4.
                    minimum: 1
                    maximum: 32
                  maxWal:
                    type: string
                    description: The import is abandoned if the source retains more WAL for it. If omitted, the limit is 8Gi.
                  maxPauseData:
                    type: string
                    description: The limit for the unlogged tables and large objects of a database, which are copied while writes are stopped. If omitted, it is 16Mi.
                  cutover:
                    type: boolean
                    description: "Closes the source and opens the imported databases, as soon as the import is ready. Default: false."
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
                description: The number of pods.
              readyMembers:
                type: integer
              selector:
                type: string
              primary:
                type: string
                description: The name of the current leader.
              announced:
                type: object
                description: The last change of primary for which an Event was recorded.
                properties:
                  primary:
                    type: string
                  timeline:
                    type: integer
                  time:
                    type: string
              postgres:
                type: integer
                description: The running major version.
              image:
                type: string
              readyGateways:
                type: integer
                description: The number of gateway pods that are ready.
              gatewayImage:
                type: string
              warnings:
                type: array
                items:
                  type: string
                description: What the spec allows but is probably a mistake.
              storageSize:
                type: string
                maxLength: 30
                description: The size that the largest data volume claim requests, or 0 while none has a volume.
              walStorageSize:
                type: string
                maxLength: 30
              import:
                type: object
                description: The progress of spec.import, once it has started.
                properties:
                  id:
                    type: string
                  phase:
                    type: string
                    description: Running, Following, Completed or Failed.
                  message:
                    type: string
                  reopenSource:
                    type: string
                    description: The SQL that opens the source again after a cut-over.
              site:
                type: object
                description: This site and the other one, as the leader sees them.
                properties:
                  name:
                    type: string
                  primary:
                    type: string
                    description: The site that accepts writes.
                  term:
                    type: integer
                    description: Increases with each change of the primary site.
                  failoverTerm:
                    type: integer
                    description: The value of spec.site.failoverTerm that fails over to this site.
                  lagSeconds:
                    type: integer
                    description: How far the replica site is behind.
                  message:
                    type: string
              upgradeOrder:
                type: object
                description: The operator requests at most one major upgrade for each generation.
                properties:
                  generation:
                    type: integer
                    format: int64
                  after:
                    type: string
                    description: The start time of the previous attempt.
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
        description: Requests one backup of a PostgresCluster. Deleting it does not delete the backup.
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
                description: A PostgresCluster in the same namespace.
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
                description: The label of the backup, which can be used in backup.origin.to.
              type:
                type: string
              began:
                type: string
              ended:
                type: string
              size:
                type: integer
                format: int64
                description: The size of the data in bytes.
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
  # It deletes only the gateway's Service and budget. But when it takes over one that exists, OpenShift demands that right for setting the owner.
  - {apiGroups: [""], resources: [serviceaccounts, services], verbs: [get, list, watch, create, patch, delete]}
  - {apiGroups: [rbac.authorization.k8s.io], resources: [roles, rolebindings], verbs: [get, list, watch, create, patch, delete]}
  - {apiGroups: [policy], resources: [poddisruptionbudgets], verbs: [get, list, watch, create, patch, delete]}
  # A StatefulSet is made anew when its volumes change. A Deployment runs the gateway.
  - {apiGroups: [apps], resources: [statefulsets, deployments], verbs: [get, list, watch, create, patch, delete]}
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
# It also warns if the admission policies are missing.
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
  - {apiGroups: [admissionregistration.k8s.io], resources: [validatingadmissionpolicybindings], resourceNames: [pgherd-members], verbs: [get]}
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
---
# A member writes only the records of its own cluster. A Role cannot say so, because leases have generated names.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: pgherd-members
  labels:
    app.kubernetes.io/name: pgherd-operator
    app.kubernetes.io/instance: "pgherd-operator"
    app.kubernetes.io/component: policy
spec:
  # A fault in this policy must hold up neither a failover nor other applications.
  failurePolicy: Ignore
  matchConstraints:
    resourceRules:
      - {apiGroups: [""], apiVersions: [v1], operations: [CREATE, UPDATE, DELETE], resources: [configmaps]}
      - {apiGroups: [""], apiVersions: [v1], operations: [UPDATE], resources: [pods, pods/status]}
  matchConditions:
    # The Role of confined members names a pod that cannot exist. With their ServiceAccounts as parameters, each write would be
    # evaluated once for every cluster of the namespace.
    - name: by-a-confined-member
      expression: >-
        request.userInfo.username.startsWith('system:serviceaccount:' + request.namespace + ':') &&
        authorizer.group('').resource('pods').subresource('eviction').namespace(request.namespace).name('pgherd:confined').check('create').allowed() &&
        !authorizer.group('').resource('pods').subresource('eviction').namespace(request.namespace).check('create').allowed()
  variables:
    - {name: cluster, expression: "request.userInfo.username.split(':')[3]"}
    - {name: versions, expression: "[oldObject, object].filter(one, one != null)"}
    - {name: scopes, expression: "variables.versions.map(one, one.metadata.?labels[?'cluster-name'].orValue(''))"}
    - {name: filled, expression: "variables.versions.map(one, has(one.data) || has(one.binaryData))"}
  validations:
    - expression: >-
        request.resource.resource != 'configmaps' ||
        variables.versions[0].metadata.name.matches('^' + variables.cluster + '-([a-z0-9]+|(lease|r-.+)-[0-9a-f]{16})$')
      message: a member of a pgherd cluster can write only the records of that cluster
      reason: Forbidden
    # A record that has lost its label gets it back.
    - expression: >-
        variables.scopes[size(variables.scopes) - 1] == variables.cluster &&
        (variables.scopes[0] == variables.cluster || (variables.scopes[0] == '' && !variables.filled[0]))
      message: a member of a pgherd cluster can write only objects with the label cluster-name of that cluster
      reason: Forbidden
    - expression: "!(true in variables.filled) || (oldObject != null && variables.filled[0])"
      message: a member of a pgherd cluster cannot put data into a ConfigMap
      reason: Forbidden
    - expression: "variables.versions.all(one, !one.metadata.?labels[?'pgherd.dev/gateway'].hasValue())"
      message: a member of a pgherd cluster cannot have the label of a gateway
      reason: Forbidden
---
# Nobody gets a Secret through a PostgresCluster who could not get it without one.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: pgherd-secrets
  labels:
    app.kubernetes.io/name: pgherd-operator
    app.kubernetes.io/instance: "pgherd-operator"
    app.kubernetes.io/component: policy
spec:
  failurePolicy: Fail
  paramKind: {apiVersion: v1, kind: ServiceAccount}
  matchConstraints:
    resourceRules:
      - {apiGroups: [pgherd.dev], apiVersions: ["*"], operations: [CREATE, UPDATE], resources: [postgresclusters]}
  matchConditions:
    # A cluster has no image in its status, and no ServiceAccount, until the operator has accepted its spec.
    - name: new-or-confined-and-may-not-create-pods
      expression: >-
        (params == null ? oldObject == null || !oldObject.?status.?image.hasValue() : params.metadata.name == object.metadata.name) &&
        !authorizer.group('').resource('pods').namespace(request.namespace).check('create').allowed()
  variables:
    # Of the new spec and the old one: the sections, and in each the values that name Secrets or can do so.
    - name: references
      expression: >-
        [object, oldObject].filter(one, one != null).map(one, one.spec).map(spec,
          ([dyn(spec), dyn(spec.?backup.?origin.?repository.orValue({}))] +
            ['gateway', 'import', 'ldap', 'site', 'tls'].filter(key, key in spec).map(key, spec[key]) +
            spec.?users.orValue({}).map(name, spec.users[name]) +
            spec.?backup.?repositories.orValue({}).map(name, spec.backup.repositories[name]))
          .filter(section, section != null)
          .map(section, section.filter(key, key.endsWith('SecretRef') || key in ['secretName', 'imagePullSecrets', 'podTemplate'])
                               .map(key, section[key]).filter(value, value != [] && value != {}))
          .filter(values, size(values) > 0))
  validations:
    - expression: >-
        variables.references[0].all(values, values.all(value, oldObject != null && variables.references[1].exists(old, value in old)))
      message: only those who may create pods in this namespace can name a Secret or a podTemplate in a PostgresCluster
      reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: pgherd-members
  labels:
    app.kubernetes.io/name: pgherd-operator
    app.kubernetes.io/instance: "pgherd-operator"
    app.kubernetes.io/component: policy
spec:
  policyName: pgherd-members
  validationActions: [Deny]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: pgherd-secrets-of-new-clusters
  labels:
    app.kubernetes.io/name: pgherd-operator
    app.kubernetes.io/instance: "pgherd-operator"
    app.kubernetes.io/component: policy
spec:
  policyName: pgherd-secrets
  validationActions: [Deny]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: pgherd-secrets
  labels:
    app.kubernetes.io/name: pgherd-operator
    app.kubernetes.io/instance: "pgherd-operator"
    app.kubernetes.io/component: policy
spec:
  policyName: pgherd-secrets
  validationActions: [Deny]
  paramRef: {selector: {matchLabels: {pgherd.dev/confined: "true"}}, parameterNotFoundAction: Allow}
