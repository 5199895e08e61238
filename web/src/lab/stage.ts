// The stage: nodes on a ring, links, the cut, the messages of this step, and the clients.

import { cardsOf, clientName } from './cards'
import { between, clamp, distance, distinct, line, type Point, range, towards } from './geometry'
import type { Layout } from './layout'
import { shorten, textWidth } from './measure'
import { appliedEntry } from './panels/logs'
import { isCut, isSplit, type NodeState, type Recording, type State, timeLeft } from './recording'
import { type Arrow, messageLook, messageName, Room, stopOf } from './shapes'
import { answerText, t } from './text'
import type { Link, Message } from './trace'

/** Offsets for the name of a message whose arrow is too short. */
const NEARBY = [
  [0, 0],
  [-26, 0],
  [26, 0],
  [0, -18],
  [0, 18],
  [44, 0],
  [-44, 0],
  [44, 18],
  [0, 34],
]
/** A message that has just left still shows its direction. */
const ARROW_LENGTH_MIN = 30
/** Distance between the spots that a name can take. */
const GRID = 8
const TAG_WIDTH_MAX = 220
const LABEL_WIDTH_MAX = 104
const LABEL_LINE = 17

type Wall = [Point, Point]

/** A straight wall, if the sides are two arcs of the ring. Other cuts show only as broken links. */
function wallOf({ nodes, sides }: State, { places }: Layout): Wall | undefined {
  const side = (id: string) => sides.findIndex((ids) => ids.includes(id))
  const gaps = nodes
    .map(({ id }, at) => [id, nodes[(at + 1) % nodes.length].id])
    .filter(([a, b]) => side(a) !== side(b))
  if (gaps.length !== 2 || nodes.length < 3) return undefined
  const [a, b] = gaps.map(([one, other]) => between(places[one], places[other], 0.5))
  return [towards(a, b, -34), towards(b, a, -34)]
}

/** Share of the way between two points at which a message is stopped. */
function shareToWall(from: Point, to: Point, wall?: Wall): number {
  if (!wall) return 0.5
  const offset = ({ x, y }: Point) =>
    (wall[1].x - wall[0].x) * (y - wall[0].y) - (wall[1].y - wall[0].y) * (x - wall[0].x)
  const share = offset(from) / (offset(from) - offset(to))
  return share > 0 && share < 1 ? share : 0.5
}

const isAwaited = ({ awaited }: Message, { since, until }: State) =>
  awaited?.some((at) => at > since && at <= until) ?? false

/** A step that waits for messages is about those. Others appear only while they travel, so that the still picture shows what the caption says. */
export function shownMessages(state: State, withRoutine: boolean): Message[] {
  const awaited = state.messages.filter((message) => isAwaited(message, state))
  if (awaited.length === 0) return newestMessages(state, withRoutine)
  const keys = awaited.map((message) => `${message.from} ${message.to} ${messageName(message)}`)
  const unique = awaited.filter((_, at) => keys.indexOf(keys[at]) === at)
  const others = newestMessages(state, withRoutine).filter((message) => !awaited.includes(message))
  return [...unique, ...others.filter(({ end }) => withRoutine || (state.now < state.until && end > state.now))]
}

/** The newest message for each direction, and no reply that a newer request has followed. Messages with a value come first. */
function newestMessages({ messages, now, cut }: State, withRoutine: boolean): Message[] {
  const weight = (message: Message) =>
    message.routine ? 0 : message.value || message.end > now ? 2 : message.duplicate ? 0.5 : 1
  const newest = new Map<string, Message>()
  for (const message of messages) {
    // A message that arrived before its link was cut would seem to pass the cut.
    if (
      message.fate === 'arrived' &&
      message.end <= now &&
      cut.some(([from, to]) => from === message.from && to === message.to)
    )
      continue
    // It belongs to the picture of another step.
    if (message.awaited && message.end <= now) continue
    const direction = `${message.from} ${message.to}`
    const known = newest.get(direction)
    if ((withRoutine || !message.routine) && (!known || weight(message) >= weight(known)))
      newest.set(direction, message)
  }
  return [...newest.values()].filter(({ reply, from, to, at }) => {
    const request = newest.get(`${to} ${from}`)
    return !(reply && request && !request.routine && request.at > at)
  })
}

