// The cluster as the answering node sees it, for the frame of every page.

import { live } from '../api/live.svelte'
import type { Member } from '../api/types'
import { clock } from './clock.svelte'
import { brokenLinks, isolatedFrom } from './isolation'
import { timeline } from './timeline'

const COLOURS = 6
const ENGINES: Record<string, string> = { raft: 'Raft', paxos: 'Multi-Paxos', zab: 'ZAB' }

export type LinkState = 'linked' | 'cut' | 'unknown'

const isApart = (member: Member) => !member.linked || member.state === 'down' || member.state === 'suspect'

class ClusterState {
  status = $derived(live.status)
  #known = $derived(
    (this.status?.cluster.members ?? []).toSorted((a, b) => a.node.localeCompare(b.node, 'en', { numeric: true })),
  )
  /** All members, except stopped ones. */
  members = $derived(this.#known.filter(({ state }) => state !== 'left'))
  nodes = $derived(this.members.map((member) => member.node))
  /** Members that were stopped in an orderly way. */
  stopped = $derived(this.#known.filter(({ state }) => state === 'left').map(({ node }) => node))
  brokenLinks = $derived(brokenLinks(this.members))
  /** Nodes that the answering node cannot reach, not even through another node. */
  apart = $derived(this.brokenLinks.length > 0 ? [] : this.members.filter(isApart).map((member) => member.node))
  leader = $derived(this.status?.raft.leader ?? undefined)
  /** Name of the consensus protocol. */
  engine = $derived(ENGINES[this.status?.cluster.consensus ?? ''] ?? '')
  #starts = $derived(this.#known.flatMap(({ started_at }) => (started_at ? Date.parse(started_at) : [])))
  /** Nodes keep their history in memory, so it begins with the one that has run longest. */
  timeline = $derived(timeline(Math.min(...this.#starts), clock.now))
  isolatedFrom = $derived(this.status ? isolatedFrom(this.status) : [])
  /** The members, as each node sees them. */
  perspectives = $derived(live.perspectives?.nodes ?? [])

  /** What one node reports about another. `undefined` if it does not answer. */
  opinion = (by: string, about: string): Member | undefined =>
    this.perspectives.find(({ node }) => node === by)?.members.find(({ node }) => node === about)

  /** Only its two ends know a link, so the links behind a partition are unknown. */
  link = (a: string, b: string): LinkState => {
    const apart = [a, b].filter((node) => this.apart.includes(node))
    if (apart.length > 0 && [a, b].includes(this.status!.node)) return 'cut'
    if (this.members.find(({ node }) => node === a)?.broken_links?.includes(b)) return 'cut'
    const opinions = [this.opinion(a, b), this.opinion(b, a)].filter((opinion) => opinion !== undefined)
    if (opinions.some(isApart)) return 'cut'
    return opinions.length === 0 && apart.length > 0 ? 'unknown' : 'linked'
  }

  isLinked = (a: string, b: string) => this.link(a, b) === 'linked'

  /** Name of a node. Headers and the ids of connections contain its id instead. */
  name = (node: string) => this.#known.find((member) => member.id === node)?.node ?? node

  /** Number of a node's colour, from 0. Other nodes that stop do not change it. */
  colourNumber = (node: string) => this.#known.findIndex((member) => member.node === this.name(node)) % COLOURS

  /** Class with the colour of a node. It is the same on every page. */
  colour = (node: string) => {
    const at = this.colourNumber(node)
    return at < 0 ? '' : `n${at + 1}`
  }
}

export const cluster = new ClusterState()
