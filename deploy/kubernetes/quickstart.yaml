# PostgreSQL members that elect their primary by themselves: no operator, no CRD, no cluster-wide rights.
# Made by `pgherd render --for kubernetes`; apply it with `kubectl apply -f FILE`.
#
#   kubectl get pods -l cluster-name=pg --show-labels        # who is primary, who replica
#
# Applications use the Service `pg-primary` (reads and writes), `pg-replicas` (reads) or `pg-pooler`. The
# passwords and the authority of the certificates are made on the first start, in the Secret `pg-passwords`; one that
# you create before is taken as it is.
# What each part is for, and how to change it: docs/install/kubernetes.md.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: pg
---
# What the agents use, and nothing else: their own records, and annotations and labels of their pods.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: pg
rules:
  - apiGroups: [""]
    resources: [configmaps]
    verbs: [get, list, watch, create, patch, delete]
  - apiGroups: [""]
    resources: [pods]
    verbs: [get, list, watch, patch]
  # A new leader takes the pod of a lost one out of the Services.
  - apiGroups: [""]
    resources: [pods/status]
    verbs: [patch]
  # A changed StatefulSet: the primary's pod sees it and replaces the others before itself.
  - apiGroups: [apps]
    resources: [statefulsets]
    resourceNames: [pg]
    verbs: [get, list, watch]
  - apiGroups: [""]
    resources: [pods/eviction]
    verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: pg
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: pg}
subjects:
  - {kind: ServiceAccount, name: pg}
---
# Makes the Secret once, and renews its authority when it runs again after years. Members never read or write Secrets
# through the API: theirs is mounted.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: pg-passwords
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: pg-passwords
rules:
  - apiGroups: [""]
    resources: [secrets]
    verbs: [create]
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [pg-passwords]
    verbs: [get, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: pg-passwords
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: pg-passwords}
subjects:
  - {kind: ServiceAccount, name: pg-passwords}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: pg-passwords
spec:
  ttlSecondsAfterFinished: 60
  template:
    spec:
      serviceAccountName: pg-passwords
      restartPolicy: OnFailure
      securityContext: {runAsNonRoot: true, runAsUser: 999, runAsGroup: 999, seccompProfile: {type: RuntimeDefault}}
      containers:
        - name: passwords
          image: pgherd:dev
          imagePullPolicy: IfNotPresent
          command: [pgherd, container, init-secret, pg-passwords]
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          volumeMounts:
            - {name: tmp, mountPath: /tmp}
      volumes:
        - {name: tmp, emptyDir: {medium: Memory}}
---
# Read by every agent after its own settings, in patroni.yml's form. `bootstrap.dcs` counts when the cluster is made;
# later, `pgherd ctl edit-config` (or patronictl) in a pod changes what it says.
apiVersion: v1
kind: ConfigMap
metadata:
  name: pg-settings
data:
  cluster.yml: |
    bootstrap:
      dcs:
        synchronous_mode: quorum
        pgherd:
          pooler:
            enabled: true
          monitoring:
            enabled: true
---
# The rest of these settings: the hashes of the passwords that the cluster spec names.
apiVersion: v1
kind: Secret
metadata:
  name: pg-hashes
stringData:
  hashes.yml: |
    bootstrap:
      dcs: {}
---
apiVersion: v1
kind: Service
metadata:
  name: pg-primary
  labels: {cluster-name: pg}
spec:
  selector: {cluster-name: pg, role: primary}
  ports:
    - {name: postgresql, port: 5432}
---
apiVersion: v1
kind: Service
metadata:
  name: pg-replicas
  labels: {cluster-name: pg}
spec:
  selector: {cluster-name: pg, role: replica}
  ports:
    - {name: postgresql, port: 5432}
---
# PgBouncer beside each member: clients stay connected while the primary changes. Port 5433 leads to standbys.
apiVersion: v1
kind: Service
metadata:
  name: pg-pooler
  labels: {cluster-name: pg}
spec:
  selector: {cluster-name: pg}
  ports:
    - {name: postgresql, port: 5432, targetPort: pooler}
    - {name: standbys, port: 5433, targetPort: standby-pooler}
