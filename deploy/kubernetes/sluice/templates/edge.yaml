{{- if .Values.edge.replicas }}
{{- $name := include "sluice.name" . -}}
{{- $more := include "sluice.edgeConfig" . -}}
{{- $config := printf "%s\n" (include "sluice.config" (dict "root" . "kind" "edge")) -}}
{{- $files := list "router.conf" "uplink.conf" -}}
{{- if $more }}{{ $files = append $files "more.conf" }}{{ end -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-edge
  labels:
    {{- include "sluice.labels" . | nindent 4 }}
data:
  router.conf: |
    {{- $config | nindent 4 }}
  {{- if $more }}
  more.conf: |
    {{- $more | nindent 4 }}
  {{- end }}
  uplink.conf: |
    # The second connection takes over when the first one is lost.
    {{- range list "first" "second" }}
    {{- include "sluice.connector" (dict "root" $ "name" . "role" "edge" "host" (print $name "-uplink") "port" 45672) | nindent 4 }}
    {{- end }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}-edge
  labels:
    {{- include "sluice.labels" . | nindent 4 }}
    app.kubernetes.io/component: edge
spec:
  replicas: {{ .Values.edge.replicas }}
  strategy:
    rollingUpdate:
      maxUnavailable: 0
  selector:
    matchLabels:
      {{- include "sluice.selector" . | nindent 6 }}
      app.kubernetes.io/component: edge
  template:
    {{- include "sluice.pod" (dict "root" . "kind" "edge" "files" $files "config" (print $config $more) "resources" .Values.edge.resources) | nindent 4 }}
---
# Where edge routers connect to the mesh.
{{ include "sluice.service" (dict "root" . "name" (print $name "-uplink") "kind" "router" "service" dict) }}
  ports:
    - name: edge-routers
      port: 45672
      targetPort: edge-routers
---
{{ include "sluice.clientService" (dict "root" . "name" (print $name "-edge") "kind" "edge" "service" .Values.edge.service) }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}-edge
  labels:
    {{- include "sluice.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "sluice.selector" . | nindent 6 }}
      app.kubernetes.io/component: edge
{{- end }}
