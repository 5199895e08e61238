{{- if .Values.backup.enabled }}
{{- $name := print (include "trine.name" .) "-backup" }}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ $name }}
  labels: {{- include "trine.labels" . | nindent 4 }}
spec:
  schedule: {{ quote .Values.backup.schedule }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 2
      activeDeadlineSeconds: {{ .Values.backup.timeoutSeconds }}
      template:
        metadata:
          labels: {{- include "trine.jobLabels" (dict "root" . "name" "trine-backup") | nindent 12 }}
        spec:
          {{- include "trine.pod" . | nindent 10 }}
          restartPolicy: Never
          {{- $args := list "/backups" (print "--keep=" .Values.backup.keep) }}
          {{- include "trine.backupPod" (dict "root" . "args" $args "claim" (.Values.backup.claimName | default $name)) | nindent 10 }}
{{- end }}
