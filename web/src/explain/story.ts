// Layout of an explanation: a lane for each participant, time runs down, arrows lead from a cause to its effect.

import type { EventId, Trigger } from '../api/types'
import type { JournalRow } from '../lib/journal'

/** Time without events after which it is left out. */
const PAUSE_MS = 300_000

/** Lane of clients, whose connections cause events. */
export const CLIENT_LANE = 'client'

export interface StoryPause {
  pause_ms: number
  /** Number of events in this time that the story leaves out. */
  hidden: number
}
export type StoryRow = JournalRow | StoryPause

export const isPause = (row: StoryRow): row is StoryPause => 'pause_ms' in row

/** Lane from which an event was triggered, if that is not the lane of the event itself. */
export function triggerLane({ trigger, nodes }: { trigger: Trigger; nodes: string[] }): string | undefined {
  if (trigger.kind === 'connection') return CLIENT_LANE
  return trigger.kind === 'message' && !nodes.includes(trigger.from) ? trigger.from : undefined
}

/** Rows with the pauses between them. `complete` also contains the rows that the story leaves out. */
export function storyRows(rows: JournalRow[], complete: JournalRow[]): StoryRow[] {
  const times = complete.map(({ at }) => Date.parse(at))
  return rows.flatMap((row, at): StoryRow[] => {
    const [from, to] = [Date.parse(rows[Math.max(0, at - 1)].at), Date.parse(row.at)]
    if (to - from <= PAUSE_MS) return [row]
    return [{ pause_ms: to - from, hidden: times.filter((time) => time > from && time < to).length }, row]
  })
}

export function storyLanes(rows: StoryRow[], nodes: string[]): string[] {
  const used = new Set(
    rows.flatMap((row) =>
      isPause(row) ? [] : [...row.nodes, ...[triggerLane(row)].filter((lane) => lane !== undefined)],
    ),
  )
  const others = [...used].filter((lane) => lane !== CLIENT_LANE && !nodes.includes(lane))
  return [...(used.has(CLIENT_LANE) ? [CLIENT_LANE] : []), ...nodes.filter((node) => used.has(node)), ...others]
}

export interface Arrow {
  fromLane: number
  toLane: number
  /** Row of the cause. It is the row of the event itself if a client or a message caused it. */
  fromRow: number
}

/** Row that contains an event of a node. */
const rowOf = (rows: StoryRow[], { node, id }: EventId) =>
  rows.findIndex((row) => !isPause(row) && row.events.some((event) => event.node === node && event.id === id))

/** Arrows to an event. One that reaches several lanes goes on from each lane to the next. */
export function storyArrows(rows: StoryRow[], at: number, lanes: string[]): Arrow[] {
  const row = rows[at]
  if (isPause(row)) return []
  const caused = row.events.flatMap(({ node, caused_by }): Arrow[] => {
    const fromRow = caused_by ? rowOf(rows, caused_by) : -1
    return fromRow < 0 || fromRow === at
      ? []
      : [{ fromLane: lanes.indexOf(caused_by!.node), toLane: lanes.indexOf(node), fromRow }]
  })
  const from = triggerLane(row)
  if (caused.length > 0 || !from) return caused
  const start = lanes.indexOf(from)
  const targets = row.nodes.map((node) => lanes.indexOf(node)).sort((a, b) => a - b)
  const chain = (side: number[]) =>
    side.map((toLane, index): Arrow => ({ fromLane: index === 0 ? start : side[index - 1], toLane, fromRow: at }))
  return [...chain(targets.filter((lane) => lane > start)), ...chain(targets.filter((lane) => lane < start).reverse())]
}
