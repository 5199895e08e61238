{{- if (.Values.repair).command }}
{{- /* As part of a release, the command could run again, and Helm would later delete the claim. Only `helm template` looks nothing up. */}}
{{- if or .Release.IsUpgrade (lookup "v1" "ServiceAccount" .Release.Namespace "default") }}
{{- fail "repair.command is only for `helm template --show-only templates/repair.yaml`: remove it from the release's values" }}
{{- end }}
{{- $name := include "trine.name" . }}
{{- $args := .Values.repair.command | splitList " " | compact }}
{{- $isClient := has "restore-keys" $args }}
{{- $dataClaim := printf "data-%s-%d" $name (int .Values.repair.node) }}
{{- if has "restore" $args }}
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ $dataClaim }}
  labels: {{- include "trine.selector" . | nindent 4 }}
spec: {{- include "trine.dataClaim" . | nindent 2 }}
---
{{- end }}
apiVersion: v1
kind: Pod
metadata:
  name: {{ $name }}-repair
  labels: {{- include "trine.jobLabels" (dict "root" . "name" "trine-repair") | nindent 4 }}
spec:
  {{- include "trine.pod" . | nindent 2 }}
  restartPolicy: Never
  {{- with (.Values.affinity).nodeAffinity }}
  # A new volume must lie where its node may run.
  affinity:
    nodeAffinity: {{- toYaml . | nindent 6 }}
  {{- end }}
  {{- if $isClient }}
  initContainers:
    - name: login
      args: [login, --password-file=/run/secrets/trine/admin-password]
      {{- include "trine.client" . | nindent 6 }}
  {{- end }}
  containers:
    - name: repair
      args: {{ toJson $args }}
      {{- include "trine.container" . | nindent 6 }}
      {{- include "trine.clientEnv" . | nindent 6 }}
        {{- with (.Values.env).TRINE_CONSENSUS }}
        - { name: TRINE_CONSENSUS, value: {{ quote . }} }
        {{- end }}
      # `kubectl attach` can supply the file `-`.
      stdin: true
      stdinOnce: true
      resources: {{- toYaml .Values.resources | nindent 8 }}
      volumeMounts: {{- include "trine.mounts" . | nindent 8 }}
        - { name: data, mountPath: {{ ternary "/tmp" "/var/lib/trine" $isClient }} }
        {{- if .Values.repair.claimName }}
        - { name: backups, mountPath: /backups, readOnly: true }
        {{- end }}
        {{- with .Values.extraVolumeMounts }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumes: {{- include "trine.volumes" . | nindent 4 }}
    {{- include "trine.caVolume" . | nindent 4 }}
    - name: data
      {{- if $isClient }}
      emptyDir: {}
      {{- else }}
      persistentVolumeClaim: { claimName: {{ $dataClaim }} }
      {{- end }}
    {{- with .Values.repair.claimName }}
    - name: backups
      persistentVolumeClaim: { claimName: {{ quote . }} }
    {{- end }}
    {{- with .Values.extraVolumes }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
{{- end }}
