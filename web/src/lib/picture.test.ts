import { expect, test } from 'vitest'
import { pairs } from './circle'
import { CHAR_WIDTH, CHARS_MAX, clip, hasLinkLabels, HEIGHT, LINE, SEAT, seats, WIDTH } from './picture'

type Box = [left: number, top: number, right: number, bottom: number]

const overlap = ([a, b]: [Box, Box]) => a[0] < b[2] && b[0] < a[2] && a[1] < b[3] && b[1] < a[3]

test.each([1, 2, 3, 4, 5, 6, 7, 8, 9])('labels of %i nodes overlap nothing, and fit', (count) => {
  const width = CHARS_MAX * CHAR_WIDTH
  const all = seats(count)
  const labels = all.map(({ label: { x, y, anchor } }): Box => {
    const left = x - { start: 0, middle: width / 2, end: width }[anchor]
    return [left, y - 12, left + width, y + LINE + 3]
  })
  const nodes = all.map(({ x, y }): Box => [x - SEAT, y - SEAT, x + SEAT, y + SEAT])
  const times = pairs(hasLinkLabels(count) ? all : []).map(([a, b]): Box => [
    (a.x + b.x) / 2 - 24,
    (a.y + b.y) / 2 - 8,
    (a.x + b.x) / 2 + 24,
    (a.y + b.y) / 2 + 8,
  ])
  expect(pairs([...labels, ...nodes, ...times]).filter(overlap)).toEqual([])
  expect(
    labels.filter(([left, top, right, bottom]) => left < 0 || top < 0 || right > WIDTH || bottom > HEIGHT),
  ).toEqual([])
})

test('long name keeps both ends', () => {
  expect(['n1', 'trine-production-eu-12'].map((name) => clip(name))).toEqual(['n1', 'trine-…-eu-12'])
})
