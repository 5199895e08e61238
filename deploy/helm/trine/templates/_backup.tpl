{{/* The container and volumes of a pod that takes backups. Arguments: `root`, `args` and `claim`. */}}
{{- define "trine.backupPod" -}}
{{- with .root -}}
containers:
  - name: backup
    args:
      {{- concat (list "backup" "create") $.args | toYaml | nindent 6 }}
      - --token-file=/run/secrets/backup/token
      {{- range .Values.backup.encryptTo }}
      - {{ print "--encrypt-to=" . | quote }}
      {{- end }}
    {{- include "trine.container" . | nindent 4 }}
    {{- include "trine.clientEnv" . | nindent 4 }}
    {{- include "trine.jobResources" . | nindent 4 }}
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
      claimName: {{ quote $.claim }}
  - name: token
    secret:
      secretName: {{ .Values.backup.secretName | default (print (include "trine.name" .) "-backup") | quote }}
      defaultMode: 0440
      items:
        - { key: token, path: token }
  {{- include "trine.caVolume" . | nindent 2 }}
{{- end }}
{{- end }}
