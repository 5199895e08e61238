{{/*
A set is a StatefulSet with its Services and other resources: that of the voters, or that of an entry of `extraCaches`.
All sets share their templates. The context of a further cache has values of its own, and two more fields:

  Cache   the name of the cache
  Voters  the context of the voters, which is the chart's root
*/}}

{{/* Renders a template for each set. Arguments: `root` and `template`. */}}
{{- define "trine.eachSet" }}
{{- include .template .root }}
{{- range $cache := .root.Values.extraCaches }}
{{- $set := dict "Release" $.root.Release "Chart" $.root.Chart "Voters" $.root "Cache" $cache.name }}
{{- include "trine.checkCacheName" $set }}
{{- $_ := set $set "Values" (deepCopy $.root.Values) }}
{{- include "trine.applyCache" (dict "values" $set.Values "cache" $cache) }}
{{- with include $.template $set }}
---
{{- . }}
{{- end }}
{{- end }}
{{- end }}

{{/* Turns a copy of the release's values into those of a further cache. Arguments: `values` and `cache`. */}}
{{- define "trine.applyCache" }}
{{- $values := .values }}
{{- $cache := deepCopy .cache }}

{{- /* It inherits nothing that describes the first cache, such as who may use it without a password. */}}
{{- $defaults := dict "enabled" true "mode" "single" "stores" 2 "consistency" "eventual" "defaultUser" $cache.name }}
{{- $_ := set $values "cache" (mergeOverwrite $defaults $cache) }}
{{- $env := dict }}
{{- range $name, $value := $values.env }}
{{- if not (regexMatch "^TRINE_(CACHE_|LISTEN_REDIS)" $name) }}
{{- $_ := set $env $name $value }}
{{- end }}
{{- end }}
{{- $_ := set $values "env" (mergeOverwrite $env ($cache.env | default dict)) }}
{{- $_ := set $values "service" (mergeOverwrite (dict "type" "ClusterIP") ($cache.service | default dict)) }}
{{- $_ := set $values "import" dict }}

{{- $_ := set $values "replicas" ($cache.nodes | default 3) }}
{{- $_ := set $values "storage" (mergeOverwrite $values.storage ($cache.storage | default dict)) }}
{{- /* Rules that keep the voters apart would keep these pods off the voters' hosts. */}}
{{- $_ := set $values "affinity" (pick ($values.affinity | default dict) "nodeAffinity") }}
{{- range $key, $value := pick $cache "resources" "zones" "affinity" "nodeSelector" "tolerations" "topologySpreadConstraints" }}
{{- $_ := set $values $key $value }}
{{- end }}
{{- end }}

{{- define "trine.checkCacheName" }}
{{- $names := list ((.Voters.Values.env).TRINE_CACHE_NAME | default "default") }}
{{- range .Voters.Values.extraCaches }}
{{- $names = append $names .name }}
{{- end }}
{{- if gt (sub (len $names) (len (without $names .Cache))) 1 }}
{{- fail (printf "extraCaches: another cache already has the name %s: choose a different one" .Cache) }}
{{- end }}
{{- if regexMatch "(^|-)nodes$" .Cache }}
{{- fail (printf "extraCaches: the name %s ends like those of the headless Services: choose a different one" .Cache) }}
{{- end }}
{{- /* Kubernetes accepts a longer name, but then cannot create the pods. */}}
{{- if gt (len (include "trine.name" .)) 52 }}
{{- fail (printf "extraCaches: the StatefulSet %s would have more than 52 characters: shorten the cache's name" (include "trine.name" .)) }}
{{- end }}
{{- end }}
