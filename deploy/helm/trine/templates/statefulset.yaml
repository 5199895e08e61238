{{- define "trine.statefulSet" }}
{{- $import := .Values.import }}
{{- $where := empty .Cache | ternary "" (printf "extraCaches, %s: " .Cache) }}
{{- if ne (empty $import.file) (empty $import.volume) }}
{{- fail "set both import.file and import.volume, or neither" }}
{{- end }}
{{- if and .Values.zones (or .Values.zoneLabel (lt (len .Values.zones) (int .Values.replicas))) }}
{{- fail (print $where "zones needs an entry for each pod, and excludes zoneLabel") }}
{{- end }}
{{- if and .Values.preferredZone (not .Values.zoneLabel) (not (has .Values.preferredZone (.Values.zones | default list))) }}
{{- fail (print $where "preferredZone needs zoneLabel, or must be one of zones") }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "trine.name" . }}
  labels: {{- include "trine.labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ include "trine.name" . }}-nodes
  # A node is ready only when enough others have started.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "trine.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- merge (include "trine.labels" . | fromYaml) (.Values.podLabels | default dict) | toYaml | nindent 8 }}
      {{- $annotations := deepCopy (.Values.podAnnotations | default dict) }}
      {{- with .Values.webhooks }}
      {{- $_ := set $annotations "checksum/webhooks" (toJson . | sha256sum) }}
      {{- end }}
      {{- with .Values.zones }}
      {{- $_ := set $annotations "checksum/zones" (toJson . | sha256sum) }}
      {{- end }}
      {{- with $annotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      {{- include "trine.pod" . | nindent 6 }}
      terminationGracePeriodSeconds: {{ add .Values.shutdown.delaySeconds .Values.shutdown.timeoutSeconds 5 }}
      {{- with .Values.affinity }}
      affinity: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.topologySpreadConstraints }}
      topologySpreadConstraints:
        {{- $nodes := dict "matchLabels" (include "trine.selector" $ | fromYaml) }}
        {{- range . }}
        - {{ set (deepCopy .) "labelSelector" (.labelSelector | default $nodes) | toJson }}
        {{- end }}
      {{- end }}
      containers:
        - name: trine
          {{- include "trine.container" . | nindent 10 }}
          args:
            - server
            - --advertise=$(POD_NAME).{{ include "trine.domain" . }}
            - --file=/etc/trine/$(POD_NAME).toml
            - --shutdown-delay={{ .Values.shutdown.delaySeconds }}s
            - --stop-timeout={{ .Values.shutdown.timeoutSeconds }}s
            {{- if .Values.tls.secretName }}
            - --tls-cert=/run/secrets/tls/tls.crt
            - --tls-key=/run/secrets/tls/tls.key
            - --tls-plaintext={{ .Values.tls.plaintext }}
            {{- end }}
            {{- with .Cache }}
            - --voter=false
            - --cache-name={{ . }}
            {{- end }}
            {{- if .Values.cache.enabled }}
            {{- if include "trine.hasPrimaryEndpoint" . }}
            {{- if eq (toString .Values.cache.replicas) "0" }}
            {{- fail (print $where "the cache's mode `single` needs a replica: unset its `replicas`, or set it to 1 or more") }}
            {{- end }}
            - --cache-cluster=single
            - --listen-redis-primary=[::]:6380
            {{- else }}
            - --cache-cluster=auto
            - --cache-stores={{ .Values.cache.stores }}
            {{- end }}
            {{- if eq .Values.cache.consistency "linearizable" }}
            - --cache-consistency=linearizable
            {{- end }}
            {{- if not (kindIs "invalid" .Values.cache.replicas) }}
            - --cache-replicas={{ .Values.cache.replicas }}
            {{- else if and (include "trine.hasPrimaryEndpoint" .) (ne .Values.cache.consistency "linearizable") }}
            - --cache-replicas=1
            {{- end }}
            {{- with .Values.cache.acks }}
            - --cache-acks={{ . }}
            {{- end }}
            - --cache-max-memory={{ .Values.cache.maxMemory }}
            {{- with .Values.cache.eviction }}
            - --cache-eviction={{ . }}
            {{- end }}
            {{- with .Values.cache.defaultUser }}
            - {{ print "--cache-default-user=" . | quote }}
            {{- end }}
            {{- end }}
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: POD_NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            - { name: TRINE_CLUSTER_LABEL, value: {{ .Values.clusterLabel | default "$(POD_NAMESPACE)" | quote }} }
            {{- if .Values.cache.enabled }}
            - name: POD_IP
              valueFrom: { fieldRef: { fieldPath: status.podIP } }
            {{- if not (hasKey (.Values.env | default dict) "TRINE_CACHE_ANNOUNCE_IP") }}
            # Without TLS, clients are sent to this address. The name of a new pod can still resolve to that of its predecessor.
            - { name: TRINE_CACHE_ANNOUNCE_IP, value: "$(POD_IP)" }
            {{- end }}
            {{- end }}
            {{- with .Values.zoneLabel }}
            - name: TRINE_ZONE
              valueFrom: { fieldRef: { fieldPath: {{ printf "metadata.labels['%s']" . | quote }} } }
            {{- end }}
            {{- with .Values.preferredZone }}
            - { name: TRINE_PREFERRED_ZONE, value: {{ quote . }} }
            {{- end }}
            - { name: XDG_CONFIG_HOME, value: /run/login }
            - { name: TRINE_CLUSTER_SECRET_FILE, value: /run/secrets/trine/cluster-secret }
            - { name: TRINE_ADMIN_PASSWORD_FILE, value: /run/secrets/trine/admin-password }
            {{- if .Values.metrics.enabled }}
            - { name: TRINE_LISTEN_METRICS, value: "[::]:9090" }
            {{- end }}
            {{- with $import.file }}
            - { name: TRINE_IMPORT, value: {{ print "/import/" . | quote }} }
            {{- with $import.options }}
            - { name: TRINE_IMPORT_OPTIONS, value: {{ quote . }} }
            {{- end }}
            {{- end }}
            {{- range $name, $value := .Values.env }}
            {{- /* `quote` alone writes 2000000 as 2e+06. */}}
            - { name: {{ $name }}, value: {{ kindIs "string" $value | ternary $value (toJson $value) | quote }} }
            {{- end }}
          {{- with .Values.envFrom }}
          envFrom: {{- toYaml . | nindent 12 }}
          {{- end }}
          ports:
            - { name: api, containerPort: 8848 }
            - { name: grpc, containerPort: 9848 }
            - { name: peer, containerPort: 7848 }
            {{- if include "trine.hasPrimaryEndpoint" . }}
            - { name: redis-1, containerPort: 6379 }
            - { name: redis-primary, containerPort: 6380 }
            {{- else if .Values.cache.enabled }}
            {{- range $index := until (int .Values.cache.stores) }}
            - { name: redis-{{ add 1 $index }}, containerPort: {{ add 6379 $index }} }
            {{- end }}
            {{- end }}
            {{- if .Values.metrics.enabled }}
            - { name: metrics, containerPort: 9090 }
            {{- end }}
          # After a crash, a node checks all its data. Allow an hour, because a restart would begin that again.
          startupProbe:
            httpGet: { path: /livez, port: api }
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 1800
          livenessProbe:
            httpGet: { path: /livez, port: api }
            periodSeconds: 10
            timeoutSeconds: 3
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: api }
            periodSeconds: 3
            timeoutSeconds: 2
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - { name: data, mountPath: /var/lib/trine }
            - { name: settings, mountPath: /etc/trine, readOnly: true }
            {{- if .Values.webhookSecretName }}
            - { name: webhooks, mountPath: /etc/trine-webhooks, readOnly: true }
            {{- end }}
            {{- if .Values.identitySecretName }}
            - { name: identity, mountPath: /etc/trine-identity, readOnly: true }
            {{- end }}
            {{- if $import.volume }}
            - { name: import, mountPath: /import, readOnly: true }
            {{- end }}
            {{- include "trine.mounts" . | nindent 12 }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - name: settings
          configMap: { name: {{ include "trine.name" . }}-nodes }
        {{- include "trine.volumes" . | nindent 8 }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        {{- with $import.volume }}
        - name: import
          {{- toYaml . | nindent 10 }}
        {{- end }}
        {{- with .Values.webhookSecretName }}
        - name: webhooks
          secret: { secretName: {{ quote . }}, defaultMode: 0440 }
        {{- end }}
        {{- with .Values.identitySecretName }}
        - name: identity
          secret: { secretName: {{ quote . }}, defaultMode: 0440 }
        {{- end }}
        {{- with .Values.tls.secretName }}
        - name: tls
          secret:
            secretName: {{ quote . }}
            defaultMode: 0440
            # A Secret without the CA fails now, and not at the first scale-in.
            items:
              - { key: tls.crt, path: tls.crt }
              - { key: tls.key, path: tls.key }
              - { key: ca.crt, path: ca.crt }
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec: {{- include "trine.dataClaim" . | nindent 8 }}
{{- end }}
{{- include "trine.eachSet" (dict "root" . "template" "trine.statefulSet") }}
