{{/* What the configurations of all routers have. It takes root; mode, that of the router; and more, what the user adds. */}}
{{- define "sluice.config" -}}
{{- $v := .root.Values -}}
{{- $rules := contains "enableVhostPolicy" .more -}}
router {
    mode: {{ .mode }}
    id: ${POD_NAME}
    {{- if eq .mode "edge" }}
    transient: yes
    {{- end }}
    shutdownDelaySeconds: {{ $v.shutdown.delaySeconds }}
    shutdownTimeoutSeconds: {{ $v.shutdown.timeoutSeconds }}
}
{{- if include "sluice.tls" .root }}

sslProfile {
    name: clients
    certFile: /etc/sluice/tls/tls.crt
    privateKeyFile: /etc/sluice/tls/tls.key
    {{- if $v.tls.clientCertificates }}
    caCertFile: /etc/sluice/tls/ca.crt
    uidFormat: n
    {{- end }}
}
{{- end }}
{{- if $v.mesh.tls }}

sslProfile {
    name: mesh
    certFile: /etc/sluice/mesh/tls.crt
    privateKeyFile: /etc/sluice/mesh/tls.key
    caCertFile: /etc/sluice/mesh/ca.crt
    uidFormat: n
}
{{- end }}

listener {
    name: clients
    host: 0.0.0.0
    {{- if include "sluice.tls" .root }}
    port: 5671
    sslProfile: clients
    requireSsl: yes
    {{- else }}
    port: 5672
    {{- end }}
    {{- if or $v.users.secretName $v.tls.clientCertificates }}
    authenticatePeer: yes
    {{- end }}
    {{- if $v.users.secretName }}
    saslUsersFile: /etc/sluice/users/users
    {{- end }}
    {{- if $v.tls.clientCertificates }}
    saslMechanisms: EXTERNAL{{ if $v.users.secretName }} SCRAM-SHA-512 SCRAM-SHA-256 PLAIN{{ end }}
    {{- end }}
}

# Probes and Prometheus. It takes no messages.
listener {
    name: health
    host: 0.0.0.0
    port: 8672
    http: yes
    websockets: no
}

# Only reached from inside of the pod: by "kubectl exec" and "kubectl port-forward".
listener {
    name: operators
    host: 127.0.0.1
    port: 5670
    {{- if $rules }}
    policyVhost: operators
    {{- end }}
}
listener {
    name: console
    host: 127.0.0.1
    port: 8673
    http: yes
    {{- if $rules }}
    policyVhost: operators
    {{- end }}
}
{{- if $rules }}

# The rules are for clients. These let operators do everything from inside of the pod.
{{- include "sluice.vhost" (dict "name" "operators" "user" "anonymous" "hosts" "127.0.0.1") }}
{{- end }}
{{- end }}

{{/* Rules that allow everything. It takes name, user and hosts. */}}
{{- define "sluice.vhost" }}
vhost {
    hostname: {{ .name }}
    groups: {
        {{ .name }}: {
            users: {{ .user }}
            remoteHosts: {{ .hosts }}
            sources: *
            targets: *, _topo/*, _edge/*
            allowDynamicSource: yes
            allowAnonymousSender: yes
            allowUserIdProxy: yes
        }
    }
}
{{- end }}

{{/* How routers prove to each other who they are. */}}
{{- define "sluice.trust" -}}
{{- if .Values.mesh.tls }}
    sslProfile: mesh
    saslMechanisms: EXTERNAL
{{- end }}
{{- end }}

{{- define "sluice.believe" -}}
{{- if .Values.mesh.tls }}
    requireSsl: yes
    authenticatePeer: yes
{{- else if .Values.networkPolicy }}
    allowInsecure: yes
{{- end }}
{{- end }}

{{/* The listeners for other routers. */}}
{{- define "sluice.routers" -}}
listener {
    name: routers
    role: inter-router
    host: 0.0.0.0
    port: 55672
    {{- include "sluice.trust" . }}
    {{- include "sluice.believe" . }}
}
listener {
    name: edge-routers
    role: edge
    host: 0.0.0.0
    port: 45672
    {{- include "sluice.trust" . }}
    {{- include "sluice.believe" . }}
    {{- $rules := and .Values.mesh.tls (contains "enableVhostPolicy" .Values.config) }}
    {{- if $rules }}
    policyVhost: edge-routers
    {{- end }}
}
{{- if $rules }}

# Edge routers have rules for their own clients.
{{- include "sluice.vhost" (dict "name" "edge-routers" "user" (print (include "sluice.name" .) "-mesh") "hosts" "*") }}
{{- end }}
{{- end }}

{{/* A connector. It takes root, name, role, host and port. */}}
{{- define "sluice.connector" -}}
connector {
    name: {{ .name }}
    role: {{ .role }}
    host: {{ .host }}
    port: {{ .port }}
    {{- include "sluice.trust" .root }}
}
{{- end }}

{{/*
The sections of a .conf text whose type matches a regular expression, without comment lines. It takes text and types.
Only a section's first line has a word and a brace with no colon between them.
*/}}
{{- define "sluice.sections" -}}
{{- $keep := false -}}
{{- range regexSplit `\r\n?|\n` .text -1 -}}
{{- $line := regexReplaceAll `[\s\p{Z}\p{Cf}]` . "" -}}
{{- if regexMatch `^[\w.-]+\{` $line }}{{ $keep = regexMatch (printf `^([\w.]+\.)?(%s)\{` $.types) $line }}{{ end -}}
{{- if and $keep $line (not (hasPrefix "#" $line)) }}{{ println . }}{{ end -}}
{{- end -}}
{{- end }}

{{/* Not empty if a .conf text may enable the vhost policy. */}}
{{- define "sluice.enforces" -}}
{{- $policy := include "sluice.sections" (dict "text" . "types" "policy") -}}
{{- if and (contains "enableVhostPolicy" $policy) (not (regexMatch `(?i)enableVhostPolicy[\s\p{Z}:"]+(no|false|off)\b` $policy)) }}yes{{ end -}}
{{- end }}

{{/* edge.config, after the sections of config that must agree on all routers, unless it has its own. */}}
{{- define "sluice.edgeConfig" -}}
{{- $v := .Values -}}
{{- if not (include "sluice.sections" (dict "text" $v.edge.config "types" "policy")) -}}
{{- include "sluice.sections" (dict "text" $v.config "types" "policy|vhost") -}}
{{- else if and (include "sluice.enforces" $v.config) (not (include "sluice.enforces" $v.edge.config)) -}}
{{- fail "clients of edge routers would bypass the access rules in config: remove the policy section from edge.config to share those rules, or give it enableVhostPolicy: yes and vhosts of its own" -}}
{{- end -}}
{{- if not (include "sluice.sections" (dict "text" $v.edge.config "types" "address")) -}}
{{- include "sluice.sections" (dict "text" $v.config "types" "address") -}}
{{- end -}}
{{- $v.edge.config -}}
{{- end }}
