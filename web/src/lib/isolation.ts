// A node that reaches no majority cannot tell whether the others have a leader. The console must not claim that they have none.

import type { Status } from '../api/types'

/** The voters that the answering node cannot reach, if that explains why it knows no leader. Otherwise none. */
export function isolatedFrom({ raft, unreachable }: Pick<Status, 'raft' | 'unreachable'>): string[] {
  const isIsolated = !raft.leader && 2 * unreachable.length >= raft.voters.length
  return isIsolated ? unreachable.toSorted((a, b) => a.localeCompare(b, 'en', { numeric: true })) : []
}
