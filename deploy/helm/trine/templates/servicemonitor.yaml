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
{{- end }}
