{{- define "trine.name" -}}
{{- if contains "trine" .Release.Name }}{{ .Release.Name }}{{ else }}{{ .Release.Name }}-trine{{ end }}
{{- end }}

{{- define "trine.selector" -}}
app.kubernetes.io/name: trine
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- define "trine.labels" -}}
{{ include "trine.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ .Chart.Name }}-{{ .Chart.Version }}
{{- end }}

{{/* Suffix of the host names of the nodes. Clients in other namespaces can resolve them, too. */}}
{{- define "trine.domain" -}}
{{ include "trine.name" . }}-nodes.{{ .Release.Namespace }}.svc
{{- end }}

{{/* Not empty in `single` mode. After `--reuse-values` from a chart without `cache.mode`, that value is missing. */}}
{{- define "trine.hasPrimaryEndpoint" -}}
{{- if and .Values.cache.enabled (eq (.Values.cache.mode | default "auto") "single") }}true{{ end }}
{{- end }}

{{- define "trine.container" -}}
image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
{{- end }}

{{/* Settings that the pods of the nodes share with those of the jobs. */}}
{{- define "trine.pod" -}}
automountServiceAccountToken: false
# Kubernetes would add variables such as TRINE_PORT, which look like settings.
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
{{- with .Values.imagePullSecrets }}
imagePullSecrets: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{- define "trine.volumes" -}}
- name: secrets
  secret:
    secretName: {{ .Values.secretName | default (include "trine.name" .) }}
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

{{/* Host names of all nodes, separated by commas. */}}
{{- define "trine.hosts" -}}
{{- range $index := until (int .Values.replicas) -}}
{{ if $index }},{{ end }}{{ include "trine.name" $ }}-{{ $index }}.{{ include "trine.domain" $ }}
{{- end }}
{{- end }}

{{/* Environment of a job that runs client commands. */}}
{{- define "trine.clientEnv" -}}
env:
  - { name: XDG_CONFIG_HOME, value: /run/login }
  {{- if .Values.tls.secretName }}
  - { name: TRINE_SERVER, value: "https://{{ include "trine.hosts" . | replace "," ",https://" }}" }
  - { name: TRINE_CA_FILE, value: /run/secrets/tls/ca.crt }
  {{- else }}
  - { name: TRINE_SERVER, value: {{ include "trine.hosts" . | quote }} }
  {{- end }}
{{- end }}
