import { expect, test } from 'vitest'
import { changedLines, splitAtSecrets } from './masked'

const added = (text: string, start: number, end: number) =>
  changedLines('', text, { before: [], after: [{ start, end }] }).map((line) => splitAtSecrets(line!))

test('ranges count code points', () => {
  expect(added('#😀\r\n😀pwd=x😀;b', 9, 11)).toEqual([['#😀'], ['😀pwd=', 'x😀', ';b']])
})

test('a secret can span lines', () => {
  expect(added('pwd=a\\\r\nb\r\nc=1', 4, 9)).toEqual([['pwd=', 'a\\', ''], ['', 'b', ''], ['c=1']])
})

test('a lone CR ends a line', () => {
  expect(added('pwd: a\rb: 1\n', 5, 6)).toEqual([['pwd: ', 'a', ''], ['b: 1']])
})

test('other line ends change no line', () => {
  expect(changedLines('a\r\nb\r\n', 'a\nb\n', { before: [], after: [] })).toEqual([])
})
