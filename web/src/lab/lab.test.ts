import { readdirSync, readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { choicesOf } from './choices'
import { adviceFor } from './compare/advice'
import { range } from './geometry'
import { layoutOf } from './layout'
import { slug, targetOf } from './markdown'
import { textWidth, wrap } from './measure'
import { appliedEntry, copiesOf, entryLook, indexesOf, removedAt } from './panels/logs'
import { Recording } from './recording'
import { packetsOf } from './sandbox/packets'
import { spacetimeOf } from './spacetime'
import { shownMessages, stageOf } from './stage'
import { texts } from './texts'
import type { Trace, TraceEvent } from './trace'

const WORDS = { en: '', zh: '' }

function record(rests: number[], events: TraceEvent[], head: Partial<Trace> = {}): Recording {
  const nodes = range(3).map((at) => ({ id: `n${at + 1}`, colour: at + 1 }))
  const steps = rests.map((at) => ({ at, lines: [], say: WORDS }))
  return new Recording({
    story: 'test',
    title: WORDS,
    seed: 1,
    panel: 'logs',
    hop: 5,
    nodes,
    clients: [],
    steps,
    events,
    text: '',
    failures: [],
    ...head,
  })
}

const message = (at: number, more = {}): TraceEvent => ({
  at,
  kind: 'message',
  from: 'n1',
  to: 'n2',
  type: 'Append',
  end: at + 5,
  fate: 'arrived',
  ...more,
})
const append = (at: number, index: number, term: number, value?: string): TraceEvent => ({
  at,
  kind: 'append',
  node: 'n1',
  index,
  term,
  value,
})

test('both languages of a text have the same values', () => {
  const values = (text: string) => new Set([...text.matchAll(/\{(\w+)\}/g)].map((found) => found[1]))
  for (const [key, [english, chinese]] of Object.entries(texts)) expect(values(chinese), key).toEqual(values(english))
})

test('every text is used', () => {
  const files = readdirSync('src/lab', { recursive: true, encoding: 'utf8' }).filter(
    (name) => /\.(svelte|ts)$/.test(name) && !/(texts|test)\.ts$/.test(name),
  )
  const code = files.map((name) => readFileSync(`src/lab/${name}`, 'utf8')).join('\n')
  const isUsed = (key: string) =>
    [`'${key}'`, `"${key}"`, `\`${key.split('.')[0]}.\${`, `}.${key.split('.')[1]}\``].some((form) =>
      code.includes(form),
    )
  expect(Object.keys(texts).filter((key) => !isUsed(key))).toEqual([])
})

test('rewinding restores a removed entry', () => {
  const recording = record(
    [10, 20, 30],
    [
      append(5, 7, 1, 'bob'),
      { at: 15, kind: 'truncate', node: 'n1', index: 7 },
      append(15, 7, 2, 'tom'),
      { at: 18, kind: 'commit', node: 'n1', index: 7 },
    ],
  )
  const [last, second, first] = [2, 1, 0].map((step) => recording.stateAt(step).nodes[0])
  expect([first, second, last].map((node) => entryLook(node, node.log.get(7)!))).toEqual(['dashed', 'solid', 'tinted'])
  expect([first.log.get(7)?.value, removedAt(first, 7), appliedEntry(first)]).toEqual(['bob', undefined, undefined])
  expect([removedAt(last, 7)?.value, appliedEntry(last)?.value]).toEqual(['bob', 'tom'])
})

test('window of the log follows the newest entry', () => {
  const recording = record(
    [1, 20],
    range(20).map((at) => append(at, at + 30, 1)),
  )
  expect(indexesOf(recording, recording.stateAt(0), 4)).toEqual([30, 31, 32, 33])
  expect(indexesOf(recording, recording.stateAt(1), 4)).toEqual([46, 47, 48, 49])
})

test('answer is unknown before its time', () => {
  const recording = record(
    [10],
    [
      { at: 1, kind: 'request', id: 1, client: 'Bob', node: 'n1', text: 'read' },
      { at: 8, kind: 'answer', id: 1, outcome: 'ok' },
    ],
  )
  expect([7, 8].map((now) => recording.stateAt(0, now).calls[0].answer?.outcome)).toEqual([undefined, 'ok'])
  expect(recording.clients).toEqual([{ id: 'Bob', node: 'n1' }])
})

test('stopped leader does not lead', () => {
  const recording = record(
    [30],
    [
      { at: 10, kind: 'role', node: 'n1', role: 'leader' },
      { at: 20, kind: 'process', node: 'n1', state: 'stopped' },
    ],
  )
  expect(recording.leads('n1', 30)).toMatchObject([{ at: 10, until: 20 }])
})

test('hop is stretched, a wait squeezed, and a heartbeat ignored', () => {
  const { pace } = record([5, 60_000], [message(0), message(1000, { routine: true })])
  expect(pace.screen(5)).toBeCloseTo(0.7)
  expect(pace.screen(60_000)).toBeCloseTo(0.7 + 1.6)
  expect(pace.share(5)).toBe(0.5)
  expect(pace.timeOfShare(pace.share(1234))).toBeCloseTo(1234)
})

test('message with a value outlasts later ones in its step', () => {
  const recording = record(
    [30, 40],
    [message(0, { value: 'bob' }), message(10), message(20, { to: 'n3', routine: true })],
  )
  expect(shownMessages(recording.stateAt(0), false).map(({ at }) => at)).toEqual([0])
  expect(shownMessages(recording.stateAt(0), true).map(({ at }) => at)).toEqual([0, 20])
  expect(shownMessages(recording.stateAt(1), true)).toEqual([])
})

test('step shows and names every message that it waits for, and no other', () => {
  const recording = record(
    [10, 30],
    [
      message(0, { type: 'TRUNC', awaited: [5] }),
      message(0, { type: 'PROPOSAL', value: 'c' }),
      message(8, { type: 'NEWLEADER', awaited: [8] }),
      message(20, { type: 'COMMIT' }),
    ],
  )
  for (const width of [358, 752]) {
    const names = (step: number) =>
      stageOf(recording, recording.stateAt(step), layoutOf(recording, width), false).tags.map(({ text }) => text)
    expect([names(0), names(1)]).toEqual([['TRUNC', 'NEWLEADER'], ['COMMIT']])
  }
})

test('no earlier message seems to pass a cut', () => {
  const recording = record([10], [message(0), { at: 6, kind: 'network', sides: [], cut: [['n1', 'n2']] }])
  expect([5, 10].map((now) => shownMessages(recording.stateAt(0, now), false).length)).toEqual([1, 0])
})

test('copy on a non-voter does not count', () => {
  const recording = record([10], [{ at: 0, kind: 'voter', node: 'n1', votes: false }, append(5, 7, 1)])
  expect(copiesOf(recording.stateAt(0), 7)).toEqual([])
})

test('broken link has a mark, unless a wall crosses it', () => {
  const recording = record(
    [1, 2],
    [
      { at: 1, kind: 'network', sides: [], cut: [['n1', 'n2']] },
      {
        at: 2,
        kind: 'network',
        sides: [['n1'], ['n2', 'n3']],
        cut: [
          ['n1', 'n2'],
          ['n1', 'n3'],
        ],
      },
    ],
  )
  expect(
    [0, 1].map(
      (step) =>
        stageOf(recording, recording.stateAt(step), layoutOf(recording, 752), false).links.filter(({ gap }) => gap)
          .length,
    ),
  ).toEqual([1, 0])
})

test('link of a protocol page leads only to what the lab has', () => {
  const stories = [{ story: 'sally', group: 'raft' as const, title: WORDS }]
  const target = (href: string) =>
    targetOf(href, 'docs/zh/protocols/paxos.md', { stories, hasComparison: false, hasSandbox: false })
  expect(target('../../../crates/lab/lab/stories/sally.txt')).toEqual({ kind: 'lab', href: '#/lab/sally' })
  expect(target('raft.md#a-b')).toEqual({ kind: 'lab', href: '#/lab/sally?read=page&section=a-b' })
  expect(target('../reference/cache.md#a')).toEqual({ kind: 'file', path: 'docs/zh/reference/cache.md' })
  for (const href of ['zab.md', 'comparison.md', 'sandbox.md', 'javascript:alert(1)'])
    expect(target(href).kind).toBe('file')
  expect(['Raft, Multi-Paxos and `ZAB`', '扩展'].map(slug)).toEqual(['raft-multi-paxos-and-zab', '扩展'])
})

test('link of a protocol page leads to the manual on its site', () => {
  const reach = { stories: [], hasComparison: false, hasSandbox: false, manual: '../' }
  const target = (href: string) => targetOf(href, 'docs/zh/protocols/paxos.md', reach)
  expect(target('../reference/cache.md#a')).toEqual({ kind: 'web', href: '../zh/reference/cache.html#a' })
  expect(target('README.md')).toEqual({ kind: 'web', href: '../zh/protocols/index.html' })
  expect(target('../../../crates/lab/README.md')).toEqual({ kind: 'file', path: 'crates/lab/README.md' })
})

test.each([1, 2, 3, 7, 24])('drawings of %i nodes have finite coordinates', (count) => {
  const nodes = range(count).map((at) => ({ id: `n${at + 1}` }))
  const split: TraceEvent = {
    at: 0,
    kind: 'network',
    sides: [['n1'], nodes.slice(1).map(({ id }) => id)],
    cut: [['n1', 'n2']],
  }
  const recording = record([0], count > 1 ? [split, message(0, { end: 0, fate: 'lost' })] : [], {
    nodes,
    clients: [{ id: 'Bob', node: 'n1' }],
  })
  for (const width of [358, 752]) {
    const drawings = [stageOf, spacetimeOf].map((draw) =>
      draw(recording, recording.stateAt(0), layoutOf(recording, width), true),
    )
    expect(JSON.stringify(drawings)).not.toMatch(/NaN|Infinity|null/)
  }
})

test('menu offers only what is possible', () => {
  const recording = record(
    [1],
    [
      { at: 0, kind: 'process', node: 'n1', state: 'stopped' },
      { at: 0, kind: 'network', sides: [], cut: [['n3', 'n2']] },
    ],
  )
  const lines = (...ids: string[]) => choicesOf(recording.stateAt(0), ids, 'write {node} eve').map(([, line]) => line)
  expect(lines('n1')).toEqual(['start n1', 'heal'])
  expect(lines('n2', 'n3')).toEqual(['heal n2 n3', 'heal'])
  expect(lines('n2')).toContain('write n2 eve')
})

test('wrapped text fits its width', () => {
  expect(wrap('sally · bounded 120ms', 110, 2)).toEqual(['sally · bounded', '120ms'])
  expect(wrap('一二三，四', 36, 3)).toEqual(['一二', '三，四'])
  expect(textWidth(wrap('x'.repeat(50), 100, 2)[0])).toBeLessThanOrEqual(100)
})

test('every combination of answers has its advice', () => {
  const advice = range(8).map((bits) =>
    adviceFor({ keeps_all: bits > 3, writes_alone: bits % 4 > 1, fits: bits % 2 > 0 }),
  )
  expect(advice).toEqual([
    'gossip',
    'gossip',
    'elsewhere',
    'distro',
    'linearizable',
    'raft',
    'impossible',
    'impossible',
  ])
  expect(adviceFor({ keeps_all: true, fits: true })).toBe('open')
})

test('acceptances of one value in different ballots are not added up', () => {
  const accept = (node: string, ballot: number): TraceEvent => ({
    at: 1,
    kind: 'append',
    node,
    index: 5,
    term: 3,
    ballot,
    value: 'milk',
  })
  const recording = record([10], [accept('n1', 4), accept('n2', 3), accept('n3', 3)])
  expect(copiesOf(recording.stateAt(0), 5)).toEqual([
    { term: 3, count: 2 },
    { term: 4, count: 1 },
  ])
})

test.each(['held', 'lost'])('%s message has its own sign in each drawing', (fate) => {
  const recording = record([7], [message(1, { fate })])
  const view = [recording, recording.stateAt(0), layoutOf(recording, 800), false] as const
  const marks = [...stageOf(...view).arrows, ...spacetimeOf(...view).arrows, ...packetsOf(...view)]
  expect(marks.map(({ stop }) => stop)).toEqual([fate, fate, fate])
})
