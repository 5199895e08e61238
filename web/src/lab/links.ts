// Addresses in the lab: `#/lab/STORY?step=9&view=spacetime`, `#/lab/compare?nodes=5&network=lan`, `#/lab/compare/FAULT/PROTOCOL`.

import { format, router } from '../lib/router.svelte'
import type { Setup } from './trace'

export const COMPARE = 'compare'
export const SANDBOX = 'sandbox'
export const SIZES = [3, 5, 7]
export const NETWORKS = ['lan', 'wan'] as const

export const storyLink = (story: string) => format({ page: 'lab', parts: [story], query: new URLSearchParams() })

/** Link from the current step to the story's protocol page or source file; without a name, back to the step. */
export function readingLink(name?: 'page' | 'source') {
  const query = new URLSearchParams(router.route.query)
  query.delete('section')
  if (name) query.set('read', name)
  else query.delete('read')
  return format({ ...router.route, query })
}

/** Whether the comparison includes Trine's stale-read fallback. */
export const showsStaleReads = () => router.route.query.get('reads') === 'stale'

/** Link to the comparison, or to a cell with the ids of its fault and protocol. */
export function compareLink({ nodes, network }: Setup, ...cell: string[]) {
  const query = new URLSearchParams({ nodes: String(nodes), network })
  if (showsStaleReads()) query.set('reads', 'stale')
  return format({ page: 'lab', parts: [COMPARE, ...cell], query })
}

export function currentSetup(): Setup {
  const { query } = router.route
  return {
    nodes: SIZES.find((nodes) => String(nodes) === query.get('nodes')) ?? 5,
    network: query.get('network') === 'wan' ? 'wan' : 'lan',
  }
}
