// Differences between two versions of a text, by lines.

import { diffArrays } from 'diff'

export interface Line {
  kind: 'same' | 'plus' | 'minus'
  text: string
}

/** Changed lines: `start` to `end` of the old text became `lines`. */
export interface Hunk {
  start: number
  end: number
  lines: string[]
}

/** Shuffled lines would block the page. After this time, all between the first and the last change counts as replaced. */
const TIMEOUT_MS = 500

const split = (text: string) => (text === '' ? [] : text.split('\n'))
const marked = (kind: Line['kind'], lines: string[]) => lines.map((text): Line => ({ kind, text }))

export function diffLines(before: string, after: string): Line[] {
  const [old, next] = [split(before), split(after)]
  const shorter = Math.min(old.length, next.length)
  let start = 0
  while (start < shorter && old[start] === next[start]) start++
  let end = 0
  while (start + end < shorter && old.at(-1 - end) === next.at(-1 - end)) end++
  return [
    ...marked('same', old.slice(0, start)),
    ...changedLines(old.slice(start, old.length - end), next.slice(start, next.length - end)),
    ...marked('same', old.slice(old.length - end)),
  ]
}

function changedLines(old: string[], next: string[]): Line[] {
  const changes = diffArrays(old, next, { timeout: TIMEOUT_MS })
  if (!changes) return [...marked('minus', old), ...marked('plus', next)]
  return changes.flatMap(({ added, removed, value }) => marked(added ? 'plus' : removed ? 'minus' : 'same', value))
}

/** Like `diffLines`, but a final line break starts an empty line only if that is a difference. */
export function displayedDiff(before: string, after: string): Line[] {
  const lines = diffLines(before, after)
  const last = lines.at(-1)
  const isFinalBreak = last?.text === '' && (last.kind === 'same' || before === '' || after === '')
  return isFinalBreak ? lines.slice(0, -1) : lines
}

export function hunks(before: string, after: string): Hunk[] {
  const found: Hunk[] = []
  let at = 0
  let current: Hunk | undefined
  for (const { kind, text } of diffLines(before, after)) {
    if (kind === 'same') {
      current = undefined
      at++
      continue
    }
    if (!current) found.push((current = { start: at, end: at, lines: [] }))
    if (kind === 'minus') current.end = ++at
    else current.lines.push(text)
  }
  return found
}

const touches = (a: Hunk, b: Hunk) => a.start <= b.end && b.start <= a.end
const equals = (a: Hunk, b: Hunk) => a.start === b.start && a.end === b.end && a.lines.join('\n') === b.lines.join('\n')

/** Joins two changes of the same text. Returns `undefined` if both changed the same lines in different ways. */
export function merge(base: string, mine: string, theirs: string): string | undefined {
  const [own, other] = [hunks(base, mine), hunks(base, theirs)]
  const added = other.filter((hunk) => !own.some((one) => equals(one, hunk)))
  if (added.some((hunk) => own.some((one) => touches(one, hunk)))) return undefined
  const lines = split(base)
  const parts: string[][] = []
  let at = 0
  for (const hunk of [...own, ...added].sort((a, b) => a.start - b.start)) {
    parts.push(lines.slice(at, hunk.start), hunk.lines)
    at = hunk.end
  }
  return [...parts, lines.slice(at)].flat().join('\n')
}
