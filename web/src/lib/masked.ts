// Lays the server's ranges of secrets over a text. This protects a shared screen, and is no access control.

import type { ContentSecrets, SecretRange } from '../api/types'
import { displayedDiff, type Line } from './diff'

/** Unchanged lines around a change. */
const CONTEXT = 3

export interface Masked {
  text: string
  /** Counted in code points. */
  secrets?: SecretRange[]
}

export interface MaskedLine extends Required<Masked> {
  number: number
  endsWithCr: boolean
}

export type ChangedLine = MaskedLine & Pick<Line, 'kind'>

/** Text as an alternating list: open text at even positions, secrets at odd ones. */
export function splitAtSecrets({ text, secrets = [] }: Masked): string[] {
  const characters = [...text]
  const starts = [0, ...secrets.flatMap(({ start, end }) => [start, end])]
  return starts.map((start, at) => characters.slice(start, starts[at + 1]).join(''))
}

function splitLines(content: string, ranges: SecretRange[]): MaskedLine[] {
  const lines: MaskedLine[] = []
  let offset = 0
  let next = 0
  for (const [, text, lineEnd] of content.matchAll(/([^\r\n]*)(\r\n?|\n|)/g)) {
    const { length } = [...text]
    const secrets: SecretRange[] = []
    while (next < ranges.length && ranges[next].end <= offset) next++
    for (let at = next; at < ranges.length && ranges[at].start < offset + length; at++) {
      secrets.push({ start: Math.max(ranges[at].start - offset, 0), end: Math.min(ranges[at].end - offset, length) })
    }
    lines.push({ text, secrets, number: lines.length + 1, endsWithCr: lineEnd === '\r' })
    if (lineEnd === '') break
    offset += length + lineEnd.length
  }
  return lines
}

/** The lines that differ, whatever their ends, with their context. `undefined` stands for a part that is left out. */
export function changedLines(before: string, after: string, secrets: ContentSecrets): (ChangedLine | undefined)[] {
  const old = splitLines(before, secrets.before).values()
  const current = splitLines(after, secrets.after).values()
  const withLf = (text: string) => text.replace(/\r\n?/g, '\n')
  const lines = displayedDiff(withLf(before), withLf(after)).map(({ kind }) => {
    if (kind === 'same') old.next()
    return { kind, ...(kind === 'minus' ? old : current).next().value! }
  })
  const isNear = lines.map((_, at) =>
    lines.slice(Math.max(at - CONTEXT, 0), at + CONTEXT + 1).some(({ kind }) => kind !== 'same'),
  )
  if (!isNear.includes(true)) return []
  return lines.flatMap((line, at) => (isNear[at] ? [line] : at === 0 || isNear[at - 1] ? [undefined] : []))
}
