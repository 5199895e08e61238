// The space-time diagram: a lane for each node and client, and time from left to right. It follows the clock.

import { clientName } from './cards'
import { between, clamp, distance, line, range } from './geometry'
import type { Layout } from './layout'
import { shorten, textWidth } from './measure'
import { isCut, type Recording, removes, type State } from './recording'
import { type Arrow, messageLook, messageName, Room, stopOf } from './shapes'
import { answerText, seconds, t } from './text'
import type { Message, TraceEvent } from './trace'

const PIXELS_PER_SECOND_MIN = 54
/** Lanes that are closer than this cannot all be named. */
const NAME_HEIGHT = 12
const NAME_WIDTH_MAX = 72
/** A long wait is short on the screen, but can contain thousands of heartbeats. */
const ROUTINE_ARROWS_MAX = 400

/** Positions of times and lanes. */
class Axes {
  readonly lanes: { id: string; name: string; hue: string; y: number }[]
  readonly left: number
  readonly pitch: number
  /** Earliest time that is shown. */
  readonly first: number
  readonly x: (time: number) => number

  constructor(recording: Recording, now: number, { width, height, places }: Layout) {
    const { pace, trace, clients, end } = recording
    // A call at a node has no lane of its own.
    const named = clients.filter(({ id }) => !Object.hasOwn(places, id))
    const side = (isLeft: boolean) =>
      named
        .filter(({ node }) => places[node].dx < 0 === isLeft)
        .map(({ id }) => ({ id, name: clientName(recording, id) }))
    const lanes = [...side(true), ...trace.nodes.map(({ id }) => ({ id, name: id })), ...side(false)]
    this.pitch = (height - 34) / lanes.length
    this.lanes = lanes.map(({ id, name }, at) => ({
      id,
      name: at % Math.ceil(NAME_HEIGHT / this.pitch) === 0 ? shorten(name, NAME_WIDTH_MAX) : '',
      hue: recording.hue(id),
      y: 6 + this.pitch * (at + 0.5),
    }))
    this.left = Math.max(36, ...this.lanes.map(({ name }) => textWidth(name))) + 8
    const shown = width - this.left - Math.min(100, width / 6)
    const perSecond = Math.max(PIXELS_PER_SECOND_MIN, shown / (pace.screen(end) || 1))
    const start = Math.max(0, pace.screen(now) - shown / perSecond)
    this.first = pace.time(start)
    this.x = (time) => this.left + 4 + (pace.screen(time) - start) * perSecond
  }

  y = (id: string) => this.lanes.find((lane) => lane.id === id)!.y
  point = (time: number, id: string) => ({ x: this.x(time), y: this.y(id) })
  /** Horizontal path, without its part before the first time. */
  stretch = (at: number, until: number, y: number) =>
    until < this.first ? '' : line({ x: this.x(Math.max(at, this.first)), y }, { x: this.x(until), y })
}

type Cut = { at: number; until: number; walls: number[] }
type Flight = Arrow & { message: Message }

function flightsOf(recording: Recording, now: number, axes: Axes, cuts: Cut[], withRoutine: boolean): Flight[] {
  const seen = recording.events('message').filter(({ at, end }) => at <= now && end >= axes.first)
  const routine = withRoutine ? seen.filter(({ routine }) => routine).slice(-ROUTINE_ARROWS_MAX) : []
  return [...routine, ...seen.filter(({ routine }) => !routine)].map((message) => {
    const [from, goal] = [axes.point(message.at, message.from), axes.point(message.end, message.to)]
    const walls = cuts.find(({ at, until }) => at <= message.at && message.at <= until)?.walls ?? []
    const shares = walls.map((wall) => (wall - from.y) / (goal.y - from.y)).filter((share) => share > 0)
    const reach = message.fate === 'arrived' ? 1 : Math.min(1 - axes.pitch / 3 / Math.abs(goal.y - from.y), ...shares)
    const done = now >= message.end ? 1 : clamp((axes.x(now) - from.x) / (goal.x - from.x || 1), 0.02, 1)
    const look = messageLook(message, recording.hue(message.from))
    return { message, from, to: between(from, goal, Math.min(done, reach)), look, stop: stopOf(message, done >= reach) }
  })
}

