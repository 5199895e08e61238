import { untrack } from 'svelte'
import { problemOf } from './client'
import { LastRead } from './last_read'
import { session } from './session.svelte'
import type { List, Problem } from './types'

const PAGE_ITEMS = 200
/** Pages farther from the visible ones are dropped. */
const DISTANCE_MAX = 5
const INTERVAL_MS = 5000

export interface PageRequest {
  offset: number
  limit: number
}

/**
 * A list of any length, of which only the pages near the visible rows are read. It is read again when a value that `read`
 * uses changes, and after changes on the server. Old rows stay until new ones have arrived.
 */
export class PagedList<T, L extends List<T> = List<T>> {
  /** Response to the newest request, with the number of all items. */
  latest = $state.raw<L>()
  problem = $state.raw<Problem>()
  #pages = $state.raw(new Map<number, T[]>())
  #visible = [0, 0]
  #run = () => {}

  constructor(read: (page: PageRequest, signal: AbortSignal) => Promise<L>) {
    $effect(() => {
      void session.login
      const abort = new AbortController()
      let timer: ReturnType<typeof setTimeout> | undefined
      let known = new Map<number, T[]>()
      const lastRead = new LastRead()
      const schedule = () => {
        timer = setTimeout(() => (document.hidden || lastRead.isCurrent ? schedule() : run()), INTERVAL_MS)
      }
      const run = async () => {
        clearTimeout(timer)
        lastRead.begin()
        const [first, last] = this.#visible
        const wanted = Array.from({ length: last - first + 1 }, (_, at) => first + at)
        try {
          const request = (page: number) => read({ offset: page * PAGE_ITEMS, limit: PAGE_ITEMS }, abort.signal)
          const lists = await Promise.all(wanted.map(request))
          if (abort.signal.aborted) return
          const isNear = (page: number) => page >= first - DISTANCE_MAX && page <= last + DISTANCE_MAX
          known = new Map([...known].filter(([page]) => isNear(page)))
          lists.forEach((list, at) => known.set(wanted[at], list.items))
          this.#pages = known
          this.latest = lists[0]
          this.problem = undefined
        } catch (error) {
          if (abort.signal.aborted) return
          lastRead.fail()
          this.problem = problemOf(error)
        }
        schedule()
      }
      this.#run = run
      void run()
      return () => {
        abort.abort()
        clearTimeout(timer)
      }
    })
  }

  item = (index: number): T | undefined => this.#pages.get(Math.floor(index / PAGE_ITEMS))?.[index % PAGE_ITEMS]

  /** Reads the pages of the visible rows, if they are unknown. */
  show = (first: number, last: number) => {
    this.#visible = [Math.floor(first / PAGE_ITEMS), Math.floor(Math.max(first, last - 1) / PAGE_ITEMS)]
    const isKnown = this.#visible.every((page) => untrack(() => this.#pages).has(page))
    if (!isKnown && untrack(() => this.latest) !== undefined) this.#run()
  }

  reload = () => this.#run()
}
