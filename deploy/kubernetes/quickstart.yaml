# PostgreSQL members that elect their primary by themselves: no operator, no CRD, no cluster-wide rights.
# Made by `pgherd render --for kubernetes`; apply it with `kubectl apply -f FILE`.
#
#   kubectl get pods -l cluster-name=pg --show-labels        # who is primary, who replica
#
# Applications use the Service `pg-primary` (reads and writes), `pg-replicas` (reads) or `pg-pooler`. Each user of
# the cluster spec gets a Secret `pg-USER`. The superuser's password and the CA are made on the first start, in the
# Secret `pg-passwords`; one that you create before is taken as it is.
# What each part is for, and how to change it: docs/install/kubernetes.md.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: pg-passwords
  labels:
    pgherd.dev/cluster: pg
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: pg-passwords
  labels:
    pgherd.dev/cluster: pg
rules:
- apiGroups:
  - ""
  resources:
  - secrets
  verbs:
  - create
- apiGroups:
  - ""
  resources:
  - secrets
  verbs:
  - get
  - patch
  resourceNames:
  - pg-passwords
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: pg-passwords
  labels:
    pgherd.dev/cluster: pg
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: pg-passwords
subjects:
- kind: ServiceAccount
  name: pg-passwords
---
apiVersion: batch/v1
kind: Job
metadata:
  name: pg-passwords
  labels:
    pgherd.dev/cluster: pg
spec:
  ttlSecondsAfterFinished: 60
  template:
    spec:
      serviceAccountName: pg-passwords
      restartPolicy: OnFailure
      securityContext:
        runAsNonRoot: true
        runAsUser: 999
        runAsGroup: 999
        seccompProfile:
          type: RuntimeDefault
      containers:
      - name: passwords
        image: pgherd:dev
        imagePullPolicy: IfNotPresent
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities:
            drop:
            - ALL
        command:
        - pgherd
        - container
        - init-secret
        - pg-passwords
        volumeMounts:
        - name: tmp
          mountPath: /tmp
      volumes:
      - name: tmp
        emptyDir:
          medium: Memory
---
apiVersion: v1
kind: Secret
metadata:
  name: pg-hashes
  labels:
    pgherd.dev/cluster: pg
stringData:
  hashes.yml: |
    bootstrap:
      dcs: {}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: pg
  labels:
    pgherd.dev/cluster: pg
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: pg
  labels:
    pgherd.dev/cluster: pg
rules:
- apiGroups:
  - ""
  resources:
  - configmaps
  verbs:
  - get
  - list
  - watch
  - create
  - patch
  - delete
- apiGroups:
  - ""
  resources:
  - pods
  verbs:
  - get
  - list
  - watch
  - patch
- apiGroups:
  - ""
  resources:
  - pods/status
  verbs:
  - patch
- apiGroups:
  - apps
  resources:
  - statefulsets
  verbs:
  - get
  - list
  - watch
  resourceNames:
  - pg
- apiGroups:
  - ""
  resources:
  - pods/eviction
  verbs:
  - create
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: pg
  labels:
    pgherd.dev/cluster: pg
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: pg
subjects:
- kind: ServiceAccount
  name: pg
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: pg-settings
  labels:
    pgherd.dev/cluster: pg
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
apiVersion: v1
kind: Service
metadata:
  name: pg-primary
  labels:
    cluster-name: pg
    pgherd.dev/cluster: pg
spec:
  selector:
    cluster-name: pg
    role: primary
  ports:
  - name: postgresql
    port: 5432
---
apiVersion: v1
kind: Service
metadata:
  name: pg-replicas
  labels:
    cluster-name: pg
    pgherd.dev/cluster: pg
spec:
  selector:
    cluster-name: pg
    role: replica
  ports:
  - name: postgresql
    port: 5432
---
apiVersion: v1
kind: Service
metadata:
  name: pg-pooler
  labels:
    cluster-name: pg
    pgherd.dev/cluster: pg
spec:
  selector:
    cluster-name: pg
  ports:
  - name: postgresql
    port: 5432
    targetPort: pooler
  - name: standbys
    port: 5433
    targetPort: standby-pooler
---
apiVersion: v1
kind: Service
metadata:
  name: pg-members
  labels:
    cluster-name: pg
    pgherd.dev/cluster: pg
spec:
  selector:
    cluster-name: pg
  ports:
  - name: postgresql
    port: 5432
  - name: restapi
    port: 8008
  clusterIP: None
  publishNotReadyAddresses: true
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: pg
  labels:
    pgherd.dev/cluster: pg
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      cluster-name: pg
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: pg
  labels:
    pgherd.dev/cluster: pg
    cluster-name: pg
