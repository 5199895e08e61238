// Places of nodes and clients. They stay the same for a whole story, and are computed for the width, never scaled.

import { clamp, type Point, range } from './geometry'
import { type Font, textWidth, wrap } from './measure'
import type { Recording } from './recording'
import { answerText } from './text'
import type { Link } from './trace'

/** Larger clusters have small discs, and no links or labels. */
export const NODES_IN_DETAIL_MAX = 9
export const CARD = { padding: 10, head: 27, line: 16, gap: 6, linesMax: 3 }
/** A card counts the outcomes of a client with more calls. */
export const CALLS_UNCOUNTED_MAX = 4
/** Height of the part with the nodes, on a wide stage. */
const RING_MIN = 230
const RING_MAX = 350

/** `dx` and `dy` give the direction from the middle, from -1 to 1. */
export type Place = Point & { dx: number; dy: number }
export type Box = Point & { width: number; height: number }

export interface Layout {
  width: number
  height: number
  /** Height of the part with the nodes. */
  ring: number
  radius: number
  isCrowd: boolean
  isNarrow: boolean
  /** Width of the columns of clients on both sides. */
  margin: number
  places: Record<string, Place>
  links: Link[]
  /** The room for each client's card. */
  cards: Map<string, Box>
}

/** Directions of the nodes. The first side of the first split is on the left. */
function directions(recording: Recording): Point[] {
  const ids = recording.trace.nodes.map(({ id }) => id)
  const side = recording.events('network').find(({ sides }) => sides.length > 1)?.sides[0] ?? [ids[0]]
  const first = ids.findIndex((id, at) => side.includes(id) && !side.includes(ids.at(at - 1)!))
  const angles = range(ids.length).map(
    (at) => Math.PI + ((Math.max(0, first) + (side.length - 1) / 2 - at) * 2 * Math.PI) / ids.length,
  )
  const stretch = (values: number[]) => {
    const [low, high] = [Math.min(...values), Math.max(...values)]
    return values.map((value) => (high - low < 0.01 ? 0 : (2 * (value - low)) / (high - low) - 1))
  }
  const ys = stretch(angles.map(Math.sin))
  return stretch(angles.map(Math.cos)).map((x, at) => ({ x, y: ys[at] }))
}

/** Height of a card with the client's longest call. */
function cardHeight({ calls }: Recording, client: string, width: number): number {
  const own = calls.filter((call) => call.client === client)
  const lines = (text: string, font?: Font) => wrap(text, width - 2 * CARD.padding, CARD.linesMax, font).length
  const longest = Math.max(2, ...own.map(({ text, answer }) => lines(text, 'code') + lines(answerText(answer))))
  return CARD.head + CARD.line * (longest + (own.length > CALLS_UNCOUNTED_MAX ? 1 : 0)) + CARD.gap
}

/** On a phone, the cards stand in rows under the ring. */
function cardsBelow(recording: Recording, width: number, top: number): [string, Box][] {
  const columns = Math.min(recording.clients.length, Math.floor(width / 160) || 1)
  const each = (width - 8 * (columns - 1)) / columns
  const height = Math.max(...recording.clients.map(({ id }) => cardHeight(recording, id, each)))
  return recording.clients.map(({ id }, at) => [
    id,
    { x: (at % columns) * (each + 8), y: top + Math.floor(at / columns) * (height + 8), width: each, height },
  ])
}

/** Cards of one side, each as near to its node as the others allow. Spare height is room for an earlier call. */
function cardsBeside(
  recording: Recording,
  wishes: { id: string; y: number }[],
  { x, width, height }: Box,
): [string, Box][] {
  const least = wishes.map(({ id }) => cardHeight(recording, id, width))
  const sum = (heights: number[]) => heights.reduce((sum, height) => sum + height + 8, -8)
  const spare = 2 * CARD.line + CARD.gap
  const heights = sum(least) + spare * least.length <= height ? least.map((each) => each + spare) : least
  let top = 0
  return wishes.map(({ id, y: wish }, at) => {
    const y = Math.max(top, Math.min(wish - 15, height - sum(heights.slice(at))))
    top = y + heights[at] + 8
    return [id, { x, y, width, height: heights[at] }]
  })
}

function cardsAround(
  recording: Recording,
  places: Record<string, Place>,
  width: number,
  ring: number,
  margin: number,
): [string, Box][] {
  const half = Math.max(3, Math.ceil(recording.clients.length / 2))
  const byX = recording.clients.map(({ id, node }) => ({ ...places[node], id })).sort((a, b) => a.dx - b.dx)
  const onLeft = clamp(byX.filter(({ dx }) => dx < 0).length, byX.length - half, half)
  return [byX.slice(0, onLeft), byX.slice(onLeft)].flatMap((wishes, side) =>
    cardsBeside(
      recording,
      wishes.sort((a, b) => a.y - b.y),
      { x: side * (width - margin), y: 0, width: margin, height: ring },
    ),
  )
}

/** A wide stage becomes flatter if it has less `room` in height. */
export function layoutOf(recording: Recording, width: number, room = Infinity): Layout {
  const ids = recording.trace.nodes.map(({ id }) => id)
  const isCrowd = ids.length > NODES_IN_DETAIL_MAX
  const isNarrow = width < 640
  const ring = isNarrow
    ? isCrowd
      ? Math.min(width, 340)
      : ids.length > 6
        ? 340
        : 290
    : clamp(room, RING_MIN, RING_MAX)
  const needed = recording.calls.flatMap(({ text, answer }) => [textWidth(text, 'code'), textWidth(answerText(answer))])
  const margin =
    isNarrow || recording.clients.length === 0
      ? 0
      : clamp(Math.max(0, ...needed) + 2 * CARD.padding + 1, 156, Math.max(156, width / 4))
  const rx = isCrowd
    ? Math.min(width / 2 - margin - 24, 260)
    : Math.min(width / 2 - margin - 54, isNarrow ? 170 : 200 + RING_MAX - ring)
  const ry = ring / 2 - (isCrowd ? 24 : 64)
  const places = Object.fromEntries(
    directions(recording).map(({ x, y }, at) => [
      ids[at],
      { x: width / 2 + x * rx, y: ring / 2 + y * ry, dx: x, dy: y },
    ]),
  )
  const links = isCrowd ? [] : ids.flatMap((a, at) => ids.slice(at + 1).map((b): Link => [a, b]))
  const cards = new Map(
    isNarrow ? cardsBelow(recording, width, ring + 5) : cardsAround(recording, places, width, ring, margin),
  )
  const height = Math.max(ring, ...[...cards.values()].map((box) => box.y + box.height))
  return { width, height, ring, radius: isCrowd ? 13 : 18, isCrowd, isNarrow, margin, places, links, cards }
}
