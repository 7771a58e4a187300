{{/* sluice.override for maps of attributes, whose names may be spelt differently. */}}
{{- define "sluice.attributes" -}}
{{- $layers := list -}}
{{- range compact . }}{{ range $key, $value := . }}{{ $layers = append $layers (dict (include "sluice.camelCase" $key) $value) }}{{ end }}{{ end -}}
{{- include "sluice.override" $layers -}}
{{- end }}

{{/* A section. It takes root; type; layers, maps of attributes of which later ones override; and where, for errors. */}}
{{- define "sluice.section" -}}
{{- $attributes := include "sluice.attributes" .layers | fromYaml -}}
{{- $text := print .type " {" -}}
{{- range $key := concat (list "name" "role" "host" "port") (keys $attributes | sortAlpha) | uniq -}}
  {{- if hasKey $attributes $key -}}
    {{- $value := get $attributes $key -}}
    {{- if kindIs "slice" $value }}{{ $value = join ", " $value }}{{ end -}}
    {{- if kindIs "bool" $value }}{{ $value = ternary "yes" "no" $value }}{{ end -}}
    {{- if not (and (kindIs "string" $value) (regexMatch `^[\w./-]+$` $value)) }}{{ $value = toRawJson $value }}{{ end -}}
    {{- $text = printf "%s\n    %s: %s" $text $key $value -}}
  {{- end -}}
{{- end -}}
{{- include "sluice.check" (dict "root" .root "text" $text "where" .where) -}}
{{ $text }}
}
{{- end }}

{{/* Not empty if a router may have access rules. It takes root and kind. */}}
{{- define "sluice.hasRules" -}}
{{- $text := .root.Values.config -}}
{{- if eq .kind "edge" }}{{ $text = include "sluice.edgeConfig" .root }}{{ end -}}
{{- if include "sluice.vhostPolicy" $text }}yes{{ end -}}
{{- end }}

{{/* The chart's part of a configuration. It takes root and kind, which is router or edge. */}}
{{- define "sluice.config" -}}
{{- $v := .root.Values -}}
{{- $edge := eq .kind "edge" -}}
{{- $fixed := dict "mode" (ternary "edge" "interior" $edge) "id" (print (include "sluice.idPrefix" .root) "${POD_NAME}")
    "shutdownDelaySeconds" $v.shutdown.delaySeconds "shutdownTimeoutSeconds" $v.shutdown.timeoutSeconds -}}
{{- $given := ternary (list (dict "transient" true) $v.router $v.edge.router) (list $v.router) $edge | include "sluice.attributes" | fromYaml -}}
{{- range $key, $_ := $fixed -}}
{{- if hasKey $given $key }}{{ fail (printf "router.%s is set by the chart: see the values mesh.site, edge and shutdown" $key) }}{{ end -}}
{{- end -}}
{{- $site := and (include "sluice.tokens" .root) (dict "managementFileAccess" "none") -}}
{{- $spool := and (not $edge) (include "sluice.spoolSize" .root) (dict "spoolLimit" (include "sluice.spoolSize" .root)) -}}
{{ include "sluice.section" (dict "root" .root "type" "router" "layers" (list $site $spool $given $fixed) "where" "router") }}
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
{{- if include "sluice.meshSecret" .root }}

sslProfile {
    name: mesh
    certFile: /etc/sluice/mesh/tls.crt
    privateKeyFile: /etc/sluice/mesh/tls.key
    caCertFile: /etc/sluice/mesh/ca.crt
    uidFormat: n
}
{{- else if $site }}

sslProfile {
    name: mesh
    meshDir: {{ include "sluice.siteDir" .root }}
    uidFormat: n
}
{{- if not (regexMatch `name"?\s*:\s*"?mesh-https` (include "sluice.sections" (dict "text" $v.config "types" (list "sslProfile")))) }}

# Verifies the HTTPS servers in front of sites with a wss:// address.
sslProfile {
    name: mesh-https
}
{{- end }}
{{- end }}
{{- $listeners := include "sluice.listeners" . | fromJson }}
{{- range $name := concat (list "clients" "health" "operators" "console") (keys $listeners | sortAlpha) | uniq }}

{{ include "sluice.section" (dict "root" $.root "type" "listener" "layers" (list (get $listeners $name) (dict "name" $name)) "where" (print "listeners." $name)) }}
{{- end }}
{{- if not $edge }}
{{- range $name, $peer := $v.mesh.peers }}
{{- if $site }}
{{- $peer = include "sluice.attributes" (list (dict "port" 55671 "peerIds" $name "discoverSites" true) $peer) | fromYaml }}
{{- end }}

