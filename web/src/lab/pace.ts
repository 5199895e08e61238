// A message takes milliseconds, a timeout seconds. So time is stretched while a message travels, and squeezed while all wait.

import { clamp, distinct } from './geometry'
import type { Trace } from './trace'

const HOP_S = 0.7
const WAIT_MAX_S = 1.6

/** Maps a value from one ascending scale to another. */
function interpolate(from: number[], to: number[], value: number): number {
  if (from.length < 2) return to[0]
  let [low, high] = [0, from.length - 1]
  while (high - low > 1) {
    const middle = (low + high) >> 1
    if (from[middle] <= value) low = middle
    else high = middle
  }
  return to[low] + (to[high] - to[low]) * clamp((value - from[low]) / (from[high] - from[low] || 1), 0, 1)
}

export class Pace {
  #times: number[]
  #screens = [0]
  /** Screen times at which the steps rest, and their shares of the slider. */
  #rests: number[]
  #shares: number[]

  constructor({ events, steps, hop }: Trace) {
    const shown = events.filter((event) => !event.routine && event.kind !== 'timer')
    const flights = shown.filter((event) => event.kind === 'message')
    this.#times = distinct([0, ...[...steps, ...shown].map(({ at }) => at), ...flights.map(({ end }) => end)]).sort(
      (a, b) => a - b,
    )
    let [next, busyUntil] = [0, 0]
    for (const [at, time] of this.#times.slice(1).entries()) {
      const before = this.#times[at]
      for (; flights[next]?.at <= before; next++) busyUntil = Math.max(busyUntil, flights[next].end)
      const gap = time - before
      const wait = Math.min(0.12, (HOP_S * gap) / hop) + gap / 700
      this.#screens.push(this.#screens[at] + Math.min(WAIT_MAX_S, busyUntil > before ? (HOP_S * gap) / hop : wait))
    }
    this.#rests = [0, ...steps.map(({ at }) => this.screen(at))]
    this.#shares = this.#rests.map((_, at) => at / steps.length)
  }

  /** Seconds of playing until a virtual time. */
  screen = (time: number) => interpolate(this.#times, this.#screens, time)
  time = (screen: number) => interpolate(this.#screens, this.#times, screen)
  /** Position on the slider, from 0 to 1. Each step has the same width there. */
  share = (time: number) => interpolate(this.#rests, this.#shares, this.screen(time))
  timeOfShare = (share: number) => this.time(interpolate(this.#shares, this.#rests, share))
}
