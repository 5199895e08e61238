// The state of a story at any moment: a fold over its events. The page knows no rules of the protocols.

import { clamp } from './geometry'
import { Pace } from './pace'
import type { Client, Kind, Link, Message, SlotRange, Trace, TraceEvent } from './trace'

/** Number of colours in `tokens.css`. */
const COLOURS = 6

export type Entry = TraceEvent<'append'>

export interface NodeState {
  id: string
  process: 'up' | 'paused' | 'stopped'
  /** Whether it has never run, and so is not a member. */
  isAbsent?: boolean
  isVoter: boolean
  hasSlowDisk?: boolean
  role?: TraceEvent<'role'>
  timer?: TraceEvent<'timer'>
  log: Map<number, Entry>
  removed: Entry[]
  /** Indexes of the committed entries that have no effect. */
  skipped: number[]
  commit: number
  /** Commit index without the commits that this step is about. */
  earlierCommit: number
  records: Map<string, TraceEvent<'record'>>
  digests: Map<string, string | undefined>
  members: Record<string, TraceEvent<'member'> | undefined>
  learned?: TraceEvent<'learn'>
  ranges: SlotRange[]
  /** Its slot map, by owner. */
  owners: Record<string, TraceEvent<'owner'>>
  keys: string[]
  /** Percent of a core. */
  load: number
  hotKey?: string
  isLinearizable?: boolean
  opinions: Map<string, TraceEvent<'opinion'>['state']>
  vote?: TraceEvent<'vote'>
}

export type Call = TraceEvent<'request'> & { answer?: TraceEvent<'answer'> }

interface Cluster {
  sides: string[][]
  cut: Link[]
  nodes: NodeState[]
}

export interface State extends Cluster {
  step: number
  now: number
  /** Time at which the step before rests. */
  since: number
  /** Time at which this step rests. */
  until: number
  /** Messages that have travelled in this step. */
  messages: Message[]
  calls: Call[]
}

export const removes = (event: TraceEvent<'truncate' | 'overwrite'>, { index }: Entry) =>
  event.kind === 'truncate' ? index >= event.index : index === event.index

/** Events of other kinds change no node. */
function apply(node: NodeState, event: TraceEvent) {
  switch (event.kind) {
    case 'process':
      node.process = event.state
      node.isAbsent = event.state === 'stopped' && event.at === 0
      break
    case 'voter':
      node.isVoter = event.votes
      break
    case 'member':
      node.members = { ...node.members, [event.about]: event }
      break
    case 'disk':
      node.hasSlowDisk = event.slow
      break
    case 'role':
      node.role = event
      break
    case 'timer':
      node.timer = event.until ? event : undefined
      break
    case 'append':
      node.log.set(event.index, event)
      break
    case 'record':
      node.records.set(event.key, event)
      break
    case 'digest':
      node.digests.set(event.owner, event.sum)
      break
    case 'learn':
      node.learned = event
      break
    case 'forget':
      node.learned = undefined
      break
    case 'slots':
      node.ranges = event.ranges
      break
    case 'owner':
      node.owners = { ...node.owners, [event.about]: event }
      break
    case 'keys':
      node.keys = event.names
      break
    case 'load':
      node.load = event.percent
      break
    case 'hot':
      node.hotKey = event.key
      break
    case 'consistency':
      node.isLinearizable = event.linearizable
      break
    case 'opinion':
      node.opinions.set(event.about, event.state)
      break
    case 'vote':
      node.vote = event
      break
    case 'commit':
      if (event.routine && node.earlierCommit === node.commit) node.earlierCommit = event.index
      node.commit = event.index
      break
    case 'skip':
      node.skipped = [...node.skipped, event.index]
      break
    case 'overwrite':
    case 'truncate': {
      const removed = [...node.log.values()].filter((entry) => removes(event, entry))
      for (const { index } of removed) node.log.delete(index)
      node.removed = [...node.removed, ...removed]
    }
  }
}

/** The cluster after further events of one step. */
function fold(before: Cluster, events: TraceEvent[]): Cluster {
  const nodes = before.nodes.map((node) => ({
    ...node,
    earlierCommit: node.commit,
    log: new Map(node.log),
    records: new Map(node.records),
    digests: new Map(node.digests),
    opinions: new Map(node.opinions),
  }))
  const byId = new Map(nodes.map((node) => [node.id, node]))
  let { sides, cut } = before
  for (const event of events) {
    if (event.kind === 'network') ({ sides, cut } = event)
    const node = 'node' in event && byId.get(event.node)
    if (node) apply(node, event)
  }
  return { sides, cut, nodes }
}

const newNode = ({ id }: { id: string }): NodeState => ({
  id,
  process: 'up',
  isVoter: true,
  members: {},
  log: new Map(),
  removed: [],
  skipped: [],
  commit: 0,
  earlierCommit: 0,
  records: new Map(),
  digests: new Map(),
  ranges: [],
  owners: {},
  keys: [],
  load: 0,
  opinions: new Map(),
})

