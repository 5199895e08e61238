# Number of nodes: 1, 3 or 5. Change it with `helm upgrade`, not with `kubectl scale`.
replicas: 3

scaleIn:
  # Time for draining and removing nodes. Keep it below the `--timeout` of Helm, which is 5 minutes by default.
  timeoutSeconds: 270

# The grace period of the pods is the sum of both times, plus 5 s.
shutdown:
  # A terminating pod accepts connections for this time, until Services and load balancers have dropped it.
  delaySeconds: 5
  # Time for moving clients, the leadership and cache primaries to other nodes.
  timeoutSeconds: 20

image:
  # A registry of yours with the image of `cargo xtask dist image`.
  repository: trine
  # By default, the version of the chart.
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# Secret with the keys `cluster-secret` and `admin-password`. By default, it has the name of the release. Create it
# before the installation; NOTES.txt shows the command. Keep the password up to date, because a scale-in logs in with it.
secretName: ""

# Nodes refuse peers with another label, such as a copy of this cluster. By default, the namespace in which the pod runs.
# A change needs a restart of all pods at once; see docs/operate/backup.md#start-a-copy-of-a-cluster.
clusterLabel: ""

# The zone of each pod, in the order of their numbers, such as [a, a, b]: see docs/deploy/zones.md. A change restarts the pods.
zones: []
# Instead of `zones`: the label of a pod that has its zone, such as topology.kubernetes.io/zone.
zoneLabel: ""
# The leader and the primary of a `single` cache move to this zone.
preferredZone: ""

networkPolicy:
  # Admits only the nodes to the peer port, and everybody to all other ports, even if another policy denies by default.
  # The network plugin must support `endPort`.
  enabled: false

# TLS for clients. Traffic between nodes is always encrypted.
tls:
  # Existing Secret with the keys `tls.crt`, `tls.key` and `ca.crt`. The certificate must cover the names of the Service
  # and of the pods: `*.trine-nodes.NAMESPACE.svc` for the release `trine`.
  secretName: ""
  # Who may connect without TLS: only programs in the pod (`local`), or anyone (`allow`). Probes and metrics always may.
  plaintext: local

# Existing Secret with the passwords and CA certificates for LDAP and OIDC. Its keys become files in /etc/trine-identity,
# which the settings in `env` can name.
identitySecretName: ""

# The sections [webhooks.NAME] of the settings file, by name. A change restarts the pods.
webhooks: {}
# Existing Secret whose keys become files in /etc/trine-webhooks, for `secret_file`, `url_file` and `ca`.
webhookSecretName: ""

# Further settings, as the variables of `trine server --help`.
env: {}
#  TRINE_LOG_LEVEL: debug
#  TRINE_PRESERVE_HOLD_TIME: 3m  # how long the instances of a silent node stay listed
envFrom: []

# The cache for Redis clients, on port 6379 of the Service.
cache:
  enabled: false
  # Choose `single` for a new cache that fits in one pod: any Redis client can then use the Service as one server.
  # `auto` shards the keys. Its clients need support for Redis Cluster, and must reach the addresses of the pods.
  # It is the default so that existing installations keep their mode; see docs/operate/cache/README.md#change-the-caches-mode.
  mode: auto
  # Stores of each node in `auto` mode, on the ports from 6379 on. The first start fixes the number of shards.
  stores: 2
  # With `linearizable`, clients see only writes that are on the disks of at least two nodes. Leave `acks` unset then.
  consistency: eventual
  # Replicas of each shard. By default 1. With `linearizable`, a new cache gets 2, and an existing one keeps its number.
  replicas: null
  # By default `primary`. With `replica`, a write is acknowledged only when the replicas have it.
  acks: null
  # For all stores of a node together. Keep it below half of the memory limit. `storage.size` needs three times as much, plus
  # 768Mi for the node.
  maxMemory: 384MiB
  # What a full cache does, such as `allkeys-lru`. By default, it rejects writes.
  eviction: null
  # The account of clients that send only a password. By default `default`.
  defaultUser: null

