// A message takes milliseconds and a timeout seconds, so no single speed shows both.

import type { Recording } from '../recording'
import type { Message } from '../trace'
import { rounded } from './session'

/** Real time in which fast-forwarding covers about two thirds of the remaining wait. */
const APPROACH_MS = 600

export const isInFlight = ({ at, end, dropped }: Message, now: number) => at <= now && now < (dropped ?? end)

/** The moments at which stepping rests: after a change, and halfway through a message, where it can be clicked. A burst has one stop. */
export function stopsOf({ trace: { events, hop } }: Recording): number[] {
  const times = events
    .filter(({ routine, at }) => !routine && at > 0)
    .map((event) => (event.kind === 'message' ? rounded((event.at + (event.dropped ?? event.end)) / 2) : event.at))
  const stops: number[] = []
  let burstStart = -Infinity
  for (const time of times.sort((a, b) => a - b)) {
    if (time - burstStart < hop / 4) stops.pop()
    else burstStart = time
    stops.push(time)
  }
  return stops
}

/** The time after one frame. It runs faster while the next of the `stops` is far away. */
export function advance(
  { trace: { hop } }: Recording,
  stops: number[],
  now: number,
  passed_ms: number,
  speed: number,
): number {
  const next = stops.find((at) => at + hop > now)
  const wait = next === undefined ? 0 : next - hop - now
  return now + passed_ms * Math.max(speed, wait / APPROACH_MS)
}