export const isCut = ({ cut }: { cut: Link[] }, a: string, b: string) =>
  cut.some(([from, to]) => (from === a && to === b) || (from === b && to === a))
/** Whether a partition separates two nodes. A single broken link does not. */
export const isSplit = ({ sides }: Cluster, a: string, b: string) =>
  sides.some((side) => side.includes(a) !== side.includes(b))
/** Share of a node's timer that is left. */
export const timeLeft = ({ timer }: NodeState, now: number) =>
  timer ? clamp((timer.until! - now) / timer.full!, 0, 1) : 0

/** The legend of `shards` explains the second store of a node, which a cluster with a single shard lacks. */
export function legendOf({ panel, nodes }: Trace) {
  if (panel === 'keys' || panel === 'maps') return 'leases'
  return panel === 'shards' && !nodes.some(({ id }) => id === 's1') ? 'slots' : panel
}

export interface Span {
  at: number
  until: number
}

/** The stretches of time from each of the events to the next one. */
const spans = <T extends { at: number }>(events: T[], end: number) =>
  events.map((event, at) => ({ ...event, until: events[at + 1]?.at ?? end }))

export class Recording {
  readonly pace: Pace
  readonly end: number
  /** The clients of the story, and those that only a call names. */
  readonly clients: Client[]
  readonly calls: Call[]
  #byKind = new Map<Kind, unknown[]>()
  /** The cluster before each step, and the events of the step. */
  #steps: { before: Cluster; events: TraceEvent[] }[] = []

  constructor(readonly trace: Trace) {
    this.pace = new Pace(trace)
    this.end = trace.steps.at(-1)!.at
    const answers = new Map(this.events('answer').map((answer) => [answer.id, answer]))
    this.calls = this.events('request').map((request) => ({ ...request, answer: answers.get(request.id) }))
    this.clients = [...trace.clients]
    for (const { client, node } of this.calls)
      if (!this.clients.some(({ id }) => id === client)) this.clients.push({ id: client, node })
    let before: Cluster = { sides: [], cut: [], nodes: trace.nodes.map(newNode) }
    for (const [step, { at }] of trace.steps.entries()) {
      const events = trace.events.filter((event) => event.at > this.#since(step) && event.at <= at)
      this.#steps.push({ before, events })
      before = fold(before, events)
    }
  }

  #since = (step: number) => this.trace.steps[step - 1]?.at ?? -1

  events<K extends Kind>(kind: K): TraceEvent<K>[] {
    if (!this.#byKind.has(kind))
      this.#byKind.set(
        kind,
        this.trace.events.filter((event) => event.kind === kind),
      )
    return this.#byKind.get(kind) as TraceEvent<K>[]
  }

  stepAt = (now: number) => this.trace.steps.findIndex(({ at }) => at >= Math.min(now, this.end))

  stateAt(step: number, now = this.trace.steps[step].at): State {
    const { before, events } = this.#steps[step]
    const since = this.#since(step)
    const messages = this.events('message').filter(({ at, end }) => at <= now && end > since)
    const calls = this.calls
      .filter(({ at }) => at <= now)
      .map((call) => (call.answer && call.answer.at > now ? { ...call, answer: undefined } : call))
    return {
      ...fold(
        before,
        events.filter(({ at }) => at <= now),
      ),
      step,
      now,
      since,
      until: this.trace.steps[step].at,
      messages,
      calls,
    }
  }

  /** The protocol's word for the reign of a leader. */
  get unit() {
    const { protocol, panel } = this.trace
    return protocol === 'paxos'
      ? 'ballot'
      : protocol === 'zab' || ['slots', 'keys', 'maps', 'shards'].includes(panel)
        ? 'epoch'
        : 'term'
  }

  /** Whether the story leaves out terms, timers and the names of messages. */
  get isPlain() {
    return this.trace.panel === 'values'
  }

  /** Paxos has its own words for roles and entries. */
  get isPaxos() {
    return this.trace.protocol === 'paxos'
  }

  /** Class with the colour of a node. Clients, and the nodes of large clusters, are ink. */
  hue = (id?: string) => {
    const colour = this.trace.nodes.find((node) => node.id === id)?.colour
    return `n${colour ? ((colour - 1) % COLOURS) + 1 : 0}`
  }

  /** Times during which links are cut. */
  cuts(until: number) {
    return spans(
      this.events('network').filter(({ at }) => at <= until),
      until,
    ).filter(({ cut }) => cut.length > 0)
  }

  /** Times during which a node is leader or primary, and is not stopped. */
  leads(node: string, until: number): Span[] {
    const changes = [...this.events('role'), ...this.events('process')].filter(
      (event) => event.node === node && event.at <= until,
    )
    let [hasRole, isStopped] = [false, false]
    return spans(
      changes.sort((a, b) => a.at - b.at),
      until,
    ).filter((event) => {
      if (event.kind === 'role') hasRole = event.role === 'leader' || event.role === 'primary'
      else isStopped = event.state === 'stopped'
      return hasRole && !isStopped
    })
  }
}
