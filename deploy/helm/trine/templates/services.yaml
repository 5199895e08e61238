{{- define "trine.services" }}
{{- $nodePort := int .Values.service.nodePort }}
{{- if and (eq .Values.service.type "NodePort") (not $nodePort) (not .Cache) }}
{{- fail "service.type=NodePort needs service.nodePort, such as 30848, because Nacos SDKs also connect to that port plus 1000" }}
{{- end }}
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
    {{- if not .Cache }}
    {{- /* Keep the names: an upgrade that renames a port refuses connections until its endpoints have followed. */}}
    - { name: api, port: 8848, targetPort: api{{ with $nodePort }}, nodePort: {{ . }}{{ end }} }
    # An SDK's session is its connection, so a service mesh must not balance single gRPC calls.
    - { name: grpc, appProtocol: tcp, port: 9848, targetPort: grpc{{ with $nodePort }}, nodePort: {{ add . 1000 }}{{ end }} }
    {{- end }}
    {{- if include "trine.hasPrimaryEndpoint" . }}
    - { name: redis, appProtocol: tcp, port: 6379, targetPort: redis-primary }
    {{- else if .Values.cache.enabled }}
    # Clients learn the addresses of all stores here, and then connect to the pods.
    - { name: redis, appProtocol: tcp, port: 6379, targetPort: redis-1 }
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
    - { name: grpc, appProtocol: tcp, port: 9848, targetPort: grpc }
    - { name: peer, appProtocol: tcp, port: 7848, targetPort: peer }
    {{- if .Values.metrics.enabled }}
    - { name: metrics, port: 9090, targetPort: metrics }
    {{- end }}
{{- end }}
{{- include "trine.eachSet" (dict "root" . "template" "trine.services") }}
