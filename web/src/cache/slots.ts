// The 16384 hash slots as a square of 128 × 128. Along a Hilbert curve, successive slots form one area.

export const SIDE = 128

export interface Square {
  x: number
  y: number
  size: number
}

/** Position of a slot. */
export function slotSquare(slot: number): Square {
  let [x, y] = [0, 0]
  for (let size = 1, rest = slot; size < SIDE; size *= 2, rest >>= 2) {
    const right = 1 & (rest >> 1)
    const up = 1 & (rest ^ right)
    if (up === 0) [x, y] = right === 1 ? [size - 1 - y, size - 1 - x] : [y, x]
    x += size * right
    y += size * up
  }
  return { x, y, size: 1 }
}

/** Few squares that cover a range of slots. Each aligned run of 4ⁿ slots fills a square. */
export function rangeSquares(from: number, to: number): Square[] {
  const squares = []
  for (let slot = from; slot <= to;) {
    let size = 1
    while (slot % (4 * size * size) === 0 && slot + 4 * size * size - 1 <= to) size *= 2
    const { x, y } = slotSquare(slot)
    squares.push({ x: x - (x % size), y: y - (y % size), size })
    slot += size * size
  }
  return squares
}

/** Outline of ranges of slots, as a path of SVG. */
export const rangesPath = (ranges: [number, number][]) =>
  ranges
    .flatMap(([from, to]) => rangeSquares(from, to))
    .map(({ x, y, size }) => `M${x} ${y}h${size}v${size}h-${size}z`)
    .join('')

/** Number of slots in ranges of first and last slot. */
export const slotCount = (ranges: number[][]) => ranges.reduce((sum, [first, last]) => sum + last - first + 1, 0)
