{{- $follow := .Values.backup.follow }}
{{- if $follow.enabled }}
{{- $name := print (include "trine.name" .) "-backup-follow" }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  labels: {{- include "trine.labels" . | nindent 4 }}
spec:
  replicas: 1
  # One writer for the directory.
  strategy: { type: Recreate }
  selector:
    matchLabels:
      app.kubernetes.io/name: trine-backup-follow
      app.kubernetes.io/instance: {{ .Release.Name }}
  template:
    metadata:
      labels: {{- include "trine.jobLabels" (dict "root" . "name" "trine-backup-follow") | nindent 8 }}
    spec:
      {{- include "trine.pod" . | nindent 6 }}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{- include "trine.selector" . | nindent 20 }}
      {{- $directory := print "/backups/" $follow.directory }}
      {{- $args := list $directory "--follow" (print "--interval=" $follow.interval) }}
      {{- include "trine.backupPod" (dict "root" . "args" $args "claim" ($follow.claimName | default $name)) | nindent 6 }}
{{- end }}
