// The past moment that the pages show, if one is chosen on the ribbon. It is part of the address.

import type { Query } from '../api/client'
import { router } from './router.svelte'

/** Pages that can show a past moment. */
const PAGES = ['service', 'explain']

class Past {
  /** In Unix milliseconds; `undefined` for now. */
  at = $derived.by(() => {
    const at = Date.parse(router.route.query.get('at') ?? '')
    return Number.isNaN(at) ? undefined : at
  })
  isShown = $derived(this.at !== undefined && PAGES.includes(router.route.page))
  /** Parameter for requests. */
  query = $derived<Query>(this.at === undefined ? {} : { at: new Date(this.at).toISOString() })
  /** Option for commands. */
  options = $derived(this.at === undefined ? [] : ['--at', new Date(this.at).toISOString()])

  select = (at?: number) => router.update({ at: at === undefined ? '' : new Date(at).toISOString() })
}

export const past = new Past()
