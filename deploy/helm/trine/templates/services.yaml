# For clients: any node that is ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "trine.name" . }}
  labels: {{- include "trine.labels" . | nindent 4 }}
  {{- with .Values.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector: {{- include "trine.selector" . | nindent 4 }}
  ports:
    - { name: api, port: 8848, targetPort: api }
    - { name: grpc, port: 9848, targetPort: grpc }
    {{- if include "trine.hasPrimaryEndpoint" . }}
    - { name: redis, port: 6379, targetPort: redis-primary }
    {{- else if .Values.cache.enabled }}
    # Clients learn the addresses of all stores here, and then connect to the pods.
    - { name: redis, port: 6379, targetPort: redis-1 }
    {{- end }}
---
# Host names of the nodes. They must resolve before a node is ready, because the nodes form the cluster first.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "trine.name" . }}-nodes
  labels: {{- include "trine.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "trine.selector" . | nindent 4 }}
  ports:
    - { name: api, port: 8848, targetPort: api }
    - { name: grpc, port: 9848, targetPort: grpc }
    - { name: peer, port: 7848, targetPort: peer }
    {{- if .Values.metrics.enabled }}
    - { name: metrics, port: 9090, targetPort: metrics }
    {{- end }}
