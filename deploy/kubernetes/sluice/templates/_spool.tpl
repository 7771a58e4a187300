{{/* The size of the volume for stored jobs; empty if the routers have none. "helm upgrade --reuse-values" omits the defaults. */}}
{{- define "sluice.spoolSize" -}}
{{ if (.Values.spool).enabled }}{{ .Values.spool.size | default "10Gi" }}{{ end }}
{{- end }}

{{/* A claim template. It takes name, size and className. It has no labels, since they change with the chart's version and the claim must not. */}}
{{- define "sluice.claim" -}}
metadata:
  name: {{ .name }}
spec:
  accessModes: [ReadWriteOnce]
  {{- with .className }}
  storageClassName: {{ quote . }}
  {{- end }}
  resources:
    requests:
      storage: {{ quote .size }}
{{- end }}

{{/* Not empty if a .conf text has acceptWhen: stored. A value from a variable is left to the router, which does not start without a volume. */}}
{{- define "sluice.storesJobs" -}}
{{- $text := regexReplaceAll `#[^\r\n]*|[\t\p{Z}\p{Cf}"]` . "" -}}
{{- if regexMatch `(?i)\baccept[-_]*when:stored\b` $text }}yes{{ end -}}
{{- end }}

{{/* Fails unless stored jobs would be on a persistent volume. */}}
{{- define "sluice.validateSpool" -}}
{{- $v := .Values -}}
{{- $enabled := not (empty (include "sluice.spoolSize" .)) -}}
{{- $sites := include "sluice.tokens" . -}}
{{- if hasKey (list $v.router $v.edge.router | include "sluice.attributes" | fromYaml) "spoolDirectory" -}}
  {{- fail "the chart keeps stored jobs on a persistent volume of its own: remove spoolDirectory, and set spool.enabled=true" -}}
{{- else if and $v.edge.replicas (include "sluice.storesJobs" (include "sluice.edgeConfig" .)) -}}
  {{- fail (print "edge pods have no stable name or volume, so they would lose the jobs of acceptWhen: stored: set edge.replicas=0, "
    "or give edge.config its own address sections without that setting, and connect the senders of stored jobs to the Service " (include "sluice.name" .)) -}}
{{- else if and $enabled $sites -}}
  {{- fail "with mesh.join, stored jobs are on the site's volume: remove spool.enabled, and choose the size with mesh.join.storage" -}}
{{- else if and (include "sluice.storesJobs" $v.config) (not $enabled) (not $sites) -}}
  {{- fail `acceptWhen: stored needs a persistent volume for each router: set spool.enabled=true (see "Stored jobs" in "sluice guide kubernetes")` -}}
{{- end -}}
{{- /* Kubernetes would refuse the StatefulSet only after Helm has changed the ConfigMap of the running pods. */ -}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace (include "sluice.name" .) -}}
  {{- $exists := false -}}
  {{- range .spec.volumeClaimTemplates }}{{ $exists = or $exists (eq .metadata.name "spool") }}{{ end -}}
  {{- $steps := printf `run "kubectl -n %s delete statefulset %s --cascade=orphan", repeat this upgrade, and then delete the pods one at a time, from %[2]s-0 upwards` .metadata.namespace .metadata.name -}}
  {{- if and $enabled (not $exists) -}}
    {{- fail (print "Kubernetes cannot add the spool's volume to an existing StatefulSet: " $steps) -}}
  {{- else if and $exists (not $enabled) -}}
    {{- fail (print "the routers have volumes that may hold jobs: set spool.enabled=true. To remove the volumes, let the jobs drain, " $steps) -}}
  {{- end -}}
{{- end -}}
{{- end }}
