// The card of a client: its newest calls, and their outcomes.

import { distanceToLine, line, towards } from './geometry'
import { type Box, CALLS_UNCOUNTED_MAX, CARD, type Layout } from './layout'
import { shorten, textWidth, wrap } from './measure'
import type { Call, Recording, State } from './recording'
import { answerText, SIGNS, t } from './text'
import type { Client } from './trace'

interface Row {
  text: string
  look: string
}

export interface Card extends Box {
  name: string
  via: string
  /** Rows with the offsets of their baselines. */
  rows: (Row & { y: number })[]
  wire?: string
  /** Whether the client waits, or got an answer in this step. */
  isActive: boolean
}

function callRows({ text, answer }: Call, width: number, look: string): Row[] {
  return [
    ...wrap(text, width, CARD.linesMax, 'code').map((text) => ({ text, look: `asked ${look}` })),
    ...wrap(answerText(answer), width, CARD.linesMax).map((text) => ({
      text,
      look: `outcome ${answer?.outcome ?? 'waiting'} ${look}`,
    })),
  ]
}

/** Number of calls with each outcome. */
function tally(calls: Call[]): string {
  const counts = Object.entries(SIGNS).map(
    ([outcome, sign]) =>
      [sign, calls.filter(({ answer }) => (answer?.outcome ?? 'waiting') === outcome).length] as const,
  )
  return counts
    .filter(([, count]) => count > 0)
    .map(([sign, count]) => `${sign}\u00a0${count}`)
    .join('\u2003')
}

/** The newest calls that fit into a box, oldest first. */
function rowsOf(calls: Call[], box: Box): Card['rows'] {
  const width = box.width - 2 * CARD.padding
  const newest = calls.toSorted((a, b) => (a.answer?.at ?? a.at) - (b.answer?.at ?? b.at)).slice(-2)
  const blocks = newest.map((call, at, shown) => callRows(call, width, at < shown.length - 1 ? 'earlier' : ''))
  const counts = calls.length > CALLS_UNCOUNTED_MAX ? [{ text: shorten(tally(calls), width), look: '' }] : []
  if (
    CARD.head + CARD.line * (counts.length + blocks.flat().length) + CARD.gap * blocks.length > box.height &&
    blocks.length > 1
  )
    blocks.shift()
  const rows = blocks.flatMap((block, at) =>
    [...(at === 0 ? counts : []), ...block].map((row) => ({ ...row, gaps: at })),
  )
  return rows.map(({ text, look, gaps }, at) => ({ text, look, y: CARD.head + 11 + CARD.line * at + CARD.gap * gaps }))
}

/** A call at a node has no client with a name. */
export const clientName = ({ trace }: Recording, id: string) =>
  id === '' || trace.nodes.some((node) => node.id === id) ? t('stage.client') : id

function cardOf(
  recording: Recording,
  client: Client,
  state: State,
  { cards, places, isNarrow, radius }: Layout,
): Card[] {
  const calls = state.calls.filter((call) => call.client === client.id)
  if (calls.length === 0 && !recording.trace.clients.includes(client)) return []
  const box = cards.get(client.id)!
  const node = calls.at(-1)?.node ?? client.node
  const rows = rowsOf(recording.isPlain ? calls.slice(-1) : calls, box)
  const height = isNarrow ? box.height : (rows.at(-1)?.y ?? 18) + 11
  const via = t('stage.via', { node })
  const name = shorten(clientName(recording, client.id), box.width - 2 * CARD.padding - textWidth(` ${via}`))
  const place = places[node]
  const edge = { x: box.x === 0 ? box.width : box.x, y: Math.max(box.y + 15, Math.min(box.y + height - 15, place.y)) }
  // A wire through another node would seem to end there. The card names its node anyway.
  const isBlocked = Object.values(places).some(
    (other) => other !== place && distanceToLine(other, edge, place) < radius + 8,
  )
  const wire = isNarrow || isBlocked ? undefined : line(edge, towards(place, edge, radius + 9))
  return [
    { ...box, height, name, via, rows, wire, isActive: calls.some(({ answer }) => !answer || answer.at > state.since) },
  ]
}

export const cardsOf = (recording: Recording, state: State, layout: Layout) =>
  recording.clients.flatMap((client) => cardOf(recording, client, state, layout))