spec:
  replicas: 3
  serviceName: pg-members
  podManagementPolicy: Parallel
  updateStrategy:
    type: OnDelete
  selector:
    matchLabels:
      cluster-name: pg
  template:
    metadata:
      labels:
        cluster-name: pg
    spec:
      serviceAccountName: pg
      terminationGracePeriodSeconds: 180
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - weight: 100
            podAffinityTerm:
              topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  cluster-name: pg
      tolerations:
      - key: node.kubernetes.io/unreachable
        operator: Exists
        effect: NoExecute
        tolerationSeconds: 30
      - key: node.kubernetes.io/not-ready
        operator: Exists
        effect: NoExecute
        tolerationSeconds: 30
      securityContext:
        runAsNonRoot: true
        runAsUser: 999
        runAsGroup: 999
        fsGroup: 999
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      containers:
      - name: postgresql
        image: pgherd:dev
        imagePullPolicy: IfNotPresent
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities:
            drop:
            - ALL
        env:
        - name: PATRONI_SCOPE
          value: pg
        - name: PATRONI_NAME
          valueFrom:
            fieldRef:
              fieldPath: metadata.name
        - name: PATRONI_KUBERNETES_NAMESPACE
          valueFrom:
            fieldRef:
              fieldPath: metadata.namespace
        - name: PATRONI_KUBERNETES_POD_IP
          valueFrom:
            fieldRef:
              fieldPath: status.podIP
        - name: PGHERD_HOST_NAMES
          value: pg-primary pg-replicas pg-pooler $(PATRONI_NAME).pg-members
        ports:
        - name: postgresql
          containerPort: 5432
        - name: restapi
          containerPort: 8008
        - name: pooler
          containerPort: 6432
        - name: standby-pooler
          containerPort: 6433
        - name: metrics
          containerPort: 9187
        - name: pooler-metrics
          containerPort: 9127
        readinessProbe:
          httpGet:
            path: /readiness
            port: restapi
          periodSeconds: 2
          timeoutSeconds: 2
          failureThreshold: 2
        livenessProbe:
          httpGet:
            path: /liveness
            port: restapi
          periodSeconds: 10
          timeoutSeconds: 5
          failureThreshold: 6
          initialDelaySeconds: 10
        resources:
          requests:
            cpu: "100m"
            memory: "256Mi"
        volumeMounts:
        - name: data
          mountPath: /var/lib/postgresql
        - name: passwords
          mountPath: /etc/pgherd/secrets
          readOnly: true
        - name: settings
          mountPath: /etc/pgherd/conf.d
          readOnly: true
        - name: tls
          mountPath: /etc/pgherd/tls
          readOnly: true
        - name: backup
          mountPath: /etc/pgherd/backup
          readOnly: true
        - name: run
          mountPath: /run/pgherd
          subPath: pgherd
        - name: run
          mountPath: /run/postgresql
          subPath: postgresql
        - name: tmp
          mountPath: /tmp
        - name: shm
          mountPath: /dev/shm
      volumes:
      - name: passwords
        secret:
          secretName: pg-passwords
          defaultMode: 288
      - name: settings
        projected:
          defaultMode: 288
          sources:
          - configMap:
              name: pg-settings
          - secret:
              name: pg-hashes
              optional: true
      - name: tls
        secret:
          secretName: pg-tls
          defaultMode: 288
          optional: true
      - name: backup
        secret:
          secretName: pg-backup
          defaultMode: 288
          optional: true
      - name: run
        emptyDir:
          medium: Memory
          sizeLimit: "64Mi"
      - name: tmp
        emptyDir: {}
      - name: shm
        emptyDir:
          medium: Memory
  volumeClaimTemplates:
  - metadata:
      name: data
      labels:
        cluster-name: pg
    spec:
      accessModes:
      - ReadWriteOnce
      resources:
        requests:
          storage: "2Gi"
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: pg-spec
  labels:
    pgherd.dev/cluster: pg
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: pg-spec
  labels:
    pgherd.dev/cluster: pg
rules:
- apiGroups:
  - ""
  resources:
  - pods
  verbs:
  - list
- apiGroups:
  - ""
  resources:
  - configmaps
  verbs:
  - get
  resourceNames:
  - pg-config
- apiGroups:
  - ""
  resources:
  - configmaps
  verbs:
  - get
  - patch
  resourceNames:
  - pg-settings
- apiGroups:
  - ""
  resources:
  - secrets
  verbs:
  - get
  resourceNames:
  - pg-passwords
  - pg-hashes
  - pg-tls
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: pg-spec
  labels:
    pgherd.dev/cluster: pg
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: pg-spec
subjects:
- kind: ServiceAccount
  name: pg-spec
---
apiVersion: batch/v1
kind: Job
metadata:
  name: pg-spec-4f4ada86
  labels:
    pgherd.dev/cluster: pg
    pgherd.dev/job: spec
spec:
  ttlSecondsAfterFinished: 0
  backoffLimit: 2147483647
  template:
    spec:
      serviceAccountName: pg-spec
      restartPolicy: OnFailure
      securityContext:
        runAsNonRoot: true
        runAsUser: 999
        runAsGroup: 999
        seccompProfile:
          type: RuntimeDefault
      containers:
      - name: spec
        image: pgherd:dev
        imagePullPolicy: IfNotPresent
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities:
            drop:
            - ALL
        command:
        - pgherd
        - apply-rendered
        - pg
        volumeMounts:
        - name: tmp
          mountPath: /tmp
      volumes:
      - name: tmp
        emptyDir:
          medium: Memory
    metadata:
      labels:
        pgherd.dev/cluster: pg
        pgherd.dev/job: spec
