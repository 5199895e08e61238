// Texts of journal events and of what triggered them.

import type { JournalEvent, Trigger } from '../api/types'
import { cluster } from './cluster.svelte'
import { t, type TextKey, type Values } from './text'
import { texts } from './texts'

type Tone = '' | 'warn' | 'bad'

const TONES: Record<string, Tone> = {
  'connection-lost': 'bad',
  expired: 'bad',
  'orphan-hidden': 'bad',
  refused: 'bad',
  halted: 'bad',
  'became-unhealthy': 'warn',
  orphaned: 'warn',
  removed: 'warn',
  'rolled-back': 'warn',
  'lease-ended': 'warn',
  'lease-disconnected': 'warn',
  closed: 'warn',
}

export const toneOf = (kind: string): Tone => TONES[kind] ?? ''

/** Name of a connection by its node and number: `n1#21` instead of `1-1a29ff893f80000-21`. */
export function connectionName(id: string): string {
  const [node, , number] = id.split('-')
  return `${cluster.name(`n${node}`)}#${number}`
}

/** Describes an event. Kinds that this console does not know are shown as the server describes them. */
export function describeEvent({ kind, values, what }: Pick<JournalEvent, 'kind' | 'values' | 'what'>): string {
  const key = `event.${kind === 'edited' ? editKind(values) : kind}`
  if (!(key in texts)) return what
  const shown = { ...values } as Values
  if (typeof values.connection === 'string') shown.connection = connectionName(values.connection)
  return t(key as TextKey, shown)
}

/** Kind of a change by an operator, if it changed one value. */
function editKind({ enabled, weight, metadata }: Record<string, unknown>): string {
  const isSingle =
    [typeof enabled === 'boolean', typeof weight === 'string', metadata === true].filter(Boolean).length === 1
  if (isSingle && typeof enabled === 'boolean') return enabled ? 'enabled' : 'disabled'
  return isSingle && typeof weight === 'string' ? 'weighted' : 'edited'
}

/** Events that name their reason. The node noticed it while it processed something else, which would look like the reason. */
const REASONED = [
  'became-unhealthy',
  'connection-lost',
  'expired',
  'lease-ended',
  'lease-disconnected',
  'lease-undelivered',
  'notified',
  'orphaned',
  'orphan-hidden',
  'pushed',
]

/** What an event came from, if that explains it. A timer explains nothing. */
export function describeSource({ kind, trigger }: Pick<JournalEvent, 'kind' | 'trigger'>): string {
  return REASONED.includes(kind) || trigger.kind === 'deadline' || trigger.kind === 'start'
    ? ''
    : describeTrigger(trigger)
}

export function describeTrigger(trigger: Trigger): string {
  switch (trigger.kind) {
    case 'connection':
      return t('trigger.connection', { connection: connectionName(trigger.connection) })
    case 'message':
      return t('trigger.message', { node: cluster.name(trigger.from) })
    case 'log-entry':
      return t('trigger.log_entry', { index: trigger.index })
    default:
      return t(trigger.kind === 'start' ? 'trigger.start' : 'trigger.deadline')
  }
}