/** Requests and answers that are in view, newest first. A request is named on its left, an answer on its right. */
function callsOf({ calls }: State, axes: Axes, withRoutine: boolean) {
  return calls
    .filter(({ routine }) => withRoutine || !routine)
    .flatMap(({ at, client, node, text, answer }) => {
      const shift = (time: number, dx: number) => ({ x: axes.x(time) + dx, y: axes.y(client) })
      const sides = client === node ? [-13, 13] : axes.y(client) < axes.y(node) ? [-13] : [13]
      const request = {
        at,
        client,
        sides,
        shifts: [-1, 0, -1.5],
        text,
        look: 'n0',
        arrow: { from: shift(at, -6), to: axes.point(at, node), look: 'n0' },
      }
      if (!answer) return [request]
      const arrow = { from: axes.point(answer.at, node), to: shift(answer.at, 6), look: 'n0 reply' }
      return [
        request,
        {
          at: answer.at,
          client,
          sides,
          shifts: [1, 0, 1.5],
          text: answerText(answer),
          look: `n0 ${answer.outcome}`,
          arrow,
        },
      ]
    })
    .filter(({ at }) => at >= axes.first)
    .reverse()
}

function noteOf(recording: Recording, event: TraceEvent, state: State): string | undefined {
  const { unit } = recording
  // The end of a move is no new epoch.
  if (
    event.kind === 'role' &&
    event.role === 'primary' &&
    recording
      .events('role')
      .some(
        ({ at, node, role, term }) =>
          at < event.at && node === event.node && role === event.role && term === event.term,
      )
  )
    return undefined
  if (event.kind === 'role' && (event.role === 'leader' || event.role === 'primary') && !event.phase && event.at > 0)
    return t(`time.${event.role}`, { term: t(`stage.${unit}`, { term: event.term ?? '' }) })
  if (event.kind === 'process' && event.state !== 'up' && event.at > 0) return t(`process.${event.state}`)
  if (event.kind === 'disk' && event.slow) return t('stage.slow_disk')
  if (event.kind === 'record' && event.state === 'hidden') return t('time.hidden', { key: event.key })
  if (event.kind === 'opinion' && event.state === 'fail') return `${event.about} FAIL`
  if (event.kind === 'skip' && event.value) return t('time.skipped', { values: event.value })
  if (event.kind !== 'truncate' && event.kind !== 'overwrite') return undefined
  const removed = state.nodes
    .find(({ id }) => id === event.node)!
    .removed.filter((entry) => entry.at <= event.at && removes(event, entry))
  return t('time.removed', { values: removed.map(({ value, index }) => value ?? `#${index}`).join(' ') })
}

/** Names the first of each series of equal messages, at one of its ends. */
function nameFlights(flights: Flight[], room: Room) {
  const requests = flights.filter(({ message }) => !message.routine && !message.reply)
  for (const [at, { message }] of requests.entries()) {
    const name = messageName(message)
    if (at > 0 && name === messageName(requests[at - 1].message)) continue
    const burst = requests.filter((other) => other.message.at === message.at && other.message.type === message.type)
    const { from, to } = burst.reduce((best, other) =>
      distance(other.from, other.to) > distance(best.from, best.to) ? other : best,
    )
    const [away, half] = [Math.sign(to.y - from.y) * 14, textWidth(name) / 2]
    room.place(
      name,
      'plain',
      [0, -half, half].flatMap((dx) => [
        { x: to.x + dx, y: to.y + away },
        { x: from.x + dx, y: from.y - away },
      ]),
    )
  }
}

