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
          # The Services must not select this pod.
          labels:
            app.kubernetes.io/name: trine-backup
            app.kubernetes.io/instance: {{ .Release.Name }}
        spec:
          {{- include "trine.pod" . | nindent 10 }}
          restartPolicy: Never
          containers:
            - name: backup
              args: [backup, create, /backups, --keep={{ .Values.backup.keep }}, --token-file=/run/secrets/backup/token]
              {{- include "trine.container" . | nindent 14 }}
              {{- include "trine.clientEnv" . | nindent 14 }}
              resources: {{- toYaml .Values.resources | nindent 16 }}
              volumeMounts:
                - { name: backups, mountPath: /backups }
                - { name: token, mountPath: /run/secrets/backup, readOnly: true }
                {{- if .Values.tls.secretName }}
                - { name: tls, mountPath: /run/secrets/tls, readOnly: true }
                {{- end }}
          # The pod must not get the cluster secret, which decrypts the token key in the backups.
          volumes:
            - name: backups
              persistentVolumeClaim:
                claimName: {{ .Values.backup.claimName | default $name | quote }}
            - name: token
              secret:
                secretName: {{ .Values.backup.secretName | default $name | quote }}
                defaultMode: 0440
                items:
                  - { key: token, path: token }
            {{- with .Values.tls.secretName }}
            - name: tls
              secret:
                secretName: {{ quote . }}
                items:
                  - { key: ca.crt, path: ca.crt }
            {{- end }}
{{- end }}
