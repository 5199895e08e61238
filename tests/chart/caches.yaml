# A release with three caches, for caches.py. The further caches must not inherit what belongs to the first one.
cache: { enabled: true, mode: single, acks: replica, eviction: allkeys-lru }
env: { TRINE_LOG_LEVEL: debug, TRINE_CACHE_ANONYMOUS_FROM: 10.0.0.0/8 }
import: { file: nacos.sql, volume: { secret: { secretName: dump } } }
service: { type: NodePort, nodePort: 30848 }
storage: { className: fast }
tls: { secretName: trine-tls }
metrics: { enabled: true, serviceMonitor: true }
networkPolicy: { enabled: true }
backup: { follow: { enabled: true } }
affinity: { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [{ topologyKey: rack }] } }
topologySpreadConstraints: [{ topologyKey: zone, maxSkew: 1, whenUnsatisfiable: DoNotSchedule }]
extraCaches:
  - name: queue
    consistency: linearizable
    maxMemory: 256MiB
    storage: { size: 9Gi }
    env: { TRINE_CACHE_SCRIPTS: false }
  - name: pages
    mode: auto
    nodes: 5
    replicas: 0
    maxMemory: 1GiB
    defaultUser: web
    resources: { limits: { memory: 4Gi } }
    service: { type: NodePort }
