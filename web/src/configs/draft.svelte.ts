// Unpublished text of a config, kept in this browser until its user publishes or discards it. Other users do not see it.

import type { Config } from '../api/types'

/** The fields that a config loses with its deletion. */
export type Details = Partial<Pick<Config, 'type' | 'own_keys' | 'description' | 'tags' | 'app'>>

export interface DraftState {
  text: string
  /** Version that the draft changes. Its md5 is empty if the config does not exist. */
  base: { md5: string; content: string }
  /** Earlier version that was restored, with the key of its content if that is encrypted, and its details. */
  restored?: { text: string; key: string; details?: Omit<Details, 'own_keys'> }
  /** Those of the deleted config that this draft creates again. */
  details?: Details
  /** Text of the last attempt to publish. Its reply can be lost, and the user can type on meanwhile. */
  sent?: string
}

const RESTORED_DETAILS = ['type', 'description', 'tags', 'app'] as const

/** The details of an earlier version that the config no longer has. A node of 0.4.0 reports only the type. */
export const differingDetails = (version: Details = {}, config: Details) =>
  RESTORED_DETAILS.filter((name) => version[name] !== undefined && version[name] !== config[name])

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

  /** Ends the draft, unless it has been changed since `text` left it. */
  release(text: string) {
    if (this.current?.text === text) this.set(undefined)
  }

  /** If a new version has the text that was sent, only later changes remain, on top of it. Returns whether it has. */
  settle({ md5, content }: DraftState['base']): boolean {
    if (this.current?.sent !== content || this.current.base.md5 === md5) return false
    this.set({ text: this.current.text, base: { md5, content } })
    this.release(content)
    return true
  }
}
