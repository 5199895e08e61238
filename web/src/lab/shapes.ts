// Arrows and labels of both drawings.

import type { Point } from './geometry'
import { textWidth } from './measure'
import type { Message } from './trace'

export type Stop = Exclude<Message['fate'], 'arrived'>

export const stopOf = ({ fate }: Message, hasEnded: boolean) => (hasEnded && fate !== 'arrived' ? fate : undefined)

export interface Arrow {
  from: Point
  to: Point
  /** Control point of the curve. */
  bend?: Point
  look: string
  /** Why it has stopped. It then ends in a sign instead of a head. */
  stop?: Stop
}

export interface Tag extends Point {
  text: string
  /** A second line. */
  detail?: string
  height: number
  width: number
  look: string
}

export const TAG_HEIGHT = 18
export const DETAIL_HEIGHT = 14

export const messageName = ({ type, value }: Message) => (value ? `${type} ${value}` : type)
export const messageLook = (message: Message, hue: string) =>
  [hue, message.fate, ...(['reply', 'routine', 'duplicate'] as const).filter((flag) => message[flag])].join(' ')

/** The free room of a drawing. A label takes the first of its spots that is free, or is left out. */
export class Room {
  readonly tags: Tag[] = []
  #taken: (Point & { width: number; height: number })[] = []

  constructor(
    readonly width: number,
    readonly height: number,
  ) {}

  take({ x, y }: Point, width: number, height: number) {
    this.#taken.push({ x, y, width, height })
  }

  place(text: string, look: string, spots: (Point & { look?: string })[], detail?: string) {
    const width = Math.max(textWidth(text), textWidth(detail ?? '')) + 8
    const height = TAG_HEIGHT + (detail ? DETAIL_HEIGHT : 0)
    const spot = spots.find((spot) => this.#isFree(spot, width, height))
    if (!spot) return
    this.take(spot, width, height)
    this.tags.push({ look, ...spot, text, detail, width, height })
  }

  #isFree({ x, y }: Point, width: number, height: number): boolean {
    const isInside = x >= width / 2 && x <= this.width - width / 2 && y >= height / 2 && y <= this.height - height / 2
    return (
      isInside &&
      this.#taken.every(
        (box) => Math.abs(box.x - x) >= (box.width + width) / 2 || Math.abs(box.y - y) >= (box.height + height) / 2,
      )
    )
  }
}
