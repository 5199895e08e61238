{{- define "trine.configMap" }}
{{- $name := include "trine.name" . }}
{{- $installed := (lookup "v1" "ConfigMap" .Release.Namespace (print $name "-nodes")).data | default dict }}
# The settings that depend on `replicas`. They are not in the pod template, so changing them restarts no pod.
#
# A new cluster forms only if all `expect` pods are empty. `join_epoch` is the revision that has added the pod: a removed
# node returns from its retained volume only when a later scale-out adds its pod again.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-nodes
  labels: {{- include "trine.labels" . | nindent 4 }}
data:
  {{- range $index := until (int .Values.replicas) }}
  {{- $file := printf "%s-%d.toml" $name $index }}
  {{ $file }}: |
    join = {{ include "trine.hosts" $ | replace "$(POD_NAMESPACE)" $.Release.Namespace | splitList "," | toJson }}
    {{- if not $.Cache }}
    expect = {{ $.Values.replicas }}
    {{- end }}
    {{ get $installed $file | regexFind "join_epoch = [0-9]+" | default (print "join_epoch = " $.Release.Revision) }}
    {{- if lt $index (len ($.Values.zones | default list)) }}
    zone = {{ index $.Values.zones $index | quote }}
    {{- end }}
    {{- if and $.Values.tls.secretName $.Values.cache.enabled }}
    # A certificate cannot cover the changing addresses of pods.
    cache.endpoint = "hostname"
    {{- end }}
    {{- with $.Values.webhooks }}
    {{- dict "webhooks" . | toToml | nindent 4 }}
    {{- end }}
  {{- end }}
{{- end }}
{{- include "trine.eachSet" (dict "root" . "template" "trine.configMap") }}
