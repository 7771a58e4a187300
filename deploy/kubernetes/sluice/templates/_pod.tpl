{{/*
The template of a pod. It takes root; kind, which is router or edge; files, the configuration files in their order; config,
the text whose changes restart the pod; and resources.
*/}}
{{- define "sluice.pod" -}}
{{- $v := .root.Values -}}
{{- $name := include "sluice.name" .root -}}
{{- $tokens := include "sluice.tokens" .root -}}
{{- $spool := and (eq .kind "router") (include "sluice.spoolSize" .root) -}}
{{- /* config omits the connectors within the release, so that scaling restarts no pod. Add mesh.connector, so that changing it restarts the pods. */ -}}
{{- $config := .config -}}
{{- with $v.mesh.connector }}{{ $config = print $config (toYaml .) }}{{ end -}}
metadata:
  labels:
    {{- include "sluice.selector" .root | nindent 4 }}
    app.kubernetes.io/component: {{ .kind }}
    {{- with include "sluice.override" (list $v.commonLabels $v.podLabels) | fromYaml }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  annotations:
    checksum/config: {{ sha256sum $config }}
    {{- with $v.podAnnotations }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  # The router has shutdown.delaySeconds and shutdown.timeoutSeconds, and a little more.
  terminationGracePeriodSeconds: {{ add $v.shutdown.delaySeconds $v.shutdown.timeoutSeconds 5 }}
  {{- include "sluice.podSettings" .root | nindent 2 }}
  {{- with $v.topologySpreadConstraints }}
  {{- $labels := set (include "sluice.selector" $.root | fromYaml) "app.kubernetes.io/component" $.kind }}
  topologySpreadConstraints:
    {{- range . }}
    - {{ include "sluice.override" (list (dict "labelSelector" (dict "matchLabels" $labels)) .) | indent 6 | trim }}
    {{- end }}
  {{- end }}
  {{- if or $v.initContainers $tokens }}
  initContainers:
    {{- with $v.initContainers }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
    {{- if $tokens }}
    - {{ include "sluice.joinContainer" .root | indent 6 | trim }}
    {{- end }}
  {{- end }}
  affinity:
    {{- if $v.affinity }}
    {{- toYaml $v.affinity | nindent 4 }}
    {{- else }}
    podAntiAffinity:
      preferredDuringSchedulingIgnoredDuringExecution:
        {{- range $weight, $key := dict "100" "kubernetes.io/hostname" "50" "topology.kubernetes.io/zone" }}
        - weight: {{ $weight }}
          podAffinityTerm:
            topologyKey: {{ $key }}
            labelSelector:
              matchLabels:
                {{- include "sluice.selector" $.root | nindent 16 }}
                app.kubernetes.io/component: {{ $.kind }}
        {{- end }}
    {{- end }}
  containers:
    - name: sluice
      image: {{ include "sluice.image" .root | quote }}
      imagePullPolicy: {{ $v.image.pullPolicy }}
      args:
        - run
        {{- range .files }}
        - -c=/etc/sluice/config/{{ . }}
        {{- end }}
        {{- with $v.extraArgs }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- with $v.envFrom }}
      envFrom:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      env:
        - name: POD_NAME
          valueFrom:
            fieldRef:
              fieldPath: metadata.name
        # For commands such as "kubectl exec {{ $name }}-0 -- sluice stat problems".
        - name: SLUICE_URL
          value: amqp://127.0.0.1:5670
        # The pod's /dev/shm outlasts a restart of the container. Unlike an emptyDir, it does not hold up "kubectl drain".
        - name: SLUICE_CRASH_DIR
          value: /dev/shm/sluice-crashes
        {{- if $tokens }}
        - name: SLUICE_MESH_DIR
          value: {{ include "sluice.siteDir" .root }}
        {{- end }}
        {{- if $spool }}
        {{- /* This is not in the ConfigMap, which older pods without the volume read too. */}}
        - name: STATE_DIRECTORY
          value: /var/lib/sluice
        {{- end }}
        {{- with $v.env }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      ports:
        - name: {{ include "sluice.port" .root }}
          containerPort: {{ include "sluice.portNumber" .root }}
        - name: http
          containerPort: 8672
        {{- if eq .kind "router" }}
        - name: routers
          containerPort: 55672
        - name: edge-routers
          containerPort: 45672
        {{- end }}
        {{- range $name, $port := include "sluice.extraPorts" . | fromYaml }}
        - name: {{ quote $name }}
          containerPort: {{ $port }}
        {{- end }}
      {{- /* A rollout replaces pod 0 last, so it alone may be ready without the mesh. */}}
      {{- $ready := printf "/readyz?seed=%s%s-0" (include "sluice.idPrefix" .root) $name }}
      {{- if eq .kind "router" }}{{ $ready = print $ready "&self=itself" }}{{ end }}
      {{- if eq (toString $v.mesh.waitForJoin) "false" }}{{ $ready = "/readyz" }}{{ end }}
      readinessProbe:
        {{- $probe := dict "httpGet" (dict "path" $ready "port" "http") "periodSeconds" 2 "timeoutSeconds" 5 }}
        {{- include "sluice.override" (list $probe $v.readinessProbe) | nindent 8 }}
      livenessProbe:
        {{- $probe = dict "httpGet" (dict "path" "/healthz" "port" "http") "periodSeconds" 10 "timeoutSeconds" 5 "failureThreshold" 6 }}
        {{- include "sluice.override" (list $probe $v.livenessProbe) | nindent 8 }}
      resources:
        {{- toYaml .resources | nindent 8 }}
      securityContext:
        {{- include "sluice.securityContext" .root | nindent 8 }}
      volumeMounts:
        - name: config
          mountPath: /etc/sluice/config
        {{- if $v.users.secretName }}
        - name: users
          mountPath: /etc/sluice/users
        {{- end }}
        {{- if include "sluice.tls" .root }}
        - name: tls
          mountPath: /etc/sluice/tls
        {{- end }}
        {{- if include "sluice.meshSecret" .root }}
        - name: mesh
          mountPath: /etc/sluice/mesh
        {{- end }}
        {{- if $tokens }}
        - name: site
          mountPath: {{ include "sluice.siteDir" .root | dir }}
        {{- end }}
        {{- if $spool }}
        - name: spool
          mountPath: /var/lib/sluice
        {{- end }}
        {{- range $v.secrets }}
        - name: {{ include "sluice.secretVolume" . }}
          mountPath: /etc/sluice/secrets/{{ . }}
        {{- end }}
        {{- with $v.extraVolumeMounts }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    {{- with $v.extraContainers }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  volumes:
    - name: config
      configMap:
        name: {{ $name }}-{{ .kind }}
    {{- if $v.users.secretName }}
    - name: users
      secret:
        secretName: {{ $v.users.secretName }}
    {{- end }}
    {{- with include "sluice.tls" .root }}
    - name: tls
      secret:
        secretName: {{ . }}
    {{- end }}
    {{- with include "sluice.meshSecret" .root }}
    - name: mesh
      secret:
        secretName: {{ . }}
    {{- end }}
    {{- with $tokens }}
    - name: mesh-tokens
      secret:
        secretName: {{ . }}
    {{- end }}
    {{- range $v.secrets }}
    - name: {{ include "sluice.secretVolume" . }}
      secret:
        secretName: {{ . }}
    {{- end }}
    {{- with $v.extraVolumes }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
{{- end }}

{{/* What the pods of routers and of the test have in common. The user ID is left to the image or the cluster. */}}
{{- define "sluice.podSettings" -}}
automountServiceAccountToken: {{ (.Values.serviceAccount).automount | default false }}
{{- with include "sluice.serviceAccount" . }}
serviceAccountName: {{ . }}
{{- end }}
enableServiceLinks: false
securityContext:
  {{- /* Without fsGroup, only root could write to a new volume. */}}
  {{- $volume := and (or (include "sluice.tokens" .) (include "sluice.spoolSize" .)) (dict "fsGroup" 65532 "fsGroupChangePolicy" "OnRootMismatch") }}
  {{- include "sluice.override" (list $volume (dict "runAsNonRoot" true "seccompProfile" (dict "type" "RuntimeDefault")) .Values.podSecurityContext) | nindent 2 }}
{{- range $key := list "imagePullSecrets" "priorityClassName" "nodeSelector" "tolerations" }}
{{- with index $.Values $key }}
{{ toYaml (dict $key .) }}
{{- end }}
{{- end }}
{{- end }}

{{- define "sluice.securityContext" -}}
{{- $restricted := dict "allowPrivilegeEscalation" false "readOnlyRootFilesystem" true "capabilities" (dict "drop" (list "ALL")) -}}
{{- include "sluice.override" (list $restricted .Values.securityContext) -}}
{{- end }}