{{ include "sluice.connector" (dict "root" $.root "name" $name "role" "inter-router" "port" 55672 "peer" $peer) }}
{{- end }}
{{- end }}
{{- if include "sluice.hasRules" . }}

# The rules are for clients. These let operators do everything from inside of the pod.
{{- include "sluice.vhost" (dict "name" "operators" "user" "anonymous" "hosts" "127.0.0.1") }}
{{- if and (not $edge) (include "sluice.meshSecret" .root) }}

# Edge routers have rules for their own clients.
{{- $users := append ($v.mesh.edgeUsers | default list) (print (include "sluice.name" .root) "-mesh") }}
{{- include "sluice.vhost" (dict "name" "edge-routers" "user" (join ", " $users) "hosts" "*") }}
{{- end }}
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

{{/* A connector. It takes root, name, role, port, and either host or peer, an entry of mesh.peers. */}}
{{- define "sluice.connector" -}}
{{- $tls := and (include "sluice.meshTLS" .root) (dict "sslProfile" "mesh" "saslMechanisms" "EXTERNAL") -}}
{{- $layers := list $tls .root.Values.mesh.connector (pick . "name" "role" "host" "port") .peer -}}
{{- include "sluice.section" (dict "root" .root "type" "connector" "layers" $layers "where" "mesh.connector or mesh.peers") -}}
{{- end }}

{{/*
The sections of a .conf text that have one of some types, without comment lines. It takes text and types, a list.
Only a section's first line has a word and a brace with no colon between them.
*/}}
{{- define "sluice.sections" -}}
{{- $keep := false -}}
{{- range regexSplit `\r\n?|\n` .text -1 -}}
{{- $line := regexReplaceAll `[\s\p{Z}\p{Cf}]` . "" -}}
{{- with regexFind `^[\w-]+\{` $line }}{{ $keep = has (include "sluice.camelCase" (trimSuffix "{" .)) $.types }}{{ end -}}
{{- if and $keep $line (not (hasPrefix "#" $line)) }}{{ println . }}{{ end -}}
{{- end -}}
{{- end }}

{{/* The last value of enableVhostPolicy in a .conf text: yes, no, or in quotes one that only the router can evaluate. Empty if there is none. */}}
{{- define "sluice.vhostPolicy" -}}
{{- $booleans := dict "yes" "yes" "true" "yes" "on" "yes" "no" "no" "false" "no" "off" "no" -}}
{{- $found := "" -}}
{{- range include "sluice.sections" (dict "text" . "types" (list "policy")) | splitList "\n" -}}
  {{- $pair := regexReplaceAll `[\s\p{Z}\p{Cf}"]|#.*` . "" | splitn ":" 2 -}}
  {{- if eq (include "sluice.camelCase" $pair._0) "enableVhostPolicy" -}}
    {{- $value := toString $pair._1 -}}
    {{- $found = get $booleans (lower $value) | default (quote $value) -}}
  {{- end -}}
{{- end -}}
{{- $found -}}
{{- end }}

{{/* edge.config, after the sections of config that must agree on all routers, unless it has its own. */}}
{{- define "sluice.edgeConfig" -}}
{{- $v := .Values -}}
{{- $interior := include "sluice.vhostPolicy" $v.config -}}
{{- if not (include "sluice.sections" (dict "text" $v.edge.config "types" (list "policy"))) -}}
{{- include "sluice.sections" (dict "text" $v.config "types" (list "policy" "vhost")) -}}
{{- /* All routers have the same environment, so the same variable has the same value. */ -}}
{{- else if not (or (has $interior (list "" "no")) (has (include "sluice.vhostPolicy" $v.edge.config) (list "yes" $interior))) -}}
{{- fail "clients of edge routers would bypass the access rules in config: remove the policy section from edge.config to share those rules, or give it a literal enableVhostPolicy: yes and vhosts of its own" -}}
{{- end -}}
{{- $shared := list "address" -}}
{{- if $v.listeners }}{{ $shared = concat $shared (list "sslProfile" "oauthProvider" "authServicePlugin") }}{{ end -}}
{{- range $shared -}}
{{- if not (include "sluice.sections" (dict "text" $v.edge.config "types" (list .))) -}}
{{- include "sluice.sections" (dict "text" $v.config "types" (list .)) -}}
{{- end -}}
{{- end -}}
{{- $v.edge.config -}}
{{- end }}
