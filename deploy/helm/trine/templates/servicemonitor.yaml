{{- define "trine.serviceMonitor" }}
{{- if and .Values.metrics.enabled .Values.metrics.serviceMonitor }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "trine.name" . }}
  labels: {{- include "trine.monitorLabels" . | nindent 4 }}
spec:
  selector:
    matchLabels: {{- include "trine.selector" . | nindent 6 }}
  endpoints:
    # Only the service of the nodes has this port.
    - port: metrics
      {{- with .Voters }}
      # The alerts and the dashboard expect all nodes of a cluster in one job.
      relabelings:
        - { action: replace, targetLabel: job, replacement: {{ include "trine.name" . }}-nodes }
      {{- end }}
{{- end }}
{{- end }}
{{- include "trine.eachSet" (dict "root" . "template" "trine.serviceMonitor") }}