/** An arrow grows while its message travels, and stays until the step ends. */
function flightOf(
  message: Message,
  hue: string,
  now: number,
  { places, radius, isCrowd, width, ring }: Layout,
  wall?: Wall,
) {
  const [a, b] = [places[message.from], places[message.to]]
  const length = distance(a, b) || 1
  // In a crowd, arrows bend inwards to pass the neighbours. Elsewhere, each direction keeps to its side of the link.
  const bend = isCrowd
    ? towards(between(a, b, 0.5), { x: width / 2 + 1, y: ring / 2 + 1 }, Math.max(0, 90 - length / 4))
    : undefined
  const aside = ({ x, y }: Point) => ({ x: x + ((a.y - b.y) / length) * 4, y: y + ((b.x - a.x) / length) * 4 })
  const from = bend ? towards(a, bend, radius) : aside(towards(a, b, radius + 10))
  const goal = bend ? towards(b, bend, radius + 5) : aside(towards(b, a, radius + 10))
  const hasArrived = message.fate === 'arrived'
  const stop = between(from, goal, shareToWall(from, goal, wall))
  const last = hasArrived ? goal : towards(stop, from, Math.min(wall ? 9 : 17, distance(stop, from) / 2))
  const done =
    now >= message.end
      ? 1
      : clamp(
          (now - message.at) / (message.end - message.at),
          Math.min(0.5, ARROW_LENGTH_MIN / distance(from, last)),
          1,
        )
  const middle = (hasArrived && bend) || between(from, last, 0.5)
  const passed = between(from, middle, done)
  const to = between(passed, between(middle, last, done), done)
  const arrow: Arrow = { from, to, bend: passed, look: messageLook(message, hue), stop: stopOf(message, done === 1) }
  return { message, hue, arrow }
}

type Flight = ReturnType<typeof flightOf>

/** The fields by which the receiver accepts or rejects a message. */
function detailOf({ unit }: Recording, { term, previous }: Message): string | undefined {
  if (previous) return t('stage.previous', { index: previous[0], term: previous[1] })
  return term === undefined ? undefined : t(`stage.${unit}`, { term })
}

/** Spots all over the stage. The first are beside the middle of an arrow, on its own side of the link, and `row` lines lower. */
function spotsAround({ arrow: { from, to }, hue }: Flight, row: number, { width, height }: Room) {
  const middle = between(from, to, 0.5)
  const beside = towards(middle, { x: middle.x + from.y - to.y, y: middle.y + to.x - from.x }, 20)
  beside.y += row * LABEL_LINE
  const spots = range(Math.floor(width / GRID)).flatMap((column) =>
    range(Math.floor(height / GRID)).map((at) => ({ x: column * GRID, y: at * GRID, look: hue })),
  )
  return spots.sort((a, b) => distance(a, beside) - distance(b, beside))
}

/** Names each type of message once, on its longest arrow that has room. Awaited messages come first, and may take any free spot. */
function nameFlights(recording: Recording, state: State, flights: Flight[], room: Room) {
  const length = ({ message, arrow }: Flight) =>
    distance(arrow.from, arrow.to) + (message.fate === 'arrived' ? 1000 : 0)
  const rank = ({ message }: Flight) => (isAwaited(message, state) ? 0 : message.value ? 1 : 2)
  const nameOf = ({ message }: Flight) => (recording.isPlain && message.value) || messageName(message)
  const ranked = flights.toSorted((a, b) => rank(a) - rank(b) || length(b) - length(a))
  for (const name of distinct(ranked.map(nameOf))) {
    const alike = ranked.filter((flight) => nameOf(flight) === name)
    if (isAwaited(alike[0].message, state)) {
      // The names on one arrow read from top to bottom.
      const row = flights
        .filter(({ message: { from, to } }) => from === alike[0].message.from && to === alike[0].message.to)
        .indexOf(alike[0])
      room.place(
        shorten(name, TAG_WIDTH_MAX),
        '',
        spotsAround(alike[0], row, room),
        recording.isPlain ? undefined : detailOf(recording, alike[0].message),
      )
      continue
    }
    const on = [0.5, 0.35, 0.65, 0.2].flatMap((share) =>
      alike.map(({ arrow, hue }) => ({ ...between(arrow.from, arrow.to, share), look: hue })),
    )
    room.place(
      shorten(name, TAG_WIDTH_MAX),
      '',
      NEARBY.flatMap(([dx, dy]) => on.map((spot) => ({ ...spot, x: spot.x + dx, y: spot.y + dy }))),
    )
  }
}

