import { expect, test } from 'vitest'
import type { JournalEvent, Trigger } from '../api/types'
import { describeSource } from './event_text'
import { type JournalRow, joinEvents, listSteps, mainEvents } from './journal'
import { isPause, storyArrows, storyLanes, storyRows } from '../explain/story'

const LOG_ENTRY: Trigger = { kind: 'log-entry', index: 4 }
const connection = (id: string): Trigger => ({ kind: 'connection', connection: id })

function event(second: number, node: string, kind: string, more: Partial<JournalEvent> = {}): JournalEvent {
  const at = new Date(Date.UTC(2026, 0, 1, 12, 0, second)).toISOString()
  return { id: `${second}`, at, node, subject: 's', what: '', cause: '', kind, values: {}, trigger: LOG_ENTRY, ...more }
}

test('same event of several nodes is one row', () => {
  const listed = (second: number, node: string, version: number) =>
    event(second, node, 'listed', { values: { instances: 1, version } })
  const events = [listed(1, 'n1', 5), listed(1, 'n2', 6), listed(9, 'n1', 7)]
  expect(joinEvents(events).map(({ nodes }) => nodes)).toEqual([['n1', 'n2'], ['n1']])
  expect(listSteps(events).get('n1')).toHaveLength(2)
})

test('connection is shown only if it caused something', () => {
  const closed = (id: string) => event(1, 'n1', 'closed', { trigger: connection(id), subject: `connection ${id}` })
  const events = [
    event(1, 'n1', 'registered', { trigger: connection('1-a-7') }),
    closed('1-a-7'),
    closed('1-a-8'),
    event(2, 'n1', 'subscribed'),
  ]
  expect(mainEvents(events).map(({ subject }) => subject)).toEqual(['s', 'connection 1-a-7'])
})

test('pause of a story counts the events that are left out', () => {
  const [first, hidden, last] = joinEvents([
    event(1, 'n1', 'registered'),
    event(200, 'n1', 'listed'),
    event(400, 'n1', 'deregistered'),
  ])
  const pause = (complete: JournalRow[]) => storyRows([first, last], complete).find(isPause)?.hidden
  expect([pause([first, last]), pause([first, hidden, last])]).toEqual([0, 1])
})

test('source of an event does not look like its result', () => {
  const source = (kind: string, trigger: Trigger) => describeSource({ kind, trigger })
  expect(source('pushed', { kind: 'deadline' })).toBe('')
  expect(source('became-unhealthy', connection('1-a-7'))).toBe('')
  expect(source('registered', connection('1-a-7'))).toBe('through connection n1#7')
})

test('story has arrows from the cause to each lane', () => {
  const events = joinEvents([
    event(1, 'n2', 'registered', { trigger: connection('2-a-7') }),
    event(400, 'n1', 'adopted', { trigger: { kind: 'message', from: 'n2' } }),
    event(400, 'n3', 'adopted', { trigger: { kind: 'message', from: 'n2' } }),
    event(401, 'n3', 'listed', { caused_by: { node: 'n3', id: '400' } }),
  ])
  const rows = storyRows(events, events)
  expect(rows.map(isPause)).toEqual([false, true, false, false])
  const lanes = storyLanes(rows, ['n1', 'n2', 'n3', 'n4'])
  expect(lanes).toEqual(['client', 'n1', 'n2', 'n3'])
  expect(storyArrows(rows, 0, lanes)).toEqual([{ fromLane: 0, toLane: 2, fromRow: 0 }])
  expect(storyArrows(rows, 2, lanes)).toEqual([
    { fromLane: 2, toLane: 3, fromRow: 2 },
    { fromLane: 2, toLane: 1, fromRow: 2 },
  ])
  expect(storyArrows(rows, 3, lanes)).toEqual([{ fromLane: 3, toLane: 3, fromRow: 2 }])
})
