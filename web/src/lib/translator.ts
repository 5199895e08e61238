import { preferences } from './preferences.svelte'

export type Values = Record<string, string | number>

/** `{name|one|many}`. Both forms can contain values. */
const FORMS = /\{(\w+)\|((?:[^{}|]|\{\w+\})*)\|((?:[^{}|]|\{\w+\})*)\}/g

/** Functions that read a table of texts in English and Chinese. */
export function translator<Key extends string>(texts: Record<Key, readonly [string, string]>) {
  /** Text in the user's language, in the forms for these numbers. */
  function current(key: Key, values: Record<string, unknown>): string {
    const text = texts[key][preferences.language === 'zh' ? 1 : 0]
    return text.replace(FORMS, (_, name: string, one: string, many: string) =>
      String(values[name]) === '1' ? one : many,
    )
  }
  return {
    /** Text in the user's language. `{name}` stands for a value. */
    t: (key: Key, values: Values = {}) =>
      current(key, values).replace(/\{(\w+)\}/g, (_, name: string) => String(values[name] ?? '')),
    /** Text as an alternating list: literal text at even positions, names of values at odd ones. */
    split: (key: Key, values: Record<string, unknown>) => current(key, values).split(/\{(\w+)\}/),
  }
}
