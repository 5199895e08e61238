{{- define "trine.disruptionBudget" }}
{{- if gt (int .Values.replicas) 1 }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "trine.name" . }}
  labels: {{- include "trine.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "trine.selector" . | nindent 6 }}
{{- end }}
{{- end }}
{{- include "trine.eachSet" (dict "root" . "template" "trine.disruptionBudget") }}
