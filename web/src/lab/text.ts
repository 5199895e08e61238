import { preferences } from '../lib/preferences.svelte'
import { translator } from '../lib/translator'
import { texts } from './texts'
import type { Outcome, Pair, TraceEvent } from './trace'

export type TextKey = keyof typeof texts

export const { t } = translator(texts)

/** Text of a story in the user's language. */
export const local = (pair: Pair) => pair[preferences.language] || pair.en

export const seconds = (milliseconds: number, digits: number) => `${(milliseconds / 1000).toFixed(digits)}\u00a0s`

/** Number with a decimal only below 10. */
export const figure = (value: number) => +value.toFixed(value < 10 ? 1 : 0)

export const milliseconds = (value: number) => `${figure(value)}\u00a0ms`

/** Size with two or three digits. */
export function size(bytes: number): string {
  const power = Math.min(3, Math.floor(Math.log2(Math.max(1, bytes)) / 10))
  const value = bytes / 1024 ** power
  return `${value.toFixed(power > 0 && value < 10 ? 1 : 0)}\u00a0${['B', 'KiB', 'MiB', 'GiB'][power]}`
}

export const SIGNS: Record<Outcome | 'waiting', string> = {
  ok: '✓',
  stale: '≈',
  refused: '✕',
  unknown: '?',
  waiting: '…',
}

export function answerText(answer?: TraceEvent<'answer'>): string {
  const outcome = answer?.outcome ?? 'waiting'
  return `${SIGNS[outcome]}\u00a0${answer?.text || t(`outcome.${outcome}`)}`
}

/** Parts of a caption: plain text at even positions; at odd ones, names of nodes, and `values` with their quotes. */
export const captionParts = (text: string) => text.split(/(`[^`]+`|\b[nrs]\d+\b)/)
