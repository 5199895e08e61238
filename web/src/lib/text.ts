import { preferences } from './preferences.svelte'
import { texts } from './texts'

export type TextKey = keyof typeof texts
export type Values = Record<string, string | number>

/** `{name|one|many}`. Both forms can contain values. */
const FORMS = /\{(\w+)\|((?:[^{}|]|\{\w+\})*)\|((?:[^{}|]|\{\w+\})*)\}/g

/** Text in the user's language, in the forms for these numbers. */
function current(key: TextKey, values: Record<string, unknown>): string {
  const text: string = texts[key][preferences.language === 'zh' ? 1 : 0]
  return text.replace(FORMS, (_, name: string, one: string, many: string) => (String(values[name]) === '1' ? one : many))
}

/** Text in the user's language. `{name}` stands for a value. */
export function t(key: TextKey, values: Values = {}): string {
  return current(key, values).replace(/\{(\w+)\}/g, (_, name: string) => String(values[name] ?? ''))
}

/** Text as an alternating list: literal text at even positions, names of values at odd ones. */
export function split(key: TextKey, values: Record<string, unknown>): string[] {
  return current(key, values).split(/\{(\w+)\}/)
}
