import { preferences } from './preferences.svelte'
import { t, type TextKey } from './text'

const SPANS: [TextKey, number][] = [
  ['span.d', 86_400],
  ['span.h', 3600],
  ['span.min', 60],
  ['span.s', 1],
]

export const count = (value: number) => value.toLocaleString('en-US')

/** Duration in its largest unit. */
export function span(milliseconds: number): string {
  const seconds = Math.max(0, Math.floor(milliseconds / 1000))
  const [unit, size] = SPANS.find(([, size]) => seconds >= size) ?? SPANS[3]
  return t(unit, { n: Math.floor(seconds / size) })
}

export const ago = (at: string | number, now: number) => t('ago', { span: span(now - new Date(at).getTime()) })

const locale = () => (preferences.language === 'zh' ? 'zh-CN' : 'en-GB')

export const date = (at: string) => new Date(at).toLocaleDateString(locale(), { dateStyle: 'medium' })

/** Time of day, with the date if that is another day. */
export function time(at: string | number, now = Date.now()): string {
  const date = new Date(at)
  const clock = date.toLocaleTimeString('en-GB')
  const isToday = date.toDateString() === new Date(now).toDateString()
  return isToday ? clock : `${date.toLocaleDateString(locale(), { month: 'short', day: 'numeric' })} ${clock}`
}

/** Round-trip time, with one decimal if it is short. */
export function roundTrip(microseconds: number): string {
  const ms = microseconds / 1000
  return `${ms.toFixed(ms < 10 ? 1 : 0)}\u00a0ms`
}

export function bytes(size: number): string {
  if (size < 1024) return `${size}\u00a0B`
  if (size < 1024 * 1024) return `${(size / 1024).toFixed(1)}\u00a0KiB`
  if (size < 1024 ** 3) return `${(size / 1024 ** 2).toFixed(1)}\u00a0MiB`
  return `${(size / 1024 ** 3).toFixed(1)}\u00a0GiB`
}

/** Word as a shell reads it. Commands are copied and run, and names can be hostile. */
export function shell(word: string): string {
  if (/^[\w@%+=:,./-]+$/.test(word)) return word
  if (!/\p{Cc}/u.test(word)) return `'${word.replaceAll("'", `'\\''`)}'`
  // Terminals obey pasted control characters, even between quotes.
  const escaped = word
    .replace(/[\\']/g, '\\$&')
    .replace(/\p{Cc}/gu, (letter) => `\\u${letter.charCodeAt(0).toString(16).padStart(4, '0')}`)
  return `$'${escaped}'`
}

/**
 * Splits a long name into a part that can be cut off and one that distinguishes it. Of a Java class, the package can be cut
 * off and stands last.
 */
export function shorten(name: string): { start: string; end: string; isClass: boolean } {
  if (name.length <= 38) return { start: '', end: name, isClass: false }
  const word = /\.[A-Z][^.]*(\.[\d:.]*)?$/.exec(name)
  const at = word ? word.index + 1 : name.length - 22
  return { start: name.slice(0, at), end: name.slice(at), isClass: word !== null }
}
