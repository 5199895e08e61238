// A node that reaches no majority cannot tell whether the others have a leader. The console must not claim that they have none.

import type { Member, Status } from '../api/types'

/** The voters that the answering node cannot reach, if that explains why it knows no leader. Otherwise none. */
export function isolatedFrom({ raft, unreachable }: Pick<Status, 'raft' | 'unreachable'>): string[] {
  const isIsolated = !raft.leader && 2 * unreachable.length >= raft.voters.length
  return isIsolated ? unreachable.toSorted((a, b) => a.localeCompare(b, 'en', { numeric: true })) : []
}

/** Pairs of nodes without a link. None if a node is cut off altogether, which matters more. */
export function brokenLinks(members: Pick<Member, 'node' | 'state' | 'broken_links'>[]): [string, string][] {
  const isCutOff = ({ state, broken_links = [] }: (typeof members)[number]) =>
    state !== 'alive' || broken_links.length >= members.length - 1
  if (members.some(isCutOff)) return []
  return members.flatMap(({ node, broken_links = [] }) =>
    broken_links.filter((other) => node < other).map((other): [string, string] => [node, other]),
  )
}
