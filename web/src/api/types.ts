// JSON types of `/v1`, as in `crates/edges/api/src/api`. Times are RFC 3339 in UTC.

export interface List<T> {
  count: number
  offset: number
  items: T[]
}

export interface Problem {
  status: number
  code: string
  what: string
  where: string
  why: string
  next: string
  /** With code `too-old`: the oldest time that can be requested. */
  oldest?: string
}

export interface Member {
  /** Name, or the id until the cluster has granted a name. */
  node: string
  id: string
  state: 'alive' | 'suspect' | 'down' | 'left'
  role: 'voter' | 'learner' | 'none'
  leader: boolean
  self: boolean
  linked: boolean
  peer: string | null
  api: string | null
  started_at: string | null
  lag_ms?: number
  round_trip_us?: number
  log_behind?: number
  clients?: number
  streams?: number
  subscriptions?: number
}

export interface JoinToken {
  id: string
  expires_at: string
  reusable: boolean
  used_by?: string
}

export interface Cluster {
  id: string | null
  formation: 'fresh' | 'adopted' | 'formed' | 'joining'
  members: Member[]
  tokens: JoinToken[]
}

export interface Status {
  node: string
  state: 'starting' | 'ready' | 'draining'
  version: string
  uptime_s: number
  raft: { term: number; leader: string | null; commit_index: number; applied_index: number; voters: string[] }
  cluster: Cluster
  counts: { services: number; instances: number; subscriptions: number; configs: number; connections: number }
  disk: { kept: boolean; low: boolean }
  auth: boolean
}

export interface ServiceSummary {
  namespace: string
  group: string
  name: string
  instances: number
  healthy: number
  version: number
  changed_at: string
  callers: number
  /** Nodes that list other instances. Only with the state `differs`. */
  differs_on?: string[]
}

export interface ServiceList extends List<ServiceSummary> {
  states: { all: number; unhealthy: number; empty: number }
  silent?: string[]
  more_differences?: boolean
}

export interface Instance {
  ip: string
  port: number
  cluster: string
  weight: number
  healthy: boolean
  enabled: boolean
  ephemeral: boolean
  metadata: Record<string, string>
}

/** Instance with the client that provides it, and the nodes that list it. */
export interface ProvidedInstance extends Instance {
  listed_by: string[]
  owner?: string
  since?: string
  connection?: string
  sdk?: string
  application?: string
  last_beat_at?: string
}

export interface ProvidedInstances {
  items: ProvidedInstance[]
  silent: string[]
}

export interface Service {
  namespace: string
  group: string
  name: string
  protect_threshold: number
  version: number
  changed_at: string
  instances: Instance[]
}

export interface Subscriber {
  application: string
  address: string
  sdk: string
  node: string
  connection: string
  by: 'connection' | 'udp'
  current: boolean
}

export interface Subscribers {
  count: number
  items: Subscriber[]
  silent: string[]
}

export interface DrainingSubscriber {
  application: string
  address: string
  sdk: string
  node: string
  connection: string
  state: 'confirmed' | 'pending' | 'polls' | 'gone' | 'reconnected'
}

export interface DrainResult {
  drained: boolean
  confirmed: number
  gone: number
  pending: number
  unlisted: number
  behind: string[]
}

export interface ConfigSummary {
  namespace: string
  group: string
  data_id: string
  type: string
  bytes: number
  md5: string
  revision: number
  modified_at: string
  modified_by: string
  listeners?: number
  behind?: number
}

export interface Config extends ConfigSummary {
  content: string
  created_at: string
  description: string
  tags: string
  app: string
  /** Key of an encrypted content. */
  encrypted_data_key?: string
}

export interface GrayVersion extends Config {
  name: string
  ips: string[]
  labels?: { expression: string; priority: number }
}

/** Running rollout of a config, or the result of the last one. */
export interface Rollout {
  group: string
  data_id: string
  state: 'pending' | 'running' | 'published' | 'guard-failed' | 'stopped' | 'replaced'
  percent: number
  steps: number[]
  /** Absent if there is none, or if the user may not read its service. */
  guard?: { service: string; max_unhealthy: number }
  unhealthy?: string[]
  changed_at: string
  changed_by: string
  /** Earliest time of the next step. */
  next_at?: string
}

export interface ConfigListener {
  application: string
  address: string
  sdk: string
  node: string
  md5: string
  current: boolean
  gray?: string
}

export interface ConfigListeners {
  items: ConfigListener[]
  silent: string[]
}

export interface ConfigPlan {
  changes: {
    compared_by: 'keys' | 'lines' | 'nothing'
    keys: { key: string; kind: 'added' | 'changed' | 'removed'; before?: string; after?: string }[]
    more_keys: number
    listeners: number
    gray: { name: string; listeners: number }[]
    ends_rollout?: boolean
  }[]
  silent: string[]
  /** Error with which a publish would fail. */
  refusal?: Problem
}

interface UnpublishedConfig {
  group: string
  data_id: string
  reason: string
}

export interface ImportResult {
  published: number
  skipped: UnpublishedConfig[]
  failed: UnpublishedConfig[]
  unrecognized: string[]
}