---
# Every member by its own name, ready or not: pg-0.pg-members.
apiVersion: v1
kind: Service
metadata:
  name: pg-members
  labels: {cluster-name: pg}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {cluster-name: pg}
  ports:
    - {name: postgresql, port: 5432}
    - {name: restapi, port: 8008}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: pg
spec:
  maxUnavailable: 1
  selector: {matchLabels: {cluster-name: pg}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: pg
  labels: {cluster-name: pg}
spec:
  replicas: 3
  serviceName: pg-members
  podManagementPolicy: Parallel
  # By ordinal number a rolling update may change the primary at each step. The primary's pod does it instead:
  # standbys first, then one switchover, the old primary last.
  updateStrategy: {type: OnDelete}
  selector: {matchLabels: {cluster-name: pg}}
  template:
    metadata:
      labels: {cluster-name: pg}
    spec:
      serviceAccountName: pg
      terminationGracePeriodSeconds: 180
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector: {matchLabels: {cluster-name: pg}}
      # A dead node's members may be replaced elsewhere at once, where their volume allows it.
      tolerations:
        - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 30}
        - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 30}
      securityContext:
        runAsNonRoot: true
        runAsUser: 999
        runAsGroup: 999
        fsGroup: 999
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: postgresql
          image: pgherd:dev
          imagePullPolicy: IfNotPresent
          env:
            - {name: PATRONI_SCOPE, value: pg}
            - {name: PATRONI_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: PATRONI_KUBERNETES_NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
            - {name: PATRONI_KUBERNETES_POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
            # What clients call it, for its certificate.
            - {name: PGHERD_HOST_NAMES, value: pg-primary pg-replicas pg-pooler $(PATRONI_NAME).pg-members}
          ports:
            - {name: postgresql, containerPort: 5432}
            - {name: restapi, containerPort: 8008}
            - {name: pooler, containerPort: 6432}
            - {name: standby-pooler, containerPort: 6433}
            - {name: metrics, containerPort: 9187}
            - {name: pooler-metrics, containerPort: 9127}
          readinessProbe:
            httpGet: {path: /readiness, port: restapi}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          livenessProbe:
            httpGet: {path: /liveness, port: restapi}
            initialDelaySeconds: 10
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          resources:
            requests: {cpu: 100m, memory: 256Mi}
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          volumeMounts:
            - {name: data, mountPath: /var/lib/postgresql}
            - {name: passwords, mountPath: /etc/pgherd/secrets, readOnly: true}
            - {name: settings, mountPath: /etc/pgherd/conf.d, readOnly: true}
            - {name: tls, mountPath: /etc/pgherd/tls, readOnly: true}
            - {name: backup, mountPath: /etc/pgherd/backup, readOnly: true}
            - {name: run, mountPath: /run/pgherd, subPath: pgherd}
            - {name: run, mountPath: /run/postgresql, subPath: postgresql}
            - {name: tmp, mountPath: /tmp}
            - {name: shm, mountPath: /dev/shm}
      volumes:
        - {name: passwords, secret: {secretName: pg-passwords, defaultMode: 0440}}
        - name: settings
          projected:
            defaultMode: 0440
            sources: [{configMap: {name: pg-settings}}, {secret: {name: pg-hashes, optional: true}}]
        # A certificate of your own, with the keys tls.crt, tls.key and ca.crt, as cert-manager makes it.
        - {name: tls, secret: {secretName: pg-tls, optional: true, defaultMode: 0440}}
        # What backups need of an S3 server: files with its keys, of any name. The configuration says which is which.
        - {name: backup, secret: {secretName: pg-backup, optional: true, defaultMode: 0440}}
        - {name: run, emptyDir: {medium: Memory, sizeLimit: 64Mi}}
        - {name: tmp, emptyDir: {}}
        - {name: shm, emptyDir: {medium: Memory}}
  volumeClaimTemplates:
    - metadata:
        name: data
        labels: {cluster-name: pg}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 2Gi}}
