{{/* The Secret with the tokens of "sluice mesh invite"; empty unless the routers are sites of such a mesh. */}}
{{- define "sluice.tokens" -}}
{{ with (.Values.mesh.join).secretName }}{{ . }}{{ end }}
{{- end }}

{{/* A site's directory. It lies below the root of its volume, whose mode is up to the storage driver. */}}
{{- define "sluice.siteDir" -}}
/var/lib/sluice/mesh
{{- end }}

{{/*
The init container that redeems a pod's token. At later starts it finds the directory complete, and makes no connection.
The site announces no address, because sites outside the cluster could not reach a pod. The router runs with the chart's
configuration, and not with the sluice.conf that this command writes.
*/}}
{{- define "sluice.joinContainer" -}}
{{- $v := .Values -}}
name: join
image: {{ include "sluice.image" . | quote }}
imagePullPolicy: {{ $v.image.pullPolicy }}
args:
  - mesh
  - join
  - file:/etc/sluice/tokens/{{ include "sluice.idPrefix" . }}$(POD_NAME)
  - --dir={{ include "sluice.siteDir" . }}
  - --address=none
  {{- with $v.mesh.join.extraArgs }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
{{- with $v.envFrom }}
envFrom:
  {{- toYaml . | nindent 2 }}
{{- end }}
env:
  - name: POD_NAME
    valueFrom:
      fieldRef:
        fieldPath: metadata.name
  {{- with $v.env }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
terminationMessagePolicy: FallbackToLogsOnError
resources:
  {{- toYaml $v.resources | nindent 2 }}
securityContext:
  {{- include "sluice.securityContext" . | nindent 2 }}
volumeMounts:
  - name: mesh-tokens
    mountPath: /etc/sluice/tokens
  - name: site
    mountPath: {{ include "sluice.siteDir" . | dir }}
  {{- range $v.secrets }}
  - name: {{ include "sluice.secretVolume" . }}
    mountPath: /etc/sluice/secrets/{{ . }}
  {{- end }}
{{- end }}

{{/* Fails on values that do not fit mesh.join. */}}
{{- define "sluice.validateJoin" -}}
{{- $v := .Values -}}
{{- if not (include "sluice.tokens" .) -}}
  {{- if ($v.mesh.join).clients }}{{ fail "mesh.join.clients needs mesh.join.secretName" }}{{ end -}}
{{- else if not $v.mesh.peers -}}
  {{- fail "mesh.join needs a site to connect to: set mesh.peers.NAME.host, where NAME is that site's name" -}}
{{- else if include "sluice.meshSecret" . -}}
  {{- fail "with mesh.join, the routers' certificates come from the mesh's CA: remove mesh.tls, mesh.issuer and mesh.secretName" -}}
{{- else if ($v.mesh.service).enabled -}}
  {{- fail "with mesh.join, the pods connect to the other sites and announce no address: remove mesh.service" -}}
{{- else if $v.edge.replicas -}}
  {{- fail "edge pods have no stable name or volume, so they cannot be sites: with mesh.join, set edge.replicas=0" -}}
{{- else if and $v.mesh.join.clients (or (include "sluice.tls" .) $v.tls.clientCertificates) -}}
  {{- fail "with mesh.join.clients, the certificates for clients come from the mesh's CA: remove the values under tls" -}}
{{- end -}}
{{- end }}
