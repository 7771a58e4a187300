{{- if or .Values.test.secretName (not (include "sluice.login" .)) }}
{{- $name := include "sluice.name" . -}}
{{- $url := printf "%s://%s" (include "sluice.port" .) $name -}}
# "helm test" sends messages through the mesh: sender and receiver may be at different routers.
apiVersion: v1
kind: Pod
metadata:
  name: {{ $name }}-test
  labels:
    {{- include "sluice.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: test
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  restartPolicy: Never
  {{- include "sluice.podSettings" . | nindent 2 }}
  containers:
    - name: bench
      image: {{ include "sluice.image" . | quote }}
      imagePullPolicy: {{ .Values.image.pullPolicy }}
      args:
        - bench
        - --pairs=10
        - --count=100
        - --address={{ $name }}-test
        - --url={{ $url }}{{ with .Values.service.port }}:{{ . }}{{ end }}
        {{- if include "sluice.clientTLS" . }}
        # This is a test of messages, not of who has signed the certificate.
        - --insecure
        {{- end }}
        {{- if .Values.test.secretName }}
        - --user=$(USERNAME)
        - --password=env:PASSWORD
        {{- end }}
      {{- if .Values.test.secretName }}
      env:
        {{- range list "username" "password" }}
        - name: {{ upper . }}
          valueFrom:
            secretKeyRef:
              name: {{ $.Values.test.secretName }}
              key: {{ . }}
        {{- end }}
      {{- end }}
      resources:
        requests:
          cpu: 50m
          memory: 32Mi
        limits:
          memory: 128Mi
      securityContext:
        {{- include "sluice.securityContext" . | nindent 8 }}
{{- end }}
