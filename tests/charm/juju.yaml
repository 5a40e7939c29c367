# An application as Juju makes it on Kubernetes, without the container of its agent. $app is its name.
apiVersion: v1
kind: ServiceAccount
metadata: {name: $app}
---
apiVersion: v1
kind: Service
metadata: {name: $app-endpoints}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: $app}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: $app
  labels: {app.kubernetes.io/managed-by: juju, app.kubernetes.io/name: $app}
spec:
  replicas: $units
  serviceName: $app-endpoints
  podManagementPolicy: Parallel
  selector: {matchLabels: {app.kubernetes.io/name: $app}}
  template:
    metadata:
      labels: {app.kubernetes.io/name: $app}
    spec:
      serviceAccountName: $app
      terminationGracePeriodSeconds: 30
      securityContext: {fsGroup: 170}
      containers:
        - name: postgresql
          image: pgherd:dev
          imagePullPolicy: IfNotPresent
          command: [pgherd, supervisor, run, --create-dirs, --hold, --http, ":38813", --verbose]
          env:
            - {name: PEBBLE_SOCKET, value: /charm/container/pebble.socket}
            - {name: PEBBLE, value: /charm/container/pebble}
          securityContext: {runAsUser: 999, runAsGroup: 999}
          resources: {requests: {memory: 64Mi}, limits: {memory: 2Gi}}
          startupProbe: {httpGet: {path: "/v1/health?level=alive", port: 38813}, periodSeconds: 1, failureThreshold: 30}
          livenessProbe: {httpGet: {path: "/v1/health?level=alive", port: 38813}, periodSeconds: 5, failureThreshold: 3}
          readinessProbe: {httpGet: {path: "/v1/health?level=ready", port: 38813}, periodSeconds: 5, failureThreshold: 1}
          volumeMounts:
            - {name: $app-pgdata, mountPath: /var/lib/postgresql}
            - {name: charm-data, mountPath: /charm/container}
      volumes:
        - {name: charm-data, emptyDir: {}}
  volumeClaimTemplates:
    - metadata: {name: $app-pgdata}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 1Gi}}
