{{- if and .Values.metrics.enabled .Values.metrics.prometheusRule }}
{{- /* Each series is limited to this release, so that several clusters can share one Prometheus. */}}
{{- $job := printf "job=\"%s-nodes\", namespace=\"%s\"" (include "trine.name" .) .Release.Namespace }}
{{- $base := .Values.metrics.runbookBaseUrl | default "docs" | trimSuffix "/" }}
{{- $rules := .Files.Get "alerts.yaml" | replace "runbook_url: docs/" (printf "runbook_url: %s/" $base) }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "trine.name" . }}
  labels: {{- include "trine.monitorLabels" . | nindent 4 }}
spec: {{- $rules | replace "job=\"trine\"" $job | fromYaml | toYaml | nindent 2 }}
{{- end }}
