export interface Point {
  x: number
  y: number
}

export const clamp = (value: number, low: number, high: number) => Math.max(low, Math.min(high, value))
export const range = (count: number) => Array.from({ length: count }, (_, at) => at)
export const distinct = <T>(values: T[]) => [...new Set(values)]

export const between = (a: Point, b: Point, share: number): Point => ({
  x: a.x + (b.x - a.x) * share,
  y: a.y + (b.y - a.y) * share,
})
export const distance = (a: Point, b: Point) => Math.hypot(b.x - a.x, b.y - a.y)
export const towards = (a: Point, b: Point, length: number) => between(a, b, length / (distance(a, b) || 1))

/** Distance of a point from the line between `a` and `b`. */
export function distanceToLine(point: Point, a: Point, b: Point): number {
  const share = ((point.x - a.x) * (b.x - a.x) + (point.y - a.y) * (b.y - a.y)) / (distance(a, b) ** 2 || 1)
  return distance(point, between(a, b, clamp(share, 0, 1)))
}

export const coordinates = ({ x, y }: Point) => `${+x.toFixed(1)} ${+y.toFixed(1)}`
/** Path through the points. */
export const line = (...points: Point[]) => `M${points.map(coordinates).join('L')}`
