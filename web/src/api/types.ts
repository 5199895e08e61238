// JSON types of `/v1`. `schemas.ts` is generated from the server's OpenAPI document; this file only adds names.

import type { ConfigDifference, LockList, Problem as ServerProblem } from './schemas'

export type * from './schemas'
/** `Event` is also a type of the browser. */
export type { Event as JournalEvent } from './schemas'

/** Page of a list. The document has one such schema for each type of item. */
export type List<T> = Omit<LockList, 'items'> & { items: T[] }

/** The console also creates problems itself, without the fields that only RFC 9457 asks for. */
export type Problem = Omit<ServerProblem, 'type' | 'title'>

/** A config to promote. The generated types cover only responses. */
export type SelectedConfig = Pick<ConfigDifference, 'group' | 'data_id'> & { whole?: boolean }

/** What a promotion does with a key. `keep` leaves it out and marks it as an own key; `postpone` only leaves it out. */
export interface KeyChoice {
  config: string
  key: string
  choice: 'take' | 'keep' | 'postpone'
}

/** The fields that every comparison of two contents has. */
export type ContentDiff = Pick<ConfigDifference, 'compared_by' | 'keys' | 'more_keys' | 'line_ends'>
