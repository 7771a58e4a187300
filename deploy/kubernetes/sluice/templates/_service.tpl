{{/* A Service up to its ports. It takes root, name, kind, and service, the user's settings. */}}
{{- define "sluice.service" -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ .name }}
  labels:
    {{- merge (include "sluice.labels" .root | fromYaml) (.service.labels | default dict) | toYaml | nindent 4 }}
  {{- with .service.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- $families := pick .root.Values.service "ipFamilies" "ipFamilyPolicy" }}
  {{- range $key, $value := merge (omit .service "enabled" "annotations" "labels" "port" "nodePort") $families }}
  {{- if $value }}
  {{ $key }}: {{ toJson $value }}
  {{- end }}
  {{- end }}
  selector:
    {{- include "sluice.selector" .root | nindent 4 }}
    app.kubernetes.io/component: {{ .kind }}
{{- end }}

{{/* The Service for clients. It takes the same. */}}
{{- define "sluice.clientService" -}}
{{ include "sluice.service" . }}
  ports:
    - name: {{ include "sluice.port" .root }}
      port: {{ .service.port | default (include "sluice.portNumber" .root) }}
      targetPort: {{ include "sluice.port" .root }}
      {{- with .service.nodePort }}
      nodePort: {{ . }}
      {{- end }}
    {{- range $name, $port := include "sluice.extraPorts" . | fromYaml }}
    - name: {{ quote $name }}
      port: {{ $port }}
      targetPort: {{ quote $name }}
    {{- end }}
{{- end }}
