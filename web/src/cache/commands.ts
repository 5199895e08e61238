// The cache and the database in the commands below the page.

import type { Query } from '../api/client'
import type { Cache } from '../api/types'
import { option } from '../lib/command.svelte'

/** Options of `trine cache` for a cache and a database, unless they are the defaults. */
export const cacheOptions = (cache: Cache, db = 0): string[] => [
  ...(cache.default ? [] : option('--cache', cache.name)),
  ...(db === 0 ? [] : ['--db', String(db)]),
]

/** The same for `curl`. */
export const cacheQuery = (cache: Cache, db = 0): Query => ({
  cache: cache.default ? undefined : cache.name,
  db: db || undefined,
})
