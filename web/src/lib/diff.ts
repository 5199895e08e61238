// Differences between two versions of a text, by lines.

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

/** Above this many pairs of lines, the changed part is shown as replaced as a whole. */
const PAIRS_MAX = 4_000_000

const split = (text: string) => (text === '' ? [] : text.split('\n'))

/** Lengths of the longest common subsequences of all ends of both texts. */
function commonLengths(a: string[], b: string[]): Uint32Array[] {
  const common = Array.from({ length: a.length + 1 }, () => new Uint32Array(b.length + 1))
  for (let i = a.length - 1; i >= 0; i--) {
    for (let j = b.length - 1; j >= 0; j--) {
      common[i][j] = a[i] === b[j] ? common[i + 1][j + 1] + 1 : Math.max(common[i + 1][j], common[i][j + 1])
    }
  }
  return common
}

function diffMiddle(a: string[], b: string[]): Line[] {
  const line =
    (kind: Line['kind']) =>
    (text: string): Line => ({ kind, text })
  if (a.length * b.length > PAIRS_MAX) return [...a.map(line('minus')), ...b.map(line('plus'))]
  const common = commonLengths(a, b)
  const lines: Line[] = []
  let [i, j] = [0, 0]
  while (i < a.length || j < b.length) {
    if (i < a.length && j < b.length && a[i] === b[j]) {
      lines.push(line('same')(a[i++]))
      j++
    } else if (i < a.length && (j >= b.length || common[i + 1][j] >= common[i][j + 1]))
      lines.push(line('minus')(a[i++]))
    else lines.push(line('plus')(b[j++]))
  }
  return lines
}

export function diffLines(before: string, after: string): Line[] {
  const [a, b] = [split(before), split(after)]
  let start = 0
  while (start < a.length && start < b.length && a[start] === b[start]) start++
  let end = 0
  while (end < a.length - start && end < b.length - start && a.at(-1 - end) === b.at(-1 - end)) end++
  const same = (lines: string[]) => lines.map((text): Line => ({ kind: 'same', text }))
  return [
    ...same(a.slice(0, start)),
    ...diffMiddle(a.slice(start, a.length - end), b.slice(start, b.length - end)),
    ...same(a.slice(a.length - end)),
  ]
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
  for (const { start, end, lines: text } of [...own, ...added].sort((a, b) => b.start - a.start))
    lines.splice(start, end - start, ...text)
  return lines.join('\n')
}
