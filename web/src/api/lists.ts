// Reads of lists.

import { get, problemOf, type Query } from './client'
import type { List } from './types'

const PAGE_ITEMS_MAX = 1000

/** A list that is empty if the user may read none of it. */
export async function readable<T>(path: string, query: Query, signal: AbortSignal): Promise<List<T>> {
  try {
    return await get<List<T>>(path, query, signal)
  } catch (error) {
    if (problemOf(error).status !== 403) throw error
    return { count: 0, offset: 0, items: [] }
  }
}

/** The items of all pages. */
export async function allItems<T>(path: string, signal?: AbortSignal, query: Query = {}): Promise<T[]> {
  const items: T[] = []
  for (;;) {
    const page = await get<List<T>>(path, { ...query, offset: items.length, limit: PAGE_ITEMS_MAX }, signal)
    items.push(...page.items)
    if (page.items.length < PAGE_ITEMS_MAX) return items
  }
}