/** The links between members, except those that an arrow covers. A cut that no wall explains has a mark at `gap`. */
function linksOf(state: State, { links, places }: Layout, flights: Flight[], wall?: Wall) {
  const isCovered = (link: Link) =>
    flights.some(
      ({ message: { from, to, fate, end } }) =>
        fate === 'arrived' && end <= state.now && link.includes(from) && link.includes(to),
    )
  const hasMembers = (link: Link) => !state.nodes.some(({ id, isAbsent }) => isAbsent && link.includes(id))
  return links
    .filter((link) => hasMembers(link) && (isCut(state, ...link) || !isCovered(link)))
    .map(([a, b]) => {
      const isBroken = isCut(state, a, b) && !(wall && isSplit(state, a, b))
      return {
        path: line(places[a], places[b]),
        isCut: isCut(state, a, b),
        gap: isBroken ? between(places[a], places[b], 0.5) : undefined,
      }
    })
}

function ownedText({ id, records }: NodeState): string[] {
  const keys = [...records.values()]
    .filter(({ owner, state }) => owner === id && state !== 'gone')
    .map(({ key }) => key)
    .sort()
  const text = t('stage.owns', { keys: keys.join(' ') })
  return keys.length === 0
    ? []
    : [keys.length > 1 && textWidth(text) > LABEL_WIDTH_MAX ? t('stage.owns_many', { n: keys.length }) : text]
}

function roleLines({ unit, isPaxos, isPlain }: Recording, node: NodeState, now: number): string[] {
  if (node.isAbsent) return [t('process.absent')]
  if (node.process !== 'up') return [t(`process.${node.process}`)]
  if (!node.role) return []
  const { role, phase, term, votes, needs, of } = node.role
  if (role === 'peer') return ownedText(node)
  if (isPlain)
    return [
      ...(role === 'leader' ? [t('role.leader')] : []),
      t('stage.holds', { value: appliedEntry(node)?.value ?? '–' }),
    ]
  const name = isPaxos
    ? t(role === 'leader' || role === 'candidate' ? 'role.proposer' : 'role.acceptor')
    : t(`role.${role}`)
  if (!node.isVoter) return [name, t('stage.non_voter')]
  if (isPaxos) return [name, t('stage.ballot', { term: term ?? 0 })]
  if (role === 'primary' && timeLeft(node, now) === 0) return [name, t('stage.no_lease')]
  if (role === 'candidate' && needs) return [name, t('stage.votes', { votes: votes ?? 0 })]
  if (phase) return [name, t(`phase.${phase}`)]
  if (of) return [name, t('stage.of', { of })]
  return term === undefined ? [name] : [name, t(`stage.${unit}`, { term })]
}

/** At most two lines. */
function nodeLines(recording: Recording, node: NodeState, now: number): string[] {
  const lines = roleLines(recording, node, now)
  return node.hasSlowDisk ? [...lines.slice(0, 1), t('stage.slow_disk')] : lines
}