# Further caches: see docs/operate/cache/several.md. Each is a StatefulSet of nodes that never vote, behind a Service such
# as `trine-queue`. With TLS, the certificate must also cover that Service, and `*.trine-queue-nodes.NAMESPACE.svc`.
#
# An entry needs `name` and `maxMemory`. It takes the other keys of `cache`, but inherits none of them: its `mode` is
# `single` by default, and its `defaultUser` is its name. It can also have:
# - `nodes`, by default 3, and `service`, with `type` and `annotations`.
# - `storage` and `env`, which add to the release's values. Of the release's `env`, it does not get TRINE_CACHE_* and
#   TRINE_LISTEN_REDIS*. It does get all of `envFrom`, so keep the first cache's settings out of that.
# - `resources`, `zones`, `nodeSelector`, `tolerations`, `topologySpreadConstraints` and `affinity`, which replace the
#   release's values. Of the release's `affinity`, it gets only `nodeAffinity`.
extraCaches: []
#  - name: queue
#    consistency: linearizable
#    maxMemory: 256MiB

# Nacos data for a new cluster: see docs/operate/migrate.md. Remove these values after the first start.
import:
  # Path of a MySQL dump or a .zip export within the volume.
  file: ""
  # For example `--utc-offset +08:00`.
  options: ""
  # A volume that all pods can mount, such as `secret: { secretName: nacos-dump }`.
  volume: {}

storage:
  # The config history takes up to an eighth of this; see `trine config retention`.
  size: 2Gi
  # By default, the default class of the cluster.
  className: ""

# Scheduled backups: see docs/operate/backup.md.
backup:
  enabled: false
  # The alert TrineBackupOverdue expects at least one backup a day.
  schedule: "0 2 * * *"
  # Number of backups to keep. The volume needs room for one more.
  keep: 14
  timeoutSeconds: 7200
  # Existing Secret whose key `token` is an API token with the permission `backup`. By default `trine-backup` for the release `trine`.
  secretName: ""
  # Existing PersistentVolumeClaim, with the same default. It is not part of the release, so it survives `helm uninstall`.
  claimName: ""
  # age public keys to which scheduled and continuous backups are encrypted.
  encryptTo: []
  # Continuous backup of everything but cache keys. It does not depend on `backup.enabled`.
  follow:
    enabled: false
    interval: 1m
    # Existing PersistentVolumeClaim with room for 54 backups. By default `trine-backup-follow` for the release `trine`.
    claimName: ""
    # Directory on that volume. Choose a new one after a restore or recovery.
    directory: follow

# A pod that restores or recovers the cluster: see docs/operate/backup.md#restore-on-kubernetes. Only for `helm template`.
repair:
  # `backup restore …`, `backup restore-keys …` or `cluster recover …`.
  command: ""
  # Number of the node on whose volume it works.
  node: 0
  # Existing PersistentVolumeClaim to mount at /backups.
  claimName: ""

# For each node, and for the repair pod.
resources:
  requests: { cpu: 100m, memory: 128Mi }
  # One script can take a node to three times `cache.maxMemory`.
  limits: { memory: 1536Mi }
# For the pods that take backups or scale in.
jobResources:
  requests: { cpu: 50m, memory: 64Mi }
  limits: { memory: 512Mi }

service:
  type: ClusterIP
  # Node port of the API, which the type `NodePort` requires. gRPC gets this port plus 1000, where the SDKs expect it.
  nodePort: null
  annotations: {}

metrics:
  # Serves metrics on port 9090 to every pod of the cluster, without a login.
  enabled: false
  # Needs the Prometheus operator.
  serviceMonitor: false
  # Installs the alerts for the targets of that ServiceMonitor.
  prometheusRule: false
  # URL of the folder `docs` of this release, where your team can read it. Each alert's `runbook_url` begins with it.
  runbookBaseUrl: ""
  # Labels by which Prometheus selects both.
  labels: {}

# For all pods.
nodeSelector: {}
tolerations: []
priorityClassName: ""
podLabels: {}
# If the platform assigns the IDs, as OpenShift does, set `runAsUser`, `runAsGroup` and `fsGroup` to null.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }

# For the nodes.
podAnnotations: {}
affinity: {}
# By default, the scheduler prefers different zones and hosts. Any entry replaces both preferences.
# An entry without `labelSelector` selects the nodes of the same StatefulSet.
topologySpreadConstraints: []
#  - { topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: DoNotSchedule }
#  - { topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway }

# For the nodes, and for the repair pod.
extraVolumes: []
extraVolumeMounts: []
