// What a user has chosen to promote.

import { SvelteMap } from 'svelte/reactivity'
import type { KeyChoice, SelectedConfig } from '../api/types'

export const nameOf = ({ group, data_id }: SelectedConfig) => `${group}/${data_id}`

export class Selection {
  /** Whether the server takes the keys without a choice, except own keys, secrets and removals. */
  all = $state(false)
  #configs = new SvelteMap<string, { config: SelectedConfig; choices: SvelteMap<string, KeyChoice['choice']> }>()

  get configs(): SelectedConfig[] {
    return [...this.#configs.values()].map(({ config }) => config)
  }

  get choices(): KeyChoice[] {
    return [...this.#configs].flatMap(([config, { choices }]) =>
      [...choices].map(([key, choice]) => ({ config, key, choice })),
    )
  }

  has(config: SelectedConfig): boolean {
    return this.#configs.has(nameOf(config))
  }

  /** Selects a config, and forgets earlier choices of its keys. */
  add({ group, data_id }: SelectedConfig, { whole = false } = {}) {
    const config = { group, data_id, whole: whole || undefined }
    this.#configs.set(nameOf(config), { config, choices: new SvelteMap() })
  }

  remove(config: SelectedConfig) {
    this.#configs.delete(nameOf(config))
  }

  choiceOf(config: SelectedConfig, key: string): KeyChoice['choice'] | undefined {
    return this.#configs.get(nameOf(config))?.choices.get(key)
  }

  choose(config: SelectedConfig, key: string, choice: KeyChoice['choice']) {
    this.#configs.get(nameOf(config))?.choices.set(key, choice)
  }

  /** Selects all keys or none. Marks stay. */
  selectAll(all: boolean) {
    this.all = all
    for (const { choices } of this.#configs.values())
      for (const [key, choice] of choices) if (choice === (all ? 'postpone' : 'take')) choices.delete(key)
  }

  forgetChoices() {
    this.all = false
    for (const config of this.configs) this.add(config)
  }
}
