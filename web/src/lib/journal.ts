// Journal events as rows: what several nodes recorded alike is one row.

import type { JournalEvent } from '../api/types'

/** Time within which the same event on several nodes counts as one. */
const TOGETHER_MS = 2000

export interface JournalRow extends JournalEvent {
  nodes: string[]
  /** The event of each node. */
  events: JournalEvent[]
}

/** Values that differ between nodes, although they record the same. */
const comparable = ({ kind, subject, values: { version: _, ...values } }: JournalEvent) =>
  JSON.stringify([kind, subject, values])

/** Joins the events of several nodes. Keeps the order. */
export function joinEvents(events: JournalEvent[]): JournalRow[] {
  const rows: JournalRow[] = []
  for (const event of events) {
    const isSame = (row: JournalRow) =>
      comparable(row) === comparable(event) &&
      !row.nodes.includes(event.node) &&
      Date.parse(event.at) - Date.parse(row.at) < TOGETHER_MS
    const row = rows.findLast(isSame)
    if (row) {
      row.nodes.push(event.node)
      row.events.push(event)
    } else rows.push({ ...event, nodes: [event.node], events: [event] })
  }
  return rows
}

const DETAILS = ['subscribed', 'unsubscribed', 'pushed', 'notified']

/**
 * Leaves out subscriptions, pushes, changes of other instances, and connections that caused none of the other events. They are
 * many, and seldom explain the state of the subject.
 */
export function mainEvents(events: JournalEvent[]): JournalEvent[] {
  const isConnection = ({ subject }: JournalEvent) => subject.startsWith('connection ')
  const main = events.filter(
    ({ kind, caused_by }) => !DETAILS.includes(kind) && (kind !== 'listed' || caused_by !== undefined),
  )
  const triggers = main.filter((event) => !isConnection(event)).map(({ trigger }) => trigger)
  const causes = new Set(
    triggers.map((trigger) => (trigger.kind === 'connection' ? `connection ${trigger.connection}` : '')),
  )
  return main.filter((event) => !isConnection(event) || causes.has(event.subject))
}

export interface Step {
  at: number
  count: number
}

/** Number of instances that each node listed, as steps in time. */
export function listSteps(events: JournalEvent[]): Map<string, Step[]> {
  const steps = new Map<string, Step[]>()
  for (const { at, node, kind, values } of events) {
    if (kind !== 'listed') continue
    if (!steps.has(node)) steps.set(node, [])
    steps.get(node)!.push({ at: Date.parse(at), count: Number(values.instances) })
  }
  return steps
}