/** A dot where a node stores something, and for each answer to a routine call. */
function dotsOf(recording: Recording, { calls }: State, seen: TraceEvent[], axes: Axes) {
  const stored = seen.flatMap((event) =>
    event.kind === 'learn' ||
    (event.kind === 'append' && event.value) ||
    (event.kind === 'record' && event.state === 'listed')
      ? [event]
      : [],
  )
  return [
    ...stored.map(({ at, node }) => ({ ...axes.point(at, node), look: recording.hue(node) })),
    ...calls.flatMap(({ routine, client, answer }) =>
      routine && answer && answer.at >= axes.first
        ? [{ ...axes.point(answer.at, client), look: `n0 ${answer.outcome}` }]
        : [],
    ),
  ]
}

export function spacetimeOf(recording: Recording, state: State, layout: Layout, withRoutine: boolean) {
  const { now, nodes } = state
  const axes = new Axes(recording, now, layout)
  const bottom = layout.height - 20
  const cuts = recording.cuts(now).map((cut) => ({
    ...cut,
    walls: nodes
      .slice(1)
      .filter(({ id }, at) => isCut(cut, nodes[at].id, id))
      .map(({ id }) => axes.y(id) - axes.pitch / 2),
  }))
  const flights = flightsOf(recording, now, axes, cuts, withRoutine)
  const calls = callsOf(state, axes, withRoutine)
  const callArrows = calls.map(({ arrow }) => arrow).filter(({ from, to }) => from.y !== to.y)
  const seen = recording.trace.events.filter(({ at }) => at >= axes.first && at <= now)
  const rests = recording.trace.steps.filter(({ at }) => at >= axes.first && at <= now).reverse()

  const room = new Room(layout.width, layout.height)
  room.take({ x: 0, y: layout.height / 2 }, 2 * axes.left, layout.height)
  for (const { at } of rests) room.place(seconds(at, 3), 'plain', [{ x: axes.x(at), y: bottom + 10 }])
  for (const { from, to } of [...callArrows, ...flights.filter(({ message }) => !message.routine && !layout.isCrowd)]) {
    for (const at of range(17)) room.take(between(from, to, at / 16), 2, 2)
  }
  // Labels in the order of their importance: what clients see, then changes of nodes, then names of messages.
  const label = (text: string, look: string, at: number, lane: string, sides: number[], shifts: number[]) => {
    const reach = textWidth(text) / 2 + 5
    room.place(
      text,
      look,
      shifts.flatMap((shift) => sides.map((dy) => ({ x: axes.x(at) + shift * reach, y: axes.y(lane) + dy }))),
    )
  }
  for (const { text, look, at, client, sides, shifts } of calls) label(text, look, at, client, sides, shifts)
  for (const event of seen) {
    const note = noteOf(recording, event, state)
    if (note && 'node' in event)
      label(note, recording.hue(event.node), event.at, event.node, [-12, 12], [0, 1, -1, 1.5, 2])
  }
  if (!layout.isCrowd) nameFlights(flights, room)

  const upright = (time: number) => line({ x: axes.x(time), y: 0 }, { x: axes.x(time), y: bottom })
  return {
    left: axes.left,
    lanes: axes.lanes.map((lane) => ({
      ...lane,
      path: line({ x: axes.left, y: lane.y }, { x: Math.min(layout.width, axes.x(recording.end)), y: lane.y }),
      leads: recording
        .leads(lane.id, now)
        .map(({ at, until }) => axes.stretch(at, until, lane.y))
        .join(''),
    })),
    walls: cuts.flatMap(({ at, until, walls }) => walls.map((y) => axes.stretch(at, until, y))).join(''),
    rests: rests.map(({ at }) => upright(at)).join(''),
    now: upright(now),
    arrows: [...flights, ...callArrows] as Arrow[],
    dots: dotsOf(recording, state, seen, axes),
    tags: room.tags,
  }
}
