// Adds up the parts of a scan of the memory.

import type { CacheMemory } from '../../api/types'

export const LARGEST_SHOWN = 20
/** More prefixes are kept than shown, because a small one can grow with later parts. */
const PREFIXES_KEPT = 10_000

const largest = <T extends { bytes: number }>(items: Map<string, T>, count: number) =>
  [...items.values()].sort((a, b) => b.bytes - a.bytes).slice(0, count)

/** The sum of both, with the position of `part`. */
export function addPart(sum: CacheMemory | undefined, part: CacheMemory): CacheMemory {
  const keys = [...(sum?.largest ?? []), ...part.largest]
  const prefixes = new Map(sum?.prefixes.map((one) => [`${one.db} ${one.prefix}`, one]))
  for (const one of part.prefixes) {
    const id = `${one.db} ${one.prefix}`
    const { keys = 0, bytes = 0 } = prefixes.get(id) ?? {}
    prefixes.set(id, { ...one, keys: keys + one.keys, bytes: bytes + one.bytes })
  }
  const missing = [...new Set([...(sum?.missing ?? []), ...(part.missing ?? [])])]
  return {
    ...part,
    keys: (sum?.keys ?? 0) + part.keys,
    bytes: (sum?.bytes ?? 0) + part.bytes,
    largest: largest(new Map(keys.map((one) => [`${one.db} ${one.key}`, one])), LARGEST_SHOWN),
    prefixes: largest(prefixes, PREFIXES_KEPT),
    missing,
    complete: part.next === undefined && missing.length === 0,
  }
}
