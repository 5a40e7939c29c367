{{/* Names and labels that several templates share. */}}

{{- define "pgherd-operator.labels" -}}
app.kubernetes.io/name: pgherd-operator
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* Users of plain manifests select the policies by their component. */}}
{{- define "pgherd-operator.policyLabels" -}}
{{ include "pgherd-operator.labels" . }}
app.kubernetes.io/component: policy
{{- end }}

{{/* For what lies outside of the release's namespace: releases in different namespaces may have the same name. */}}
{{- define "pgherd-operator.wideName" -}}
{{ .Release.Namespace }}:{{ .Release.Name }}
{{- end }}
