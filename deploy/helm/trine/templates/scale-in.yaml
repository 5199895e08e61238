{{- define "trine.scaleIn" }}
{{- $name := include "trine.name" . }}
{{- $installed := (lookup "v1" "ConfigMap" .Release.Namespace (print $name "-nodes")).data | default dict }}
# Drains and removes the surplus nodes before their pods are deleted. If that fails, so does the upgrade.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-scale-in
  labels: {{- include "trine.labels" . | nindent 4 }}
  annotations:
    # Other upgrades must also work while the cluster is down. A rollback is not rendered again, so it always runs the hook.
    helm.sh/hook: pre-rollback{{ if gt (len $installed) (int .Values.replicas) }},pre-upgrade{{ end }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 0
  activeDeadlineSeconds: {{ .Values.scaleIn.timeoutSeconds }}
  template:
    metadata:
      labels: {{- include "trine.jobLabels" (dict "root" . "name" "trine-scale-in") | nindent 8 }}
    spec:
      {{- include "trine.pod" . | nindent 6 }}
      restartPolicy: Never
      initContainers:
        - name: login
          args: [login, --password-file=/run/secrets/trine/admin-password]
          {{- include "trine.client" . | nindent 10 }}
      containers:
        - name: scale-in
          args: [cluster, scale-in, {{ $name }}, --to={{ .Values.replicas }}]
          {{- include "trine.client" . | nindent 10 }}
      volumes: {{- include "trine.volumes" . | nindent 8 }}
        {{- include "trine.caVolume" . | nindent 8 }}
{{- end }}
{{- include "trine.eachSet" (dict "root" . "template" "trine.scaleIn") }}
