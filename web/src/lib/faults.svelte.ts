// Faults of the cluster in `trine dev`. Other servers have no such route.

import { get, send } from '../api/client'
import { Loader } from '../api/load.svelte'
import { session } from '../api/session.svelte'
import type { LinkState } from './cluster.svelte'

export const DEV_STATES = {
  running: 'faults.running',
  stopping: 'faults.stopping',
  stopped: 'faults.stopped',
  killed: 'faults.killed',
} as const
export const FAULTS_INTERVAL_MS = 1000

const PATH = 'v1/lab/faults'
/** The lab belongs to no node, so its responses say nothing about the freshness of the page. */
const NO_NODE = { node: undefined }

export interface DevNode {
  node: string
  state: keyof typeof DEV_STATES
  api: string | null
}

export interface Faults {
  /** Address of the lab's own port. It serves the console through any running node. */
  lab: string
  /** Address that leads Redis clients to the primary. */
  redis?: string
  nodes: DevNode[]
  /** Directions in which bytes are held back. */
  cut: [from: string, to: string][]
}

export type FaultChange =
  | { action: 'cut'; nodes: [string, string]; one_way: boolean }
  | { action: 'split'; nodes: string[] }
  | { action: 'heal'; nodes?: [string, string] }
  | { action: 'stop' | 'kill' | 'start'; node: string }

export const readFaults = (signal: AbortSignal) => get<Faults>(PATH, NO_NODE, signal)

export const changeFaults = (change: FaultChange) => send('POST', PATH, { query: NO_NODE, body: change })

/** State of a link in `trine dev`, which runs all its nodes and the network between them. */
export function linkInDev({ nodes, cut }: Faults, ends: [string, string]): LinkState {
  const states = ends.map((end) => nodes.find(({ node }) => node === end)?.state)
  // A node of another process has joined.
  if (states.includes(undefined)) return 'unknown'
  const isCut = cut.some((direction) => direction.every((node) => ends.includes(node)))
  return isCut || states.some((state) => state !== 'running') ? 'cut' : 'linked'
}

const portOf = (address: string | null) => address?.split(':').at(-1)

class DevCluster {
  #loader: Loader<Faults> | undefined = $state.raw()
  /** Whether the server is `trine dev`, and the user may break it. */
  exists = $derived(this.#loader?.data !== undefined)
  /** The node whose port has served this page. The lab's port has none. */
  ownNode = $derived(this.#loader?.data?.nodes.find(({ api }) => portOf(api) === location.port)?.node)
  /** The nodes' addresses. SDKs need these, because the lab's port has no gRPC. */
  apis = $derived(this.#loader?.data?.nodes.flatMap(({ api }) => api ?? []))
  redis = $derived(this.#loader?.data?.redis)

  /** Reads once for each login. Must be called while a component starts. */
  start() {
    this.#loader = new Loader((signal) => (session.isRefused ? undefined : readFaults(signal)))
  }

  /** Address of the present page on the lab's port. */
  get pageAtLab(): string {
    return `http://${this.#loader?.data?.lab}/${location.hash}`
  }
}

export const devCluster = new DevCluster()
