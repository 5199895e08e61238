// The time axis of the ribbon, and of the charts below it.

const MINUTE_MS = 60_000
/** The axis grows in steps, so that it does not stretch under the pointer every second. */
const LENGTHS_MS = [1, 2, 3, 6, 12, 18, 30, 60].map((minutes) => minutes * MINUTE_MS)
const TICKS = 6

/** The shortest axis that reaches from `now` back to `start`, but at most an hour. */
export function timeline(start: number, now: number) {
  const length = LENGTHS_MS.find((length) => length >= now - start) ?? LENGTHS_MS.at(-1)!
  const from = now - length
  const step = Math.max(MINUTE_MS, length / TICKS)
  return {
    from,
    ticks: Array.from({ length: length / step }, (_, at) => (Math.ceil(from / step) + at) * step),
    /** Position of a moment, from 0 to 1. */
    share: (at: number) => Math.max(0, Math.min(1, (at - from) / length)),
  }
}
