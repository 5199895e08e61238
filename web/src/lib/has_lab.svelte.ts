// Only `trine dev` and `trine lab serve` have the lab.

import { send } from '../api/client'
import { Loader } from '../api/load.svelte'

class HasLab {
  #loader: Loader<Response> | undefined = $state.raw()
  current = $derived(this.#loader?.data !== undefined)

  /** Asks the server. Must be called while a component starts. */
  start() {
    this.#loader = new Loader((signal) => send('GET', 'v1/lab/stories', { query: { node: undefined }, signal }))
  }
}

export const hasLab = new HasLab()
