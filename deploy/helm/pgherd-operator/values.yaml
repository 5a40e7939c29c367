# The chart's values and their defaults. values.schema.json refuses any other key.

# The operator's image.
image: pgherd:dev
imagePullPolicy: IfNotPresent
# As in a pod. They serve the operator only; a cluster has its own spec.imagePullSecrets.
imagePullSecrets: []

# The image of new clusters that specify none. Default: the operator's.
memberImage: ""
# The major versions besides 15 for which memberImage is used as it is. For any other, -MAJOR is appended to its tag.
memberImageVersions: []
# The images for single major versions, such as {"18": REGISTRY/pgherd:1-18}. They take precedence over memberImage.
memberImages: {}

# The one namespace to manage, which must exist. The operator then gets a Role there instead of a ClusterRole. Default: all.
watchNamespace: ""

# Whether the operator can list Nodes and read PersistentVolumes, which belong to no namespace.
# Without that, it does not replace a member whose volume was on a node that is gone, and cannot tell whether the policies below exist.
readNodes: true

# Whether this release holds the CustomResourceDefinitions, and the roles that add the two resources to view, edit and admin.
# Only one release per Kubernetes cluster can, so set it to false for the others. `helm uninstall` leaves the definitions and all clusters.
crds: true

# Whether the release with the definitions also holds the admission policies, on Kubernetes 1.30 or later. With them, members write
# only the records of their own cluster, and only those who may create pods can name Secrets in a PostgresCluster.
policies: true

# A PodMonitor and alerts for the Prometheus operator, and dashboards and log rules for the sidecars of Grafana and Loki.
monitoring:
  enabled: false
  # Where these objects are created. Default: the release's namespace.
  namespace: ""
  # kube-prometheus-stack selects only what has the label `release: ITS-RELEASE`.
  labels: {}
  # Keys of a PodMonitor's endpoint, such as scheme, tlsConfig and basicAuth, for clusters with monitoring.tls or monitoring.password.
  exporters: {}

# As in a container.
resources:
  requests:
    cpu: 10m
    memory: 32Mi
  limits:
    memory: 256Mi

# As in a pod.
nodeSelector: {}
tolerations: []
