{{- /* Helm never updates what lies in a chart's folder crds, so the definitions are a template. */ -}}
{{- if .Values.crds }}
{{ .Files.Get "files/crds.yaml" }}
{{- end }}
