// Requests about single keys.

import { inCache } from '../../api/caches'
import { consoleError, get, path, problemOf, type Query } from '../../api/client'
import type { CacheKey } from '../../api/types'
import { t } from '../cache_text'
import { type Bytes, concat, decode, quote, utf8 } from './notation'

export interface KeyName {
  cache: string
  db: number
  /** As the API writes it. */
  key: string
}

export function keyRoute(key: string): string {
  // The browser would remove these from the path.
  const segment = key === '.' || key === '..' ? quote(utf8(key)) : key
  return path`v1/cache/keys/${segment}`
}

export const readKey = ({ cache, db, key }: KeyName, query: Query = {}, signal?: AbortSignal) =>
  get<CacheKey>(keyRoute(key), { ...inCache(cache), db, ...query }, signal)

/** The beginning of a string or of an element, or all of it. */
export interface Value {
  bytes: Bytes
  /** The response with its last part. `next_start` is absent if the value is whole. */
  last: CacheKey
}

export const firstPart = (last: CacheKey): Value => ({ bytes: decode(last.value ?? ''), last })

const identity = ({ type, etag, length, elements }: CacheKey) =>
  JSON.stringify([type, etag, type === 'string' ? length : elements?.[0]?.name])

/** Reads further parts, until the value is whole or has `bytesMax` bytes. `query` names an element. */
export async function readRest(name: KeyName, value: Value, query: Query = {}, bytesMax = Infinity): Promise<Value> {
  const parts = [value.bytes]
  let { last } = value
  while (last.next_start !== undefined && last.next_start < bytesMax) {
    last = await readKey(name, { ...query, start: last.next_start })
    if (identity(last) !== identity(value.last)) throw changedWhileRead()
    parts.push(decode(last.value ?? ''))
  }
  return { bytes: concat(parts), last }
}

export const changedWhileRead = () => consoleError(t('value.changed'), t('value.changed_why'))

/** A whole string. `undefined` if the key does not exist, or has another type. */
export async function readString(name: KeyName): Promise<Value | undefined> {
  try {
    const first = await readKey(name)
    return first.type === 'string' ? await readRest(name, firstPart(first)) : undefined
  } catch (error) {
    if (problemOf(error).status !== 404) throw error
  }
}
