// A session, and its form in the address: `#/lab/sandbox?protocol=raft&size=5&seed=1&do=0+write+n1*250.5+kill+n1&t=900`.
// The server checks all limits, see `crates/lab/lab/src/session.rs`. Times are virtual milliseconds.

import { clamp } from '../geometry'

export const TIME_MAX = 120_000
/** The simulator carries out an action this long after its time. */
export const ACTION_DELAY = 0.01

const VOTERS = [1, 2, 3, 4, 5, 6, 7]
/** The numbers of nodes with which each protocol runs. */
export const SIZES = {
  raft: VOTERS,
  paxos: VOTERS,
  zab: VOTERS,
  distro: VOTERS,
  gossip: [2, 3, 4, 5, 6, 7, 8, 9],
  slots: [6, 8],
  auto: [6, 8],
  linearizable: [3, 4, 5, 6, 7],
}
export type Protocol = keyof typeof SIZES
export const PROTOCOLS = Object.keys(SIZES) as Protocol[]

export interface Action {
  at: number
  line: string
}

export interface Session {
  protocol: Protocol
  nodes: number
  seed: number
  actions: Action[]
}

/** A trace has whole microseconds. */
export const rounded = (time: number) => Math.round(time * 1000) / 1000
export const readTime = (text: string | null) => clamp(Number(text) || 0, 0, TIME_MAX)

function readAction(text: string): Action {
  const [at, ...words] = text.split(' ')
  return { at: Number(at), line: words.join(' ') }
}

export function readSession(query: URLSearchParams): Session {
  const protocol = PROTOCOLS.find((name) => name === query.get('protocol')) ?? 'raft'
  const sizes = SIZES[protocol]
  const nodes = [Number(query.get('size')), 5].find((size) => sizes.includes(size)) ?? sizes[0]
  const actions = (query.get('do') ?? '').split('*').filter(Boolean).map(readAction)
  return { protocol, nodes, seed: Number(query.get('seed') ?? 1), actions }
}

export const setupQuery = ({ protocol, nodes, seed }: Session) => ({
  protocol,
  size: String(nodes),
  seed: String(seed),
})
export const sessionQuery = (session: Session) => ({
  ...setupQuery(session),
  do: session.actions.map(({ at, line }) => `${at} ${line}`).join('*'),
})

/** Later actions are removed, because they answered a future that no longer happens. */
export const withAction = (session: Session, action: Action): Session => ({
  ...session,
  actions: [...session.actions.filter(({ at }) => at < action.at), action],
})
