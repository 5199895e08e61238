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