/** Labels stand outside of the ring, where no link runs. */
function labelsOf(recording: Recording, node: NodeState, now: number, { places, width, margin }: Layout, room: Room) {
  const { x, y, dx, dy } = places[node.id]
  const lines = nodeLines(recording, node, now).map((text) => shorten(text, LABEL_WIDTH_MAX))
  if (lines.length === 0) return []
  const half = Math.max(...lines.map((text) => textWidth(text))) / 2
  const isLevel = Math.abs(dy) < 0.2
  const outward = Math.abs(dy) < 0.7 ? Math.sign(dx) * (half - 8) : 0
  const middle = clamp(x + outward, margin + half + 2, width - margin - half - 2)
  const top = (isLevel ? dx < 0 : dy < 0) ? y - 15 - LABEL_LINE * lines.length : y + 41
  room.take(
    { x: middle, y: top - 4 + (LABEL_LINE * (lines.length - 1)) / 2 },
    2 * half + 4,
    LABEL_LINE * lines.length + 2,
  )
  return lines.map((text, at) => ({ text, x: middle, y: top + LABEL_LINE * at, isFirst: at === 0 }))
}

/** A filled disc leads, may write, or knows. */
function discOf(recording: Recording, node: NodeState, { now, since }: State, { places }: Layout) {
  const role = node.role?.role
  const isUp = node.process === 'up'
  const left = timeLeft(node, now)
  const isActive =
    recording.trace.panel === 'spread' || recording.trace.panel === 'members'
      ? node.learned !== undefined
      : role === 'leader' || role === 'peer' || (role === 'primary' && left > 0)
  const look = [recording.hue(node.id), isUp ? !recording.isPlain && role : 'down', isUp && isActive && 'filled']
    .filter(Boolean)
    .join(' ')
  return {
    ...places[node.id],
    id: node.id,
    look,
    timer: isUp && node.timer && !recording.isPlain ? left : undefined,
    hasNews: node.learned !== undefined && node.learned.at > since,
  }
}

export function stageOf(recording: Recording, state: State, layout: Layout, withRoutine: boolean) {
  const { places, radius, isCrowd, margin, width, ring } = layout
  const room = new Room(width, ring)
  for (const place of Object.values(places)) room.take(place, 2 * radius + 16, 2 * radius + 16)
  for (const x of [0, width]) room.take({ x, y: ring / 2 }, 2 * margin, ring)
  const wall = wallOf(state, layout)
  const nodes = state.nodes.filter(({ isAbsent }) => !(isAbsent && recording.isPlain))
  const labels =
    isCrowd || nodes.length === 1 ? [] : nodes.flatMap((node) => labelsOf(recording, node, state.now, layout, room))
  const messages = shownMessages(state, withRoutine).filter(
    (message) => !recording.isPlain || withRoutine || message.value || isAwaited(message, state),
  )
  const flights = messages.map((message) => flightOf(message, recording.hue(message.from), state.now, layout, wall))
  for (const { arrow } of flights) room.take(arrow.to, 14, 14)
  const links = linksOf(state, layout, flights, wall)
  for (const { gap } of links) if (gap) room.take(gap, 20, 20)
  if (!isCrowd) nameFlights(recording, state, flights, room)
  return {
    links,
    wall: wall && line(...wall),
    cards: cardsOf(recording, state, layout),
    arrows: flights.map(({ arrow }) => arrow),
    tags: room.tags,
    discs: nodes.map((node) => discOf(recording, node, state, layout)),
    labels,
  }
}

/** The stage, for those who cannot see it. */
export function stageInWords(recording: Recording, { sides, cut, nodes, calls, now }: State): string {
  const network =
    sides.length > 1
      ? t('words.split', { sides: sides.map((ids) => ids.join(' ')).join(' / ') })
      : cut.length > 0
        ? t('words.cut', { links: cut.map((link) => link.join(' → ')).join(', ') })
        : ''
  const plain = (node: NodeState) =>
    t(recording.trace.panel !== 'spread' ? 'words.up' : node.learned ? 'words.knows' : 'words.unaware')
  const newest = new Map(calls.map((call) => [call.client, call]))
  return [
    network,
    ...nodes.map((node) => `${node.id}: ${nodeLines(recording, node, now).join(', ') || plain(node)}.`),
    ...[...newest.values()].map(
      ({ client, node, text, answer }) =>
        `${clientName(recording, client)} ${t('stage.via', { node })}: ${text}, ${answerText(answer)}.`,
    ),
  ].join(' ')
}
