{{- $name := include "sluice.name" . -}}
{{- if and .Values.tls.issuer.name (not .Values.tls.secretName) }}
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}-tls
  labels:
    {{- include "sluice.labels" . | nindent 4 }}
spec:
  secretName: {{ $name }}-tls
  issuerRef:
    name: {{ .Values.tls.issuer.name }}
    kind: {{ .Values.tls.issuer.kind }}
  privateKey:
    algorithm: ECDSA
    rotationPolicy: Always
  usages: [digital signature, server auth]
  dnsNames:
    {{- range $service := list $name (print $name "-edge") }}
    - {{ $service }}
    - {{ $service }}.{{ $.Release.Namespace }}
    - {{ $service }}.{{ $.Release.Namespace }}.svc
    - {{ $service }}.{{ $.Release.Namespace }}.svc.{{ $.Values.clusterDomain | default "cluster.local" }}
    {{- end }}
    {{- include "sluice.hosts" .Values.tls.hosts }}
{{- end }}
{{- if and (include "sluice.meshSecret" .) (not .Values.mesh.secretName) }}
{{- $issuer := (.Values.mesh.issuer).name }}
{{- if not $issuer }}
---
# An authority for the routers of this release alone: whoever has a certificate of it is believed as a router.
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: {{ $name }}-mesh-root
  labels:
    {{- include "sluice.labels" . | nindent 4 }}
spec:
  selfSigned: {}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}-mesh-authority
  labels:
    {{- include "sluice.labels" . | nindent 4 }}
spec:
  secretName: {{ $name }}-mesh-authority
  commonName: {{ $name }}-mesh-authority
  isCA: true
  duration: 87600h
  # With its old key, a renewed authority still vouches for the certificates that it has signed.
  privateKey:
    algorithm: ECDSA
    rotationPolicy: Never
  issuerRef:
    name: {{ $name }}-mesh-root
    kind: Issuer
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: {{ $name }}-mesh
  labels:
    {{- include "sluice.labels" . | nindent 4 }}
spec:
  ca:
    secretName: {{ $name }}-mesh-authority
{{- end }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}-mesh
  labels:
    {{- include "sluice.labels" . | nindent 4 }}
spec:
  secretName: {{ $name }}-mesh
  commonName: {{ $name }}-mesh
  issuerRef:
    name: {{ $issuer | default (print $name "-mesh") }}
    kind: {{ and $issuer .Values.mesh.issuer.kind | default "Issuer" }}
  privateKey:
    algorithm: ECDSA
    rotationPolicy: Always
  usages: [digital signature, server auth, client auth]
  dnsNames:
    - "*.{{ $name }}-routers"
    - {{ $name }}-uplink
    {{- include "sluice.hosts" .Values.mesh.hosts }}
{{- end }}
