// Causes of an explanation as text with values for `Say`.

import type { Cause, Trigger } from '../api/types'
import { clock } from './clock.svelte'
import { describeTrigger } from './event_text'
import { bytes, span, time } from './format'
import { t, type TextKey } from './text'
import { texts } from './texts'

type Shown = string | number | { node: string } | { nodes: string[] }

const TIMES = ['at', 'since', 'until', 'registered_at', 'closed_at', 'started_at', 'renewed_at']
const NODES = ['silent', 'listed_by']

function shown(name: string, value: unknown): Shown {
  if (TIMES.includes(name)) return time(String(value), clock.now)
  if (NODES.includes(name)) return { nodes: value as string[] }
  if (name === 'node') return { node: String(value) }
  if (name === 'by') return describeTrigger(value as Trigger)
  if (name === 'subscribers') return (value as string[]).join(', ')
  if (name === 'origin') return t(`cause.origin-${value}` as TextKey)
  if (name === 'doubt') return t(`cause.doubt-${value}` as TextKey)
  if (name === 'bytes_max') return bytes(Number(value))
  if (name === 'ttl_ms') return span(Number(value))
  return value as string | number
}

export interface CauseText {
  text: TextKey
  values: Record<string, Shown>
}

/** `undefined` for a cause that this console does not know. */
export function causeText({ id, values }: Cause): CauseText | undefined {
  const text = `cause.${id}`
  if (!(text in texts)) return undefined
  return {
    text: text as TextKey,
    values: Object.fromEntries(Object.entries(values).map(([name, value]) => [name, shown(name, value)])),
  }
}
