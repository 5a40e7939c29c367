{{- if .Values.crds }}
# Whoever may view a namespace sees its clusters and backups.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: pgherd-view
  labels:
    {{- include "pgherd-operator.labels" . | nindent 4 }}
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
    {{- include "pgherd-operator.labels" . | nindent 4 }}
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
rules:
  - apiGroups: [pgherd.dev]
    resources: [postgresclusters, postgresclusters/scale, postgresbackups]
    verbs: [create, update, patch, delete, deletecollection]
{{- end }}
