{{- /* The objects of deploy/kubernetes/monitoring.yaml, with this release's names, labels and namespaces. */ -}}
{{- if (.Values.monitoring).enabled }}
{{- range splitList "\n---\n" (.Files.Get "files/monitoring.yaml") }}
{{- $object := fromYaml . }}
{{- $_ := set $object.metadata "name" (printf "%s%s" $.Release.Name (trimPrefix "pgherd" $object.metadata.name)) }}
{{- $_ = set $object.metadata "namespace" ($.Values.monitoring.namespace | default $.Release.Namespace) }}
{{- $_ = mergeOverwrite $object.metadata.labels $.Values.monitoring.labels }}
{{- if eq $object.kind "PodMonitor" }}
{{- with $.Values.watchNamespace }}
{{- $_ = set $object.spec "namespaceSelector" (dict "matchNames" (list .)) }}
{{- end }}
{{- range $object.spec.podMetricsEndpoints }}
{{- if ne .port "restapi" }}
{{- $_ = mergeOverwrite . $.Values.monitoring.exporters }}
{{- end }}
{{- end }}
{{- end }}
---
{{ toYaml $object }}
{{- end }}
{{- end }}
