{{/* The attributes of all listeners of a router by name, as JSON. It takes root and kind, which is router or edge. */}}
{{- define "sluice.listeners" -}}
{{- $v := .root.Values -}}
{{- $edge := eq .kind "edge" -}}
{{- $builtIn := include "sluice.builtInListeners" . | fromYaml -}}
{{- $all := deepCopy $builtIn -}}
{{- range $given := list $v.listeners (ternary $v.edge.listeners dict $edge) -}}
  {{- range $name, $attributes := $given -}}
    {{- if has $name (list "http" (include "sluice.port" $.root)) }}{{ fail (printf "listeners.%s: the chart has a port of this name; use another one" $name) }}{{ end -}}
    {{- $listener := get $all $name | default (dict "host" "") -}}
    {{- range $key, $value := $attributes -}}
      {{- $key = include "sluice.camelCase" $key -}}
      {{- if or (eq $key "name") (and (hasKey $builtIn $name) (has $key (list "port" "role"))) -}}
        {{- fail (printf "listeners.%s.%s is set by the chart: add another listener, or set service.port" $name $key) -}}
      {{- end -}}
      {{- $_ := set $listener $key $value -}}
    {{- end -}}
    {{- if and $attributes (not $listener.port) -}}
      {{- fail (printf "listeners.%s needs a port, unless you meant one of %s" $name (keys $builtIn | sortAlpha | join ", ")) -}}
    {{- end -}}
    {{- if $attributes }}{{ $_ := set $all $name $listener }}{{ end -}}
  {{- end -}}
{{- end -}}
{{- $ports := dict -}}
{{- range $name, $listener := $all -}}
  {{- with get $ports (toString $listener.port) }}{{ fail (printf "the listeners %s and %s have the same port" . $name) }}{{ end -}}
  {{- $_ := set $ports (toString $listener.port) $name -}}
  {{- if and $edge (has $listener.role (list "inter-router" "edge")) }}{{ $_ := unset $all $name }}{{ end -}}
{{- end -}}
{{- toJson $all -}}
{{- end }}

{{/* The ports of the user's own listeners that other pods can reach, by name, as YAML. It takes root and kind. */}}
{{- define "sluice.extraPorts" -}}
{{- $builtIn := include "sluice.builtInListeners" . | fromYaml -}}
{{- range $name, $listener := include "sluice.listeners" . | fromJson }}
{{- if not (or (hasKey $builtIn $name) (regexMatch `^(127\.|::1$|localhost$)` (toString $listener.host))) }}
{{ quote $name }}: {{ $listener.port }}
{{- end }}
{{- end }}
{{- end }}

{{/* An empty host stands for all IPv4 and IPv6 addresses. It takes root and kind. */}}
{{- define "sluice.builtInListeners" -}}
{{- $v := .root.Values -}}
{{- $rules := include "sluice.hasRules" . -}}
clients:
  host: ""
  port: {{ include "sluice.portNumber" .root }}
  {{- if include "sluice.tls" .root }}
  sslProfile: clients
  requireSsl: true
  {{- else if ($v.mesh.join).clients }}
  sslProfile: mesh
  requireSsl: true
  meshClients: true
  saslMechanisms: EXTERNAL SCRAM-SHA-512 SCRAM-SHA-256 PLAIN
  {{- end }}
  {{- if or $v.users.secretName $v.tls.clientCertificates ($v.mesh.join).clients }}
  authenticatePeer: true
  {{- end }}
  {{- if $v.users.secretName }}
  saslUsersFile: /etc/sluice/users/users
  {{- end }}
  {{- if $v.tls.clientCertificates }}
  saslMechanisms: EXTERNAL{{ if $v.users.secretName }} SCRAM-SHA-512 SCRAM-SHA-256 PLAIN{{ end }}
  {{- end }}
# For probes and Prometheus.
health: {host: "", port: 8672, http: true, websockets: false}
# For "kubectl exec" and "kubectl port-forward".
operators: {host: 127.0.0.1, port: 5670{{ if $rules }}, policyVhost: operators{{ end }}}
console: {host: 127.0.0.1, port: 8673, http: true{{ if $rules }}, policyVhost: operators{{ end }}}
{{- range $name, $port := dict "routers" 55672 "edge-routers" 45672 }}
{{ $name }}:
  host: ""
  port: {{ $port }}
  role: {{ ternary "inter-router" "edge" (eq $name "routers") }}
  {{- if include "sluice.meshTLS" $.root }}
  sslProfile: mesh
  saslMechanisms: EXTERNAL
  requireSsl: true
  authenticatePeer: true
  {{- if and $rules (eq $name "edge-routers") (include "sluice.meshSecret" $.root) }}
  policyVhost: edge-routers
  {{- end }}
  {{- else if $v.networkPolicy }}
  allowInsecure: true
  {{- end }}
{{- end }}
{{- end }}
