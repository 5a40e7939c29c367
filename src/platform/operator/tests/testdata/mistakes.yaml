# For mistakes_test.cc. `wrong` has a value for every key of a PostgresCluster's spec. Each of them is put into `right` by itself,
# and then taken back. Users, databases, queries and repositories are all called `one`.
right:
  image: right:1
  synchronousStrict: false
  synchronousStandbys: 1
  storage: {size: 2Gi, storageClassName: local}
  walStorage: {size: 1Gi, storageClassName: local}
  users: {one: {}}
  databases: {one: {owner: one}}
  gateway: {image: right:1}
  monitoring: {queries: {one: {sql: select 1 as n}}}
  ldap: {bindPasswordSecretRef: &mine {name: mine, key: key}, caSecretRef: *mine}
  superuserSecretRef: *mine
  backup:
    repositories:
      one: &s3 {bucket: b, endpoint: e, accessKeySecretRef: *mine, secretKeySecretRef: *mine, caSecretRef: *mine, passphraseSecretRef: *mine}
    origin: {to: latest, repository: *s3}
  services: {primary: &balancer {type: LoadBalancer, loadBalancerClass: right}, replicas: *balancer, pooler: *balancer, gateway: *balancer}

wrong:
  failover: lease
  postgres: 17
  members: 7
  synchronous: "off"
  synchronousStandbys: 8
  synchronousStrict: true
  parameters: {shared_buffers: 900GB}
  databases:
    one: {owner: nobody, extensions: [wrong], encoding: WRONG, locale: wrong, icuLocale: wrong, initSql: [wrong], absent: true}
  users:
    one:
      passwordSecretRef: &missing {name: missing, key: missing}
      password: SCRAM-SHA-256$wrong
      reads: [wrong]
      writes: [wrong]
      roles: [wrong]
      rights: [superuser]
      login: false
      inherit: false
      from: [10.0.0.1]
      connections: 0
      adopt: false
      absent: true
  pgHba: [host all all all reject]
  ldap: {bindPasswordSecretRef: *missing, caSecretRef: *missing}
  gateway:
    enabled: false
    maxClients: 1
    maxLogins: 1
    hold: 1s
    drain: 10min
    linger: 10min
    maxLag: 1MB
    threads: 9
    replicas: 99
    image: wrong:1
    resources: &resources {requests: {cpu: 900}, limits: {memory: 129Mi}}
    podLabels: &texts {wrong: wrong}
    podAnnotations: *texts
    podTemplate: &overlay
      metadata: &metadata {labels: *texts, annotations: *texts}
      spec: {containers: [{name: sidecar, image: wrong:1}]}
    placement: &placement
      acrossNodes: Required
      acrossZones: Required
      nodeSelector: *texts
      nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: []}}
      tolerations: [{key: wrong}]
      priorityClassName: wrong
  pooler: {enabled: false, mode: statement, poolSize: 1, maxClients: 1, hold: 1s, drain: 10min, maxLag: 1MB, settings: *texts}
  tls: {enabled: false, required: true, lifetime: 1h, caLifetime: 90d, secretName: missing, hostNames: [wrong]}
  monitoring:
    enabled: false
    tls: true
    password: $2wrong
    queries: {one: {sql: wrong, database: wrong, labels: [wrong], counters: [wrong], help: wrong, primaryOnly: true}}
  disk: {reserve: 9GB}
  backup:
    repositories:
      one: &repository
        type: azure
        path: /wrong
        bucket: wrong
        endpoint: wrong
        region: wrong
        hostStyle: true
        account: wrong
        credentials: instance
        accessKeySecretRef: *missing
        secretKeySecretRef: *missing
        stsEndpoint: wrong
        caSecretRef: *missing
        knownHostsSecretRef: *missing
        kmsKey: wrong
        customerKeySecretRef: *missing
        passphraseSecretRef: *missing
    keep: 1d
    full: wrong
    differential: 0 0 30 2 *
    incremental: wrong
    verify: wrong
    timeZone: Wrong/Wrong
    jitter: 9h
    queue: 1MB
    processes: 9
    newMembers: true
    origin: {to: wrong, cluster: wrong, repository: *repository}
  site:
    linkSecretRef: *missing
    primary: wrong
    failoverTerm: 9
    source: repository
    delay: 9h
    maxLag: 1s
    address: wrong
    apiPort: 1
    peers: [wrong]
  image: wrong:1
  imagePullPolicy: Never
  imagePullSecrets: [{name: missing}]
  storage: &volume {size: 900Ti, storageClassName: wrong}
  walStorage: *volume
  resources: *resources
  placement: *placement
  podLabels: *texts
  podAnnotations: *texts
  podTemplate: *overlay
  inheritedMetadata: *metadata
  serviceAccountAnnotations: *texts
  assignedUserIds: true
  services:
    primary: &service
      type: NodePort
      annotations: *texts
      labels: *texts
      loadBalancerClass: wrong
      loadBalancerSourceRanges: [10.0.0.1/32]
      externalTrafficPolicy: Local
    replicas: *service
    pooler: *service
    gateway: *service
  superuserSecretRef: *missing
  allowUpgradeTo: 17
  hibernated: true
  deletionPolicy: Delete
  import:
    source: host=wrong user=wrong
    passwordSecretRef: *missing
    databases: [wrong]
    excludeSchemas: [wrong]
    excludeTables: [wrong]
    excludeExtensions: [wrong]
    accept: [wrong]
    offline: true
    jobs: 32
    maxWal: wrong
    maxPauseData: wrong
    cutover: true
