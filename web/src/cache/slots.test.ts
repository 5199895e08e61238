import { expect, test } from 'vitest'
import { rangeSquares, SIDE, slotSquare } from './slots'

test('successive slots are neighbours', () => {
  const squares = Array.from({ length: SIDE * SIDE }, (_, slot) => slotSquare(slot))
  const steps = squares.slice(1).map(({ x, y }, at) => Math.abs(x - squares[at].x) + Math.abs(y - squares[at].y))
  expect(new Set(steps)).toEqual(new Set([1]))
})

test('squares cover exactly the slots of a range', () => {
  const [from, to] = [5461, 10_922]
  const cells = rangeSquares(from, to).flatMap(({ x, y, size }) =>
    Array.from({ length: size * size }, (_, at) => `${x + (at % size)} ${y + Math.floor(at / size)}`),
  )
  const slots = Array.from({ length: to - from + 1 }, (_, at) => slotSquare(from + at)).map(({ x, y }) => `${x} ${y}`)
  expect(cells.toSorted()).toEqual(slots.toSorted())
  expect(rangeSquares(0, SIDE * SIDE - 1)).toEqual([{ x: 0, y: 0, size: SIDE }])
})
