// Layout of the cluster picture. It is computed without the browser, so that a test can check it for any number of nodes.

import { pointsOnCircle } from './circle'

export const WIDTH = 400
export const HEIGHT = 236
/** Height of a line of a label. */
export const LINE = 15
/** The labels are cut to this many characters, and this is a generous width of one. */
export const CHARS_MAX = 13
export const CHAR_WIDTH = 8
/** Radius of the ring around the leader. */
export const SEAT = 14.5

export interface Seat {
  x: number
  y: number
  /** Start of the first of two lines, on its base line. */
  label: { x: number; y: number; anchor: 'start' | 'middle' | 'end' }
}

/** Cuts the middle out of a long name, because host names differ at their ends. */
export function clip(name: string, charsMax = CHARS_MAX): string {
  if (name.length <= charsMax) return name
  const start = Math.floor((charsMax - 1) / 2)
  return `${name.slice(0, start)}…${name.slice(start + 1 - charsMax)}`
}

/** Places the nodes on a circle, with their labels outside of it, where no link runs. */
export function seats(count: number): Seat[] {
  const [middle, centre] = [WIDTH / 2, count === 3 ? 130 : HEIGHT / 2]
  const points: [number, number][] =
    count === 2
      ? [
          [middle - 70, centre],
          [middle + 70, centre],
        ]
      : pointsOnCircle(count, [middle, centre], count === 3 ? 80 : 70)
  return points.map(([x, y]): Seat => {
    const side = Math.round(x - middle)
    if (count <= 2 || (side === 0 && y > centre) || (count === 3 && side !== 0))
      return { x, y, label: { x, y: y + SEAT + LINE, anchor: 'middle' } }
    if (side === 0) return { x, y, label: { x, y: y - SEAT - LINE - 5, anchor: 'middle' } }
    // Labels spread a little more than their nodes, which are close together near the top and the bottom.
    return {
      x,
      y,
      label: { x: x + Math.sign(side) * (SEAT + 5), y: y - 2 + (y - centre) / 8, anchor: side > 0 ? 'start' : 'end' },
    }
  })
}

/** Whether the links have room for labels. Those of more nodes cross each other; the page Cluster has their times. */
export const hasLinkLabels = (count: number) => count <= 3
