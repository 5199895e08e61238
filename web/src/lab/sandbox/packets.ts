// Each message in flight is a dot of its own, so that it can be clicked.

import { between, distance, type Point, towards } from '../geometry'
import type { Layout } from '../layout'
import { shorten, textWidth } from '../measure'
import type { Recording, State } from '../recording'
import { messageName, Room, type Stop, stopOf } from '../shapes'
import type { Message } from '../trace'

/** Distance between a link and the lane of each direction. */
const LANE = 8
/** Distance between the middles of two dots that travel together. */
const SPACING = 13
/** Share of a broken link that a message travels. */
const BLOCKED_REACH = 0.2
const NAME_WIDTH_MAX = 160

export interface Packet extends Point {
  message: Message
  /** In degrees. */
  angle: number
  stop?: Stop
}

function packetOf(message: Message, now: number, { places, radius }: Layout, isBlocked: boolean): Packet {
  const from = towards(places[message.from], places[message.to], radius + 14)
  const to = towards(places[message.to], places[message.from], radius + 14)
  const stop = message.dropped ?? message.end
  // A dot must not seem to cross a partition.
  const reach = isBlocked ? BLOCKED_REACH : 1
  const { x, y } = between(from, to, (reach * (Math.min(now, stop) - message.at)) / (message.end - message.at || 1))
  const angle = Math.atan2(to.y - from.y, to.x - from.x)
  return {
    message,
    x: x - LANE * Math.sin(angle),
    y: y + LANE * Math.cos(angle),
    angle: (angle * 180) / Math.PI,
    stop: stopOf(message, now >= stop),
  }
}

/** A message that is not delivered leaves its sign for a moment. */
export function packetsOf(recording: Recording, { now, cut }: State, layout: Layout, withRoutine: boolean): Packet[] {
  const shownUntil = ({ end, dropped, fate }: Message) =>
    (dropped ?? end) + (fate === 'arrived' ? 0 : recording.trace.hop / 2)
  const packets: Packet[] = []
  for (const message of recording.events('message')) {
    if (message.at > now) break
    if (now >= shownUntil(message) || (message.routine && !withRoutine)) continue
    const packet = packetOf(
      message,
      now,
      layout,
      message.fate !== 'arrived' && cut.some(([from, to]) => from === message.from && to === message.to),
    )
    const ahead = packets.findLast(
      (other) =>
        other.message.from === message.from && other.message.to === message.to && distance(other, packet) < SPACING,
    )
    packets.push(ahead ? { ...packet, ...towards(ahead, layout.places[message.from], SPACING) } : packet)
  }
  return packets
}

/** Names each type of notable message once, where there is room. */
export function tagsOf(recording: Recording, packets: Packet[], { width, ring, places, radius }: Layout) {
  const room = new Room(width, ring)
  for (const place of Object.values(places)) room.take(place, 2 * radius + 16, 2 * radius + 16)
  for (const packet of packets) room.take(packet, 16, 16)
  for (const { message, x, y } of packets.filter(({ message }) => !message.routine)) {
    const name = shorten(messageName(message), NAME_WIDTH_MAX)
    const reach = textWidth(name) / 2 + 18
    if (!room.tags.some(({ text }) => text === name))
      room.place(name, recording.hue(message.from), [
        { x, y: y - 20 },
        { x, y: y + 20 },
        { x: x + reach, y },
        { x: x - reach, y },
      ])
  }
  return room.tags
}