export interface ConfigChange {
  revision: number
  operation: 'insert' | 'update' | 'delete'
  md5: string
  bytes: number
  modified_at: string
  modified_by: string
  address: string
  gray?: string
  content?: string
  encrypted_data_key?: string
}

export interface ConfigHistory {
  changes: ConfigChange[]
  before?: number
}

export type Trigger =
  | { kind: 'connection'; connection: string }
  | { kind: 'message'; from: string }
  | { kind: 'log-entry'; index: number }
  | { kind: 'deadline' | 'start' }

export interface EventId {
  node: string
  id: string
}

export interface JournalEvent extends EventId {
  at: string
  subject: string
  /** Description in English. */
  what: string
  kind: string
  values: Record<string, string | number>
  trigger: Trigger
  caused_by?: EventId
}

export interface History {
  subject: string
  events: JournalEvent[]
  dropped: number
  silent: string[]
}

export interface Cause {
  id: string
  values: Record<string, unknown>
}

export interface Finding extends Cause {
  advice?: string
  commands?: string[]
}

export interface Explanation extends History {
  node: string
  exists: boolean
  cause: Finding
  also: Finding[]
  nodes?: { node: string; lists: boolean; healthy?: boolean; cause: Cause }[]
  sentence: string
}

export interface Lock {
  key: string
  owner: string
  token: number
  ttl_ms: number
  granted_at: string
  renewed_at: string
  waiters: number
}

export interface Namespace {
  id: string
  name: string
  description: string
}

export type AccessLevel = 'none' | 'read' | 'write'

export interface Permission {
  resource: string
  action: string
}

export interface Me {
  user?: string
  login_required: boolean
  admin: boolean
  server: AccessLevel
  locks: AccessLevel
  namespaces: { id: string; name: string; services: AccessLevel; configs: AccessLevel }[]
  permissions: Permission[]
}

export interface User {
  name: string
  roles: string[]
  password_fingerprint: string
}

/** Client that a required login would refuse. */
export interface AnonymousClient {
  address: string
  agent: string
  uses: string[]
  last: string
}

export interface Role {
  name: string
  users: string[]
  permissions: Permission[]
}

export interface Verification {
  services: number
  differences: { node: string; namespace: string; group: string; service: string; instances: number; places: string[] }[]
  more_differences: boolean
  answered: string[]
  silent: string[]
  next?: { namespace: string; group: string; service: string }
}

/** Times in which nodes listed other instances than the others. */
export interface Agreement {
  since: string
  until: string
  agree: boolean
  nodes: { node: string; differed: { from: string; to?: string }[] }[]
  silent: string[]
}

/** The members, as each node sees them. */
export interface Perspectives {
  nodes: { node: string; commit_index: number; applied_index: number; connections: number; memory_bytes?: number; members: Member[] }[]
  silent: string[]
}

export interface Warning {
  kind: string
  nodes?: string[]
  service?: { namespace: string; group: string; name: string }
  text: string
  command: string
  /** Further values of the text, such as `stores`. */
  values?: Record<string, string>
}

export interface Warnings {
  items: Warning[]
  silent: string[]
}

/** Numbers of events of all nodes, by minute. */
export interface Load {
  from: string
  registrations: number[]
  pushes: number[]
  config_writes: number[]
  requests: number[]
}

export interface RebalanceResult {
  nodes: { node: string; clients: number; connections: number; serves: boolean }[]
  moves: { from: string; to: string; clients: number }[]
  asked: number
  silent: string[]
}

export interface Token {
  token: string
  username: string
  expires_at: string
}

export interface CacheStatus {
  node: string
  keys: number
  memory_bytes: number
  /** 0 means none. */
  memory_bytes_max: number
  eviction: string
  hits: number
  misses: number
  expired: number
  evicted: number
  commands: number
  connections: number
  stores: CacheStore[]
  /** Nodes and stores that did not answer. */
  silent?: string[]
}

export interface CacheStore {
  /** Node and number, such as `n1/2`. Without a node, the address. */
  name: string
  node?: string
  /** Absent outside of a Redis Cluster. */
  id?: string
  address: string
  role: 'primary' | 'replica'
  /** Id of the primary. */
  primary?: string
  epoch: number
  health: 'ok' | 'unknown' | 'suspect' | 'failed'
  /** First and last slot of each range. */
  slots: [number, number][]
  numbers?: { keys: number; cluster_down: boolean; lease_ms?: number; link_up?: boolean }
}

export interface CacheKeys {
  keys: string[]
  /** Position of the next part. */
  next?: number
  next_store?: string
  /** Nodes and stores whose keys cannot be listed. */
  missing?: string[]
}

export interface CacheKey {
  key: string
  type: string
  slot: number
  ttl_ms?: number
  /** Bytes of a string, or elements of a collection. */
  length: number
  bytes: number
  value?: string
}

export interface HotKeys {
  /** Number of sampled commands. */
  samples: number
  keys: HotKey[]
}

export interface HotKey {
  key: string
  samples: number
  slot: number
  /** Number of all sampled commands of its store. */
  store_samples: number
}
