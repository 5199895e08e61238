type Point = [number, number]

/** Places of `count` nodes on a circle: one is a point, three are a triangle. */
export function pointsOnCircle(count: number, [x, y]: Point, radius: number): Point[] {
  if (count === 1) return [[x, y]]
  return Array.from({ length: count }, (_, at) => {
    const angle = ((at - (count === 2 ? 0.25 : 0)) / count) * 2 * Math.PI - Math.PI / 2
    return [x + radius * Math.cos(angle), y + radius * Math.sin(angle)]
  })
}

export const pairs = <T>(items: T[]): [T, T][] =>
  items.flatMap((a, at) => items.slice(at + 1).map((b): [T, T] => [a, b]))
