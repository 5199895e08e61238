{{- if (.Values.networkPolicy).enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "trine.name" . }}
  labels: {{- include "trine.labels" . | nindent 4 }}
spec:
  podSelector: {{- include "trine.clusterSelector" . | nindent 4 }}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector: {{- include "trine.clusterSelector" . | nindent 12 }}
      ports:
        - { protocol: TCP, port: 7848 }
    # Ranges, because `env` can open further ports.
    - ports:
        - { protocol: TCP, port: 1, endPort: 7847 }
        - { protocol: TCP, port: 7849, endPort: 65535 }
        - { protocol: UDP }
{{- end }}
