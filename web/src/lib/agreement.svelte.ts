// When each node listed other instances than the others during the last hour.

import { live } from '../api/live.svelte'

export interface Span {
  node: string
  from: number
  /** Absent while it lasts. */
  to?: number
}

/** Times from `start` on in which a node agreed. `differed` is sorted. */
export function agreedTimes(differed: Span[], start: number, now: number): [from: number, to: number][] {
  const starts = [start, ...differed.map(({ to }) => Math.max(start, to ?? now))]
  const ends = [...differed.map(({ from }) => from), now]
  return starts.map((from, at): [number, number] => [from, ends[at]]).filter(([from, to]) => from < to)
}

class AgreementState {
  data = $derived(live.agreement)
  /** All differences, oldest first. */
  spans = $derived(
    (this.data?.nodes ?? [])
      .flatMap(({ node, differed }) =>
        differed.map(({ from, to }): Span => ({ node, from: Date.parse(from), to: to ? Date.parse(to) : undefined })),
      )
      .sort((a, b) => a.from - b.from),
  )
  /** Nodes that differ now. */
  differing = $derived(this.spans.filter(({ to }) => to === undefined).map(({ node }) => node))
}

export const agreement = new AgreementState()
