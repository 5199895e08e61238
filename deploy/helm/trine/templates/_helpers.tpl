{{- define "trine.releaseName" -}}
{{- if contains "trine" .Release.Name }}{{ .Release.Name }}{{ else }}{{ .Release.Name }}-trine{{ end }}
{{- end }}

{{/* Name of a set: see _sets.tpl. */}}
{{- define "trine.name" -}}
{{ include "trine.releaseName" . }}{{ with .Cache }}-{{ . }}{{ end }}
{{- end }}

{{/* The voters' selector cannot change, so the pods of further caches need another name to stay out of it. */}}
{{- define "trine.selector" -}}
app.kubernetes.io/name: trine{{ if .Cache }}-cache{{ end }}
app.kubernetes.io/instance: {{ .Release.Name }}
{{- with .Cache }}
app.kubernetes.io/component: {{ quote . }}
{{- end }}
{{- end }}

{{/* Selects the nodes of all sets. */}}
{{- define "trine.clusterSelector" -}}
matchLabels:
  app.kubernetes.io/instance: {{ .Release.Name }}
matchExpressions:
  - { key: app.kubernetes.io/name, operator: In, values: [trine, trine-cache] }
{{- end }}

{{- define "trine.labels" -}}
{{ include "trine.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ .Chart.Name }}-{{ .Chart.Version }}
{{- end }}

{{/* Labels of a pod that the Services must not select. Arguments: `root` and `name`. */}}
{{- define "trine.jobLabels" -}}
{{- $own := dict "app.kubernetes.io/name" .name "app.kubernetes.io/instance" .root.Release.Name }}
{{- merge $own (.root.Values.podLabels | default dict) | toYaml }}
{{- end }}

{{- define "trine.monitorLabels" -}}
{{ merge (include "trine.labels" . | fromYaml) (.Values.metrics.labels | default dict) | toYaml }}
{{- end }}

{{/* Suffix of the host names of the nodes. Clients in other namespaces can resolve them, too. The namespace is that
of the running pod, so a copy of the manifests neither advertises nor calls the original. */}}
{{- define "trine.domain" -}}
{{ include "trine.name" . }}-nodes.$(POD_NAMESPACE).svc
{{- end }}

{{/* Not empty in `single` mode. */}}
{{- define "trine.hasPrimaryEndpoint" -}}
{{- if and .Values.cache.enabled (eq .Values.cache.mode "single") }}true{{ end }}
{{- end }}

{{- define "trine.container" -}}
image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext: {{- toYaml .Values.securityContext | nindent 2 }}
{{- end }}

{{/* Settings that the pods of the nodes share with those of the jobs. */}}
{{- define "trine.pod" -}}
automountServiceAccountToken: false
# Kubernetes would add variables such as TRINE_PORT, which look like settings.
enableServiceLinks: false
securityContext: {{- required "podSecurityContext is missing: upgrade with --reset-then-reuse-values" .Values.podSecurityContext | toYaml | nindent 2 }}
{{- with .Values.imagePullSecrets }}
imagePullSecrets: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.priorityClassName }}
priorityClassName: {{ quote . }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{- define "trine.jobResources" -}}
resources: {{- toYaml .Values.jobResources | nindent 2 }}
{{- end }}

{{- define "trine.dataClaim" -}}
accessModes: [ReadWriteOnce]
{{- with .Values.storage.className }}
storageClassName: {{ . }}
{{- end }}
resources:
  requests:
    storage: {{ .Values.storage.size }}
{{- end }}

{{- define "trine.caVolume" -}}
{{- with .Values.tls.secretName -}}
- name: tls
  secret:
    secretName: {{ quote . }}
    items:
      - { key: ca.crt, path: ca.crt }
{{- end }}
{{- end }}

{{- define "trine.volumes" -}}
- name: secrets
  secret:
    secretName: {{ .Values.secretName | default (include "trine.releaseName" .) }}
    defaultMode: 0440
# `trine login` stores its token here.
- name: login
  emptyDir: { medium: Memory, sizeLimit: 1Mi }
{{- end }}

{{- define "trine.mounts" -}}
- { name: secrets, mountPath: /run/secrets/trine, readOnly: true }
- { name: login, mountPath: /run/login }
{{- if .Values.tls.secretName }}
- { name: tls, mountPath: /run/secrets/tls, readOnly: true }
{{- end }}
{{- end }}

{{/* Host names of the voters, separated by commas. */}}
{{- define "trine.hosts" -}}
{{- $voters := .Voters | default . }}
{{- range $index := until (int $voters.Values.replicas) -}}
{{ if $index }},{{ end }}{{ include "trine.name" $voters }}-{{ $index }}.{{ include "trine.domain" $voters }}
{{- end }}
{{- end }}

{{/* Environment of a job that runs client commands. */}}
{{- define "trine.clientEnv" -}}
env:
  - name: POD_NAMESPACE
    valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
  - { name: XDG_CONFIG_HOME, value: /run/login }
  {{- if .Values.tls.secretName }}
  - { name: TRINE_SERVER, value: "https://{{ include "trine.hosts" . | replace "," ",https://" }}" }
  - { name: TRINE_CA_FILE, value: /run/secrets/tls/ca.crt }
  {{- else }}
  - { name: TRINE_SERVER, value: {{ include "trine.hosts" . | quote }} }
  {{- end }}
{{- end }}

{{/* A container that logs in, or uses that login. */}}
{{- define "trine.client" -}}
{{ include "trine.container" . }}
{{ include "trine.clientEnv" . }}
{{ include "trine.jobResources" . }}
volumeMounts: {{- include "trine.mounts" . | nindent 2 }}
{{- end }}
