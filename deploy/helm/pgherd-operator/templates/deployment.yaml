# The operator takes no part in a failover, so one replica is enough. It has no leader election: the old pod ends before the new one starts.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ .Release.Name | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "pgherd-operator.labels" . | nindent 4 }}
spec:
  replicas: 1
  strategy: {type: Recreate}
  selector:
    matchLabels:
      {{- include "pgherd-operator.labels" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "pgherd-operator.labels" . | nindent 8 }}
    spec:
      serviceAccountName: {{ .Release.Name | quote }}
      enableServiceLinks: false
      # The user is the image's, or the one that OpenShift assigns.
      securityContext:
        runAsNonRoot: true
        seccompProfile: {type: RuntimeDefault}
      {{- range $key, $value := pick .Values "imagePullSecrets" "nodeSelector" "tolerations" }}
      {{- with $value }}
      {{ $key }}:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- end }}
      containers:
        - name: operator
          image: {{ .Values.image | quote }}
          imagePullPolicy: {{ .Values.imagePullPolicy }}
          command: [pgherd, operator]
          args:
            - --image
            {{- $usual := .Values.memberImage | default .Values.image }}
            {{- $images := dict }}
            {{- range .Values.memberImageVersions }}
            {{- $_ := set $images (toString .) $usual }}
            {{- end }}
            - {{ quote $usual }}
            {{- range $major, $image := mergeOverwrite $images .Values.memberImages }}
            - --image-for
            - {{ printf "%v=%s" $major $image | quote }}
            {{- end }}
            {{- with .Values.watchNamespace }}
            - --namespace
            - {{ quote . }}
            {{- end }}
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          {{- with .Values.resources }}
          resources:
            {{- toYaml . | nindent 12 }}
          {{- end }}
