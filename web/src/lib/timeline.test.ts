import { expect, test } from 'vitest'
import { timeline } from './timeline'

const NOW = Date.parse('2027-01-02T12:00:17Z')

test('uptime fills at least half of the axis, which has ticks at whole minutes', () => {
  for (let uptime = 30_000; uptime <= 3_600_000; uptime += 7000) {
    const { from, ticks, share } = timeline(NOW - uptime, NOW)
    expect(from).toBeLessThanOrEqual(NOW - uptime)
    expect(share(NOW - uptime)).toBeLessThanOrEqual(0.5)
    expect(new Set(ticks.map((at) => at % 60_000 === 0 && from <= at && at <= NOW))).toEqual(new Set([true]))
  }
})

test('axis of an old cluster is the last hour', () => {
  expect(timeline(0, NOW).from).toBe(NOW - 3_600_000)
})
