// Finds keys with a scan, which visits one store after the other.

import { get, type Query } from '../../api/client'
import type { CacheKeyDetails, CacheKeys } from '../../api/types'
import { decode, encode } from './notation'

const EXAMINED_FIRST = 1000
const EXAMINED_MAX = 10_000
/** After so many requests, the user decides whether the search goes on. */
const PARTS_MAX = 24
const BACKSLASH = 92

export interface FoundKey {
  key: string
  details?: CacheKeyDetails
}

export interface FoundKeys {
  keys: FoundKey[]
  /** Whether the scan has reached its end. */
  isComplete: boolean
  /** Stores that were not scanned. */
  missing: string[]
}

/** The filter for the text of a search: a part of the key, or a pattern in which only `*` has a meaning. */
export function keyFilter(text: string): { contains?: string; pattern?: string } {
  if (!text.includes('*')) return text ? { contains: text } : {}
  const isSpecial = (byte: number) => '?[]\\'.includes(String.fromCharCode(byte))
  const escaped = [...decode(text)].flatMap((byte) => (isSpecial(byte) ? [BACKSLASH, byte] : byte))
  return { pattern: encode(Uint8Array.from(escaped)) }
}

export class KeyScan {
  readonly startedAt = Date.now()
  #keys: FoundKey[] = []
  /** A scan can return a key twice. */
  #known = new Set<string>()
  #missing = new Set<string>()
  /** Number of keys that callers have received. They keep their places. */
  #returned = 0
  #last: CacheKeys | undefined

  constructor(readonly query: Query) {}

  get #isComplete() {
    return this.#last !== undefined && this.#last.next === undefined
  }

  /** Goes on until `wanted` keys are found. Returns all keys so far, of which the new ones are sorted. */
  async read(wanted: number, signal?: AbortSignal): Promise<FoundKeys> {
    for (let part = 0; part < PARTS_MAX && !this.#isComplete && this.#keys.length < wanted; part++) {
      // Parts grow, so that a common pattern gives short responses, and a rare one needs few requests.
      const limit = Math.min(EXAMINED_FIRST * 2 ** part, EXAMINED_MAX)
      const position = { store: this.#last?.next_store, cursor: this.#last?.next }
      const found = await get<CacheKeys>('v1/cache/keys', { ...this.query, ...position, limit }, signal)
      signal?.throwIfAborted()
      this.#add(found)
    }
    const added = this.#keys.splice(this.#returned).sort((a, b) => Number(a.key > b.key) - Number(a.key < b.key))
    this.#keys = this.#keys.concat(added)
    this.#returned = this.#keys.length
    return { keys: [...this.#keys], isComplete: this.#isComplete, missing: [...this.#missing] }
  }

  #add(part: CacheKeys) {
    for (const [index, key] of part.keys.entries()) {
      const details = part.details?.[index]
      // Different keys can have the same beginning.
      if (details?.cut || !this.#known.has(key)) this.#keys.push({ key, details })
      this.#known.add(key)
    }
    for (const store of part.missing ?? []) this.#missing.add(store)
    this.#last = part
  }
}
