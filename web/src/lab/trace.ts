// The JSON of `/v1/lab`. Times of a trace are virtual milliseconds, times of a comparison seconds.

export interface Pair {
  en: string
  zh: string
}

export type Group = 'intro' | 'raft' | 'paxos' | 'zab' | 'distro' | 'gossip' | 'auto' | 'choosing'

export interface StorySummary {
  story: string
  group?: Group
  title: Pair
  topic?: Pair | null
}

export type Role = 'leader' | 'follower' | 'candidate' | 'pre-candidate' | 'peer' | 'primary' | 'replica'
export type Phase =
  'phase 1' | 'recovery' | 'election' | 'discovery' | 'synchronization' | 'exports' | 'imports' | 'holds'
export type Outcome = 'ok' | 'stale' | 'refused' | 'unknown'
export type Link = [from: string, to: string]
export type Field = [name: string, value: string]
export type SlotRange = [first: number, last: number]

/** Number of hash slots. */
export const SLOTS = 16384

/** The time at which the owner took a record, and the number of its change. */
export interface Version {
  since: number
  seq: number
}

/** A file of the repository. */
export interface Document {
  path: string
  text: string
}

interface Fields {
  network: { sides: string[][]; cut: Link[] }
  message: {
    from: string
    to: string
    type: string
    value?: string
    end: number
    fate: 'arrived' | 'lost' | 'held'
    reply?: boolean
    round?: number
    duplicate?: boolean
    /** Term or ballot of the sender. */
    term?: number
    /** The entry that must precede the new ones. */
    previous?: [index: number, term: number]
    /** Times at which the story has waited for it. */
    awaited?: number[]
    /** Only in the sandbox. */
    fields?: Field[]
    /** Whether it cannot be dropped. */
    reliable?: boolean
    /** Time at which it was dropped. */
    dropped?: number
  }
  request: { id: number; client: string; node: string; text: string }
  answer: { id: number; outcome: Outcome; text?: string }
  process: { node: string; state: 'up' | 'paused' | 'stopped' }
  /** Only in the sandbox. `peers` has the node's variables about other nodes. */
  variables: { node: string; fields: Field[]; peers: Record<string, Field[]> }
  disk: { node: string; slow: boolean }
  role: { node: string; role: Role; phase?: Phase; term?: number; votes?: number; needs?: number; of?: string }
  voter: { node: string; votes: boolean }
  /** An election timer or a lease. Without `until`, the node has none. */
  timer: { node: string; until?: number; full?: number }
  /** Without `value`, a no-op, or an `internal` entry of Trine. Multi-Paxos has accepted it in `ballot`; ZAB's zxid is `term` and `counter`. */
  append: {
    node: string
    index: number
    term: number
    ballot?: number
    counter?: number
    value?: string
    internal?: boolean
  }
  truncate: { node: string; index: number }
  /** Removes only this entry. */
  overwrite: { node: string; index: number }
  /** The entry is committed, but has no effect. */
  skip: { node: string; index: number; value: string }
  commit: { node: string; index: number }
  record: {
    node: string
    key: string
    owner: string
    version: Version
    state: 'listed' | 'hidden' | 'gone'
    value?: string
  }
  /** Rendezvous hash of the node and an instance's address. */
  hash: { node: string; key: string; address: string; hash: number }
  /** Without `state`, the node does not know the member. */
  member: { node: string; about: string; state?: 'alive' | 'suspect' | 'down' | 'left' }
  digest: { node: string; owner: string; sum?: string }
  learn: { node: string; round: number }
  /** Other news replaces the news that the node knows. Rounds start again. */
  forget: { node: string }
  slots: { node: string; ranges: SlotRange[] }
  /** The slots of `about` in the node's slot map. */
  owner: { node: string; about: string; ranges: SlotRange[] }
  /** The keys that a store holds. */
  keys: { node: string; names: string[] }
  /** Share of a core. */
  load: { node: string; percent: number }
  consistency: { node: string; linearizable: boolean }
  hot: { node: string; key?: string }
  opinion: { node: string; about: string; state: 'ok' | 'pfail' | 'fail' }
  vote: { node: string; for: string; term: number }
}

export type Kind = keyof Fields
/** `routine` marks heartbeats and the like. */
export type TraceEvent<K extends Kind = Kind> = {
  [Each in K]: { at: number; kind: Each; routine?: boolean } & Fields[Each]
}[K]
export type Message = TraceEvent<'message'>

export interface Step {
  /** Time at which the step rests. It begins after the step before. */
  at: number
  lines: string[]
  say: Pair
  note?: Pair | null
}

export interface Client {
  id: string
  node: string
}

export interface Sweep {
  fanout: number
  /** The bytes are those of one exchange between two nodes. */
  sweep: { nodes: number; rounds: number; bytes: number; bytesFull: number }[]
}

export interface Trace extends StorySummary {
  seed: number
  protocol?: string
  /** The protocol's page in both languages, and the source file. */
  references?: Record<'en' | 'zh' | 'source', Document>
  panel: 'values' | 'logs' | 'records' | 'spread' | 'members' | 'slots' | 'keys' | 'maps' | 'shards'
  /** Usual duration of a message. */
  hop: number
  /** Line of a story that writes at `{node}`. */
  write?: string
  nodes: { id: string; colour?: number }[]
  clients: Client[]
  steps: Step[]
  /** Sorted by `at`. */
  events: TraceEvent[]
  /** The story file of this run. */
  text: string
  failures: string[]
  spread?: Sweep
  key?: { name: string; slot: number }
}

/** A measure over several seeds. */
export interface Spread {
  median: number
  min: number
  max: number
}

export type Trouble = [from: number, until: number, state: 'refused' | 'stale']

export interface Run {
  /** `latency` is in milliseconds, and `null` if no write succeeds. */
  sides: {
    write: Trouble[]
    read: Trouble[]
    writes: Spread
    reads: Spread
    stale: Spread
    pause: Spread
    latency: Spread | null
    staleness: Spread
  }[]
  lost: Spread
  /** `null` if the nodes never agreed. */
  agree: Spread | null
  say: Pair
  story: string
  text: string
}

/** Nodes are numbered from 0, which leads. */
export interface Fault {
  id: string
  name: Pair
  detail: Pair
  note?: Pair | null
  sides: Pair[]
  cut: [number, number][]
  dead?: number[]
  slow?: number[]
  runs: Record<string, Run | undefined>
}

export interface Protocol {
  id: string
  name: Pair
  detail: Pair
  is_stale_fallback: boolean
  /** Milliseconds. */
  latency: Spread
  messages: Spread
  bytes: Spread
  fsyncs: Spread
}

export interface Setup {
  nodes: number
  network: 'lan' | 'wan'
}

/** Simulated runs of a comparison that is being computed. */
export interface Progress extends Setup {
  done: number
  total: number
}

/** What all nodes together send in a second. */
export interface Rate {
  messages: number
  bytes: number
}

/** An idle cluster. The exchanges are those of two SWIM member lists, in bytes. */
export interface Traffic extends Record<'swim' | 'bus' | 'auto', Rate> {
  nodes: number
  incremental_exchange: number
  full_exchange: number
}

export interface Comparison extends Setup {
  seeds: number[]
  length: number
  from: number
  until: number
  protocols: Protocol[]
  faults: Fault[]
  traffic: Traffic[]
  failures: string[]
}
