// Finds cache keys with a scan, which visits one store after the other.

import { get } from './client'
import type { CacheKeyDetails, CacheKeys } from './types'

const SHOWN_MAX = 200
const PARTS_MAX = 24
const EXAMINED_PER_PART_MAX = 10_000

export interface FoundKeys {
  keys: { key: string; details?: CacheKeyDetails }[]
  /** Whether further keys may match. */
  hasMore: boolean
  /** Stores that were not scanned. */
  missing?: string[]
}

/** A text without `*` is a part of the key. */
export const keyPattern = (text: string) => (text.includes('*') ? text : text ? `*${text}*` : '*')

export async function findKeys(pattern: string, signal: AbortSignal): Promise<FoundKeys> {
  const found = new Map<string, CacheKeyDetails | undefined>()
  let part: CacheKeys | undefined
  let parts = 0
  do {
    // Parts grow, so that a common pattern gives short responses, and a rare one needs few requests.
    const limit = Math.min(SHOWN_MAX * 2 ** parts, EXAMINED_PER_PART_MAX)
    part = await get<CacheKeys>(
      'v1/cache/keys',
      { node: undefined, pattern, limit, store: part?.next_store, cursor: part?.next },
      signal,
    )
    for (const [index, key] of part.keys.entries()) found.set(key, part.details?.[index])
    parts++
  } while (part.next !== undefined && parts < PARTS_MAX && found.size < SHOWN_MAX)
  const keys = [...found.keys()]
    .sort()
    .slice(0, SHOWN_MAX)
    .map((key) => ({ key, details: found.get(key) }))
  return { keys, hasMore: part.next !== undefined || found.size > SHOWN_MAX, missing: part.missing }
}
