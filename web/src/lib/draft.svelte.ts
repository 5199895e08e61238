// Unpublished text of a config, kept in this browser until its user publishes or discards it. Other users do not see it.

export interface DraftState {
  text: string
  /** Version that the draft changes. Its md5 is empty if the config does not exist. */
  base: { md5: string; content: string }
  /** Earlier version that was restored, with the key of its content if that is encrypted. */
  restored?: { text: string; key: string }
}

export class Draft {
  current = $state.raw<DraftState>()
  #key: string

  constructor(user: string, namespace: string, group: string, dataId: string) {
    this.#key = `trine.draft:${JSON.stringify([user, namespace, group, dataId])}`
    try {
      this.current = JSON.parse(localStorage.getItem(this.#key) ?? 'null') ?? undefined
    } catch {
      this.current = undefined
    }
  }

  set(draft: DraftState | undefined) {
    this.current = draft
    try {
      if (draft) localStorage.setItem(this.#key, JSON.stringify(draft))
      else localStorage.removeItem(this.#key)
    } catch {
      // The browser has no room for a text of this size. It stays in this tab.
    }
  }
}
