// The logs of the nodes, side by side. An entry has the colour of the leader that made it.

import { clamp, distinct, range } from '../geometry'
import type { Entry, NodeState, Recording, State } from '../recording'
import { t } from '../text'

/** A shorter log is followed by empty cells. */
const COLUMNS_MIN = 3

/** At most `columns` indexes. They follow the newest entry. */
export function indexesOf(recording: Recording, { nodes }: State, columns: number): number[] {
  const all = distinct(recording.events('append').map(({ index }) => index))
  if (all.length === 0) return []
  const first = Math.min(...all)
  const count = Math.min(columns, Math.max(COLUMNS_MIN, Math.max(...all) - first + 1))
  const newest = Math.max(first, ...nodes.flatMap(({ log }) => [...log.keys()]))
  return range(count).map((at) => clamp(newest - count + 1, first, newest) + at)
}

export const termHue = (recording: Recording, term: number) =>
  recording.hue(recording.events('role').find((event) => event.role === 'leader' && event.term === term)?.node)

export const entryText = ({ value, internal }: Entry) => value ?? t(internal ? 'logs.internal' : 'logs.empty')

/** The numbers that the protocol stores with an entry. */
export function stampText({ term, ballot, counter }: Entry, isRoomy: boolean) {
  if (counter !== undefined) return `${isRoomy ? 'zxid ' : ''}${term}:${counter}`
  if (ballot !== undefined) return isRoomy ? t('stage.ballot', { term: ballot }) : `b${ballot}`
  return isRoomy ? t('stage.term', { term }) : `t${term}`
}

/** Whether a node that lacks this entry has a later one. */
export const isGap = ({ log }: NodeState, index: number) => [...log.keys()].some((later) => later > index)

export function entryLook({ commit, earlierCommit, skipped }: NodeState, { index, value }: Entry) {
  return index > commit ? 'dashed' : value && index > earlierCommit && !skipped.includes(index) ? 'solid' : 'tinted'
}

/** The entry that a node has removed at an index, unless it has the same one again. */
export const removedAt = ({ removed, log }: NodeState, index: number) =>
  removed.findLast((entry) => entry.index === index && entry.term !== log.get(index)?.term)

/** The newest committed entry with a value that has taken effect. */
export function appliedEntry({ log, commit, skipped }: NodeState): Entry | undefined {
  return [...log.values()]
    .filter(({ index, value }) => value && index <= commit && !skipped.includes(index))
    .sort((a, b) => a.index - b.index)
    .at(-1)
}

/** Number of voters that have the entry at an index, by term. Paxos counts by ballot, because only a majority within one ballot chooses a value. */
export function copiesOf({ nodes }: State, index: number) {
  const entries = nodes.filter(({ isVoter }) => isVoter).flatMap(({ log }) => log.get(index) ?? [])
  const terms = entries.map(({ ballot, term }) => ballot ?? term).sort((a, b) => a - b)
  return distinct(terms).map((term) => ({ term, count: terms.filter((each) => each === term).length }))
}
