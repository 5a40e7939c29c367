// The manifests of a cluster on Kubernetes, as one text with gaps.
//
// People read and change what comes out, so it is written as a person would write it, with the reasons beside
// the settings. Words that begin with "$" are gaps.
#pragma once

#include <string_view>

namespace pgherd {

inline constexpr std::string_view kKubernetesManifests =
    R"yaml(# PostgreSQL members that elect their primary by themselves: no operator, no CRD, no cluster-wide rights.
# Made by `pgherd render --for kubernetes`; apply it with `kubectl apply -f FILE`.
#
#   kubectl get pods -l cluster-name=$name --show-labels        # who is primary, who replica
#
# Applications use the Service `$name-primary` (reads and writes), `$name-replicas` (reads) or `$name-pooler`. The
# passwords and the authority of the certificates are made on the first start, in the Secret `$name-passwords`; one that
# you create before is taken as it is.
# What each part is for, and how to change it: docs/install/kubernetes.md.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: $name
---
# What the agents use, and nothing else: their own records, and annotations and labels of their pods.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: $name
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
    resourceNames: [$name]
    verbs: [get, list, watch]
  - apiGroups: [""]
    resources: [pods/eviction]
    verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: $name
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: $name}
subjects:
  - {kind: ServiceAccount, name: $name}
---
# Makes the Secret once, and renews its authority when it runs again after years. Members never read or write Secrets
# through the API: theirs is mounted.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: $name-passwords
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: $name-passwords
rules:
  - apiGroups: [""]
    resources: [secrets]
    verbs: [create]
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [$name-passwords]
    verbs: [get, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: $name-passwords
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: $name-passwords}
subjects:
  - {kind: ServiceAccount, name: $name-passwords}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: $name-passwords
spec:
  ttlSecondsAfterFinished: 60
  template:
    spec:
      serviceAccountName: $name-passwords
      restartPolicy: OnFailure
      securityContext: {runAsNonRoot: true, runAsUser: 999, runAsGroup: 999, seccompProfile: {type: RuntimeDefault}}
      containers:
        - name: passwords
          image: $image
          imagePullPolicy: IfNotPresent
          command: [pgherd, container, init-secret, $name-passwords]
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
  name: $name-settings
data:
  cluster.yml: |
$settings---
# The rest of these settings: the hashes of the passwords that the cluster spec names.
apiVersion: v1
kind: Secret
metadata:
  name: $name-hashes
stringData:
  hashes.yml: |
$hashes---
apiVersion: v1
kind: Service
metadata:
  name: $name-primary
  labels: {cluster-name: $name}
spec:
  selector: {cluster-name: $name, role: primary}
  ports:
    - {name: postgresql, port: 5432}
---
apiVersion: v1
kind: Service
metadata:
  name: $name-replicas
  labels: {cluster-name: $name}
spec:
  selector: {cluster-name: $name, role: replica}
  ports:
    - {name: postgresql, port: 5432}
---
# PgBouncer beside each member: clients stay connected while the primary changes. Port 5433 leads to standbys.
apiVersion: v1
kind: Service
metadata:
  name: $name-pooler
  labels: {cluster-name: $name}
spec:
  selector: {cluster-name: $name}
  ports:
    - {name: postgresql, port: 5432, targetPort: pooler}
    - {name: standbys, port: 5433, targetPort: standby-pooler}
---
# Every member by its own name, ready or not: $name-0.$name-members.
apiVersion: v1
kind: Service
metadata:
  name: $name-members
  labels: {cluster-name: $name}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {cluster-name: $name}
  ports:
    - {name: postgresql, port: 5432}
    - {name: restapi, port: 8008}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: $name
spec:
  maxUnavailable: 1
  selector: {matchLabels: {cluster-name: $name}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: $name
  labels: {cluster-name: $name}
spec:
  replicas: $members
  serviceName: $name-members
  podManagementPolicy: Parallel
  # By ordinal number a rolling update may change the primary at each step. The primary's pod does it instead:
  # standbys first, then one switchover, the old primary last.
  updateStrategy: {type: OnDelete}
  selector: {matchLabels: {cluster-name: $name}}
  template:
    metadata:
      labels: {cluster-name: $name}
    spec:
      serviceAccountName: $name
      terminationGracePeriodSeconds: 180
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector: {matchLabels: {cluster-name: $name}}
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
          image: $image
          imagePullPolicy: IfNotPresent
          env:
            - {name: PATRONI_SCOPE, value: $name}
            - {name: PATRONI_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: PATRONI_KUBERNETES_NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
            - {name: PATRONI_KUBERNETES_POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
            # What clients call it, for its certificate.
            - {name: PGHERD_HOST_NAMES, value: $name-primary $name-replicas $name-pooler $(PATRONI_NAME).$name-members}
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
            - {name: backup, mountPath: $backup_files, readOnly: true}
            - {name: run, mountPath: /run/pgherd, subPath: pgherd}
            - {name: run, mountPath: /run/postgresql, subPath: postgresql}
            - {name: tmp, mountPath: /tmp}
            - {name: shm, mountPath: /dev/shm}
      volumes:
        - {name: passwords, secret: {secretName: $name-passwords, defaultMode: 0440}}
        - name: settings
          projected:
            defaultMode: 0440
            sources: [{configMap: {name: $name-settings}}, {secret: {name: $name-hashes, optional: true}}]
        # A certificate of your own, with the keys tls.crt, tls.key and ca.crt, as cert-manager makes it.
        - {name: tls, secret: {secretName: $name-tls, optional: true, defaultMode: 0440}}
        # What backups need of an S3 server: files with its keys, of any name. The configuration says which is which.
        - {name: backup, secret: {secretName: $name-backup, optional: true, defaultMode: 0440}}
        - {name: run, emptyDir: {medium: Memory, sizeLimit: 64Mi}}
        - {name: tmp, emptyDir: {}}
        - {name: shm, emptyDir: {medium: Memory}}
  volumeClaimTemplates:
    - metadata:
        name: data
        labels: {cluster-name: $name}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: $storage}}
)yaml";

}  // namespace pgherd
