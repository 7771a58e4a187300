{{/* The name of a section or attribute as the router reads it: ssl-profile and ssl_profile are sslProfile. */}}
{{- define "sluice.camelCase" -}}
{{- range $i, $word := regexFindAll `[^-_]+` . -1 -}}
{{- if $i }}{{ ternary (lower $word) $word (eq $word (upper $word)) | title }}{{ else }}{{ $word }}{{ end -}}
{{- end -}}
{{- end }}

{{/*
Fails on a misspelt section, attribute or enumeration value in a .conf text. It takes root, text and where, the name of the
value. Whatever follows a nested map in its section is left to the router.
*/}}
{{- define "sluice.check" -}}
{{- if ne (toString .root.Values.checkConfig) "false" -}}
{{- $schema := .root.Files.Get "files/attributes.yaml" | fromYaml -}}
{{- $hint := "see the configuration reference, or set checkConfig=false if the image is newer than the chart" -}}
{{- $section := "" -}}
{{- range $i, $raw := regexSplit `\r\n?|\n` .text -1 -}}
  {{- $line := regexReplaceAll `[\s\p{Z}\p{Cf}"]|#.*` $raw "" -}}
  {{- $word := regexFind `^[\w.-]+` $line -}}
  {{- $name := include "sluice.camelCase" $word -}}
  {{- $rest := trimPrefix $word $line -}}
  {{- $at := ternary (printf "%s, line %d" $.where (add1 $i)) $.where (hasSuffix "config" $.where) -}}
  {{- if and $word (hasPrefix "{" $rest) -}}
    {{- $section = $name -}}
    {{- if not (hasKey $schema $name) }}{{ fail (printf "%s: there is no section %q; %s" $at $word $hint) }}{{ end -}}
    {{- if and (eq $name "router") (hasSuffix "config" $.where) -}}
      {{- fail (printf "%s: the chart writes the router section; put its attributes in the value router or edge.router" $at) -}}
    {{- end -}}
  {{- else if and $section $word (hasPrefix ":" $rest) -}}
    {{- $attributes := get $schema $section -}}
    {{- $value := trimPrefix ":" $rest -}}
    {{- if not (hasKey $attributes $name) }}{{ fail (printf "%s: %s has no attribute %q; %s" $at $section $word $hint) }}{{ end -}}
    {{- $choices := get $attributes $name -}}
    {{- if and $choices (regexMatch `^[A-Za-z-]+$` $value) (not (regexMatch (printf `(?i)^(%s)$` (join "|" $choices)) $value)) -}}
      {{- fail (printf "%s: %s must be one of %s, but is %q" $at $word (join ", " $choices) $value) -}}
    {{- end -}}
    {{- if regexMatch `^[{\[]` $value }}{{ $section = "" }}{{ end -}}
  {{- end -}}
{{- end -}}
{{- end -}}
{{- end }}

{{/* Fails on values that do not fit together. */}}
{{- define "sluice.validate" -}}
{{- $v := .Values -}}
{{- include "sluice.check" (dict "root" . "text" $v.config "where" "config") -}}
{{- include "sluice.check" (dict "root" . "text" $v.edge.config "where" "edge.config") -}}
{{- include "sluice.validateJoin" . -}}
{{- include "sluice.validateSpool" . -}}
{{- if and ($v.mesh.service).enabled (not (include "sluice.meshSecret" .)) -}}
{{- fail "mesh.service would let anyone join the mesh: set mesh.secretName, mesh.issuer.name or mesh.tls" -}}
{{- end -}}
{{- if and $v.mesh.peers (not $v.mesh.site) (not (include "sluice.tokens" .)) -}}
{{- fail "mesh.peers needs router IDs that differ between clusters: set mesh.site to a name for this one" -}}
{{- end -}}
{{- if and $v.mesh.secretName $v.edge.replicas (not $v.mesh.edgeUsers) (not (has (include "sluice.vhostPolicy" $v.config) (list "" "no"))) -}}
{{- fail "the access rules in config would lock out the edge routers: add the common name of the certificate in mesh.secretName to mesh.edgeUsers" -}}
{{- end -}}
{{- if and $v.mesh.secretName ($v.mesh.issuer).name -}}
{{- fail "both mesh.secretName and mesh.issuer.name are set: use one of them" -}}
{{- end -}}
{{- end }}
