// What the lists of keys share: their cache, the open key, and when to read again.

import type { Cache } from '../../api/types'
import { t } from '../cache_text'
import type { KeyName } from './requests'

interface Choice {
  cache: Cache
  /** Whether the user sees other caches, too. */
  hasSeveral: boolean
}

export class KeyBrowser {
  open = $state.raw<KeyName>()
  /** Lists and the open key are read again when this changes. */
  refreshes = $state(0)
  readonly cache: Cache
  /** Unlike `cache`, it stays the same when the list of caches is read again. */
  readonly name: string
  readonly #hasSeveral: boolean

  constructor(choice: () => Choice) {
    this.cache = $derived(choice().cache)
    this.name = $derived(this.cache.name)
    this.#hasSeveral = $derived(choice().hasSeveral)
  }

  isOpen = (db: number, key: string) => this.open?.db === db && this.open.key === key

  toggle(db: number, key: string) {
    this.open = this.isOpen(db, key) ? undefined : { cache: this.name, db, key }
  }

  close = () => {
    this.open = undefined
  }

  refresh = () => {
    this.refreshes++
  }

  /** Where a change takes effect. Empty if the same key cannot exist elsewhere. */
  place = (db: number) =>
    [this.#hasSeveral && t('cache.named', { name: this.name }), this.cache.databases > 1 && t('db.named', { db })]
      .filter(Boolean)
      .join(' · ')
}
