// The caches of a cluster.

import { get, type Query } from './client'
import type { Cache, List } from './types'

export const readCaches = async (signal: AbortSignal) =>
  (await get<List<Cache>>('v1/caches', { node: undefined }, signal)).items

/** Query for a route of one cache. Every node passes such a request on to those that run the cache. */
export const inCache = (cache: string): Query => ({ node: undefined, cache })
