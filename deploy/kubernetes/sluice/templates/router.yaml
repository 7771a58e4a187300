{{- $name := include "sluice.name" . -}}
{{- include "sluice.validate" . -}}
{{- $config := printf "%s\n" (include "sluice.config" (dict "root" . "kind" "router")) -}}
{{- include "sluice.validateListeners" . -}}
{{- $files := list "router.conf" "$(POD_NAME).conf" -}}
{{- if .Values.config }}{{ $files = append $files "more.conf" }}{{ end -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-router
  labels:
    {{- include "sluice.labels" . | nindent 4 }}
data:
  router.conf: |
    {{- $config | nindent 4 }}
  {{- if .Values.config }}
  more.conf: |
    {{- .Values.config | nindent 4 }}
  {{- end }}
  {{- /*
  Each router connects to the first three and to the one before it. So no two have two connections, and nothing changes for
  those that run when others come or go.
  */}}
  {{- range $i := until (max .Values.replicas .Values.maxReplicas | int) }}
  {{ $name }}-{{ $i }}.conf: |
    {{- if or (gt $i 0) (gt (int $.Values.replicas) 1) }}
    # The first connector tests this router's listener for the readiness probe, and then ends.
    {{- include "sluice.connector" (dict "root" $ "name" "itself" "role" "inter-router" "host" (printf "%s-%d.%s-routers" $name $i $name) "port" 55672) | nindent 4 }}
    {{- else }}
    # The others connect to this router.
    {{- end }}
    {{- range $to := until $i }}
    {{- if or (lt $to 3) (eq $to (sub $i 1 | int)) }}
    {{- include "sluice.connector" (dict "root" $ "name" (printf "%s-%d" $name $to) "role" "inter-router" "host" (printf "%s-%d.%s-routers" $name $to $name) "port" 55672) | nindent 4 }}
    {{- end }}
    {{- end }}
  {{- end }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels:
    {{- include "sluice.labels" . | nindent 4 }}
    app.kubernetes.io/component: router
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ $name }}-routers
  # Routers start and scale all at once. An upgrade still replaces one after the other.
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      {{- include "sluice.selector" . | nindent 6 }}
      app.kubernetes.io/component: router
  template:
    {{- include "sluice.pod" (dict "root" . "kind" "router" "files" $files "config" (print $config .Values.config) "resources" .Values.resources) | nindent 4 }}
  {{- if include "sluice.tokens" . }}
  {{- $storage := .Values.mesh.join.storage | default dict }}
  volumeClaimTemplates:
    - {{ include "sluice.claim" (dict "name" "site" "size" ($storage.size | default "1Gi") "className" $storage.className) | indent 6 | trim }}
  {{- else if include "sluice.spoolSize" . }}
  volumeClaimTemplates:
    - {{ include "sluice.claim" (dict "name" "spool" "size" (include "sluice.spoolSize" .) "className" .Values.spool.className) | indent 6 | trim }}
  {{- end }}
---
# The names by which routers find each other, also while they start and stop.
{{ include "sluice.service" (dict "root" . "name" (print $name "-routers") "kind" "router" "service" (dict "clusterIP" "None" "publishNotReadyAddresses" true)) }}
  ports:
    - name: routers
      port: 55672
      targetPort: routers
---
{{ include "sluice.clientService" (dict "root" . "name" $name "kind" "router" "service" .Values.service) }}
{{- if (.Values.mesh.service).enabled }}
---
# Where routers outside of the cluster connect.
{{ include "sluice.service" (dict "root" . "name" (print $name "-mesh") "kind" "router" "service" (merge dict .Values.mesh.service (dict "type" "LoadBalancer"))) }}
  ports:
    - name: routers
      port: {{ .Values.mesh.service.port | default 55672 }}
      targetPort: routers
      {{- with .Values.mesh.service.nodePort }}
      nodePort: {{ . }}
      {{- end }}
    - name: edge-routers
      port: 45672
      targetPort: edge-routers
{{- end }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  labels:
    {{- include "sluice.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "sluice.selector" . | nindent 6 }}
      app.kubernetes.io/component: router
{{- if .Values.networkPolicy }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}
  labels:
    {{- include "sluice.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "sluice.selector" . | nindent 6 }}
      app.kubernetes.io/component: router
  policyTypes: [Ingress]
  ingress:
    - ports:
        - port: {{ include "sluice.port" . }}
        - port: http
        {{- range $name, $_ := include "sluice.extraPorts" (dict "root" . "kind" "router") | fromYaml }}
        - port: {{ quote $name }}
        {{- end }}
    - ports:
        - port: routers
        - port: edge-routers
      {{- if not (.Values.mesh.service).enabled }}
      from:
        - podSelector:
            matchLabels:
              {{- include "sluice.selector" . | nindent 14 }}
      {{- end }}
{{- end }}
