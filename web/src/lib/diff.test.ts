import { expect, test } from 'vitest'
import { diffLines, displayedDiff, merge } from './diff'

const signs = { same: ' ', plus: '+', minus: '-' }
const show = (before: string, after: string) =>
  diffLines(before, after)
    .map(({ kind, text }) => signs[kind] + text)
    .join('\n')

test('diff keeps common lines', () => {
  expect(show('a\nb\nc\nd', 'a\nc\nx\nd')).toBe(' a\n-b\n c\n+x\n d')
  expect(show('', 'a')).toBe('+a')
  expect(show('a', 'a')).toBe(' a')
})

test.each([
  ['a\n', 'b\n', ['-a', '+b']],
  ['', 'a\n', ['+a']],
  ['', '\n', ['+']],
  ['a', 'a\n', [' a', '+']],
  ['a\n\n', 'a\n', [' a', ' ', '-']],
])('a final line break is displayed only as a difference: %j to %j', (before, after, lines) => {
  expect(displayedDiff(before, after).map(({ kind, text }) => signs[kind] + text)).toEqual(lines)
})

test('merge joins changes of different lines', () => {
  const base = 'a\nb\nc\nd\ne'
  expect(merge(base, 'A\nb\nc\nd\ne', 'a\nb\nc\nd\nE\nf')).toBe('A\nb\nc\nd\nE\nf')
  expect(merge(base, 'b\nc\nd\ne', base)).toBe('b\nc\nd\ne')
  expect(merge(base, base, 'a')).toBe('a')
})

test('merge refuses different changes of the same lines', () => {
  expect(merge('a\nb\nc', 'a\nx\nc', 'a\ny\nc')).toBeUndefined()
  expect(merge('a', 'a\nx', 'a\ny')).toBeUndefined()
  expect(merge('a\nb\nc', 'a\nx\nc', 'a\nx\nc')).toBe('a\nx\nc')
})

const numbered = (length: number) => Array.from({ length }, (_, at) => `key${at}=1`).join('\n')

test.each([2100, 20_000])('a line at each end of %i lines is two changes, and merges', (length) => {
  const base = numbered(length)
  const mine = `first\n${base}\nlast`
  expect(diffLines(base, mine).filter(({ kind }) => kind !== 'same')).toEqual([
    { kind: 'plus', text: 'first' },
    { kind: 'plus', text: 'last' },
  ])
  const change = (text: string) => text.replace('key1000=1', 'key1000=2')
  expect(merge(base, mine, change(base))).toBe(change(mine))
})

test('merge takes an insertion of any length', () => {
  const added = numbered(200_000)
  expect(merge('a\nb\nc', `a\nb\nc\n${added}`, 'A\nb\nc')).toBe(`A\nb\nc\n${added}`)
})
