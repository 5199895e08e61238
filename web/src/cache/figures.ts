// Numbers and times of the cache as text.

import { span } from '../lib/format'
import { t } from './cache_text'

const UNITS_MS = [86_400_000, 3_600_000, 60_000, 1000]

export const share = (part: number, whole: number) => (whole > 0 ? `${Math.round((100 * part) / whole)}\u00a0%` : '–')

/** Time to live in its largest `units`, such as `1 d 23 h`. */
export function timeToLive(ttlMs: number | undefined, units = UNITS_MS.length): string {
  if (ttlMs === undefined) return t('cache.never')
  const amounts = UNITS_MS.map((unit, at) => Math.floor((ttlMs % (UNITS_MS[at - 1] ?? Infinity)) / unit) * unit)
  const first = amounts.findIndex((amount) => amount > 0)
  if (first < 0) return `${ttlMs}\u00a0ms`
  return amounts
    .slice(first, first + units)
    .filter((amount) => amount > 0)
    .map(span)
    .join(' ')
}

/** Such as `2027-01-11 15:35:10 GMT+8`. */
export function exactTime(at: string): string {
  const date = new Date(at)
  const zone = new Intl.DateTimeFormat('en', { timeZoneName: 'shortOffset' }).formatToParts(date).at(-1)!.value
  // Swedish dates have the order of ISO 8601.
  return `${date.toLocaleString('sv')} ${zone}`
}
