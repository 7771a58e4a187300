{{/*
"helm upgrade --reuse-values" does not apply the defaults of a newer chart. So templates must treat a missing value like its default,
as in (.Values.serviceAccount).create.
*/}}

{{/* The name of the release's objects: that of the release, with "sluice" in it. */}}
{{- define "sluice.name" -}}
{{- $base := .Values.nameOverride | default "sluice" -}}
{{- if .Values.fullnameOverride }}{{ .Values.fullnameOverride }}
{{- else if contains $base .Release.Name }}{{ .Release.Name | trunc 40 | trimSuffix "-" }}
{{- else }}{{ .Release.Name | trunc (sub 39 (len $base) | int) | trimSuffix "-" }}-{{ $base }}
{{- end }}
{{- end }}

{{- define "sluice.selector" -}}
app.kubernetes.io/name: {{ .Values.nameOverride | default "sluice" }}
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- define "sluice.labels" -}}
{{ include "sluice.selector" . }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ print .Chart.Name "-" .Chart.Version | replace "+" "_" | trunc 63 | trimAll "-_." }}
{{- with .Values.commonLabels }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{/* The Secret with the certificate for clients; empty if there is none. */}}
{{- define "sluice.tls" -}}
{{- if .Values.tls.secretName }}{{ .Values.tls.secretName }}{{ else if .Values.tls.issuer.name }}{{ include "sluice.name" . }}-tls{{ end }}
{{- end }}

{{/* Not empty if clients connect over TLS. */}}
{{- define "sluice.clientTLS" -}}
{{ if or (include "sluice.tls" .) (.Values.mesh.join).clients }}yes{{ end }}
{{- end }}

{{- define "sluice.image" -}}
{{ .Values.image.repository }}{{ with .Values.image.digest }}@{{ . }}{{ else }}:{{ .Values.image.tag | default .Chart.AppVersion }}{{ end }}
{{- end }}

{{/* The name of the port for clients. */}}
{{- define "sluice.port" -}}
{{ if include "sluice.clientTLS" . }}amqps{{ else }}amqp{{ end }}
{{- end }}

{{- define "sluice.portNumber" -}}
{{ if include "sluice.clientTLS" . }}5671{{ else }}5672{{ end }}
{{- end }}

{{/* The Secret with the certificate for other routers; empty if there is none. */}}
{{- define "sluice.meshSecret" -}}
{{- $mesh := .Values.mesh -}}
{{- if $mesh.secretName }}{{ $mesh.secretName }}{{ else if or $mesh.tls ($mesh.issuer).name }}{{ include "sluice.name" . }}-mesh{{ end }}
{{- end }}

{{/* Not empty if routers authenticate each other, with the sslProfile mesh. */}}
{{- define "sluice.meshTLS" -}}
{{ if or (include "sluice.meshSecret" .) (include "sluice.tokens" .) }}yes{{ end }}
{{- end }}

{{/* What precedes the name of its pod in a router's ID. */}}
{{- define "sluice.idPrefix" -}}
{{ with .Values.mesh.site }}{{ . }}-{{ end }}
{{- end }}

{{- define "sluice.serviceAccount" -}}
{{ with .Values.serviceAccount }}{{ if .name }}{{ .name }}{{ else if .create }}{{ include "sluice.name" $ }}{{ end }}{{ end }}
{{- end }}

{{/* The volume for a Secret, whose own name may have dots and 253 characters. */}}
{{- define "sluice.secretVolume" -}}
secret-{{ if regexMatch `^[^.]{1,56}$` . }}{{ . }}{{ else }}{{ replace "." "-" . | trunc 47 }}-{{ sha256sum . | trunc 8 }}{{ end }}
{{- end }}

{{/* Not empty if clients must authenticate. */}}
{{- define "sluice.login" -}}
{{- $clients := (include "sluice.listeners" (dict "root" . "kind" "router") | fromJson).clients -}}
{{- include "sluice.isTrue" $clients.authenticatePeer -}}
{{- end }}

{{/* Merges a list of maps into YAML. Later keys override, also with false or 0, and null removes a key. */}}
{{- define "sluice.override" -}}
{{- $all := dict -}}
{{- range compact . }}{{ range $key, $value := . -}}
{{- if kindIs "invalid" $value }}{{ $_ := unset $all $key }}{{ else }}{{ $_ := set $all $key $value }}{{ end -}}
{{- end }}{{ end -}}
{{- toYaml $all -}}
{{- end }}

{{/* Continues the dnsNames of a Certificate with a list of names and IP addresses. */}}
{{- define "sluice.hosts" }}
  {{- $addresses := list }}
  {{- range . }}
    {{- if regexMatch `^[\d.]+$|:` . }}{{ $addresses = append $addresses . }}{{ else }}
    - {{ quote . }}
    {{- end }}
  {{- end }}
  {{- with $addresses }}
  ipAddresses: {{ toJson . }}
  {{- end }}
{{- end }}
