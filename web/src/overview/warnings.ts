// Warnings of the server: their texts in the user's language, and how bad they are.

import type { Warning } from '../api/types'
import { link } from '../lib/router.svelte'
import type { TextKey } from '../lib/text'
import { texts } from '../lib/texts'

/** Clients of the cache receive errors. The worst comes first. */
const CACHE_OUTAGES = [
  'cache-down',
  'cache-silent',
  'slots-unassigned',
  'shard-down',
  'owner-down',
  'lease-missing',
  'shard-read-only',
  'cache-disk-failing',
  'cache-full',
  'cache-blocked',
  'cache-loading',
]
/** Everything works, but would not after the loss of one node. */
const CACHE_RISKS = [
  'primaries-on-one-node',
  'replica-missing',
  'replica-link-down',
  'store-down',
  'cache-on-one-node',
  'replicas-lacking',
  'no-failover',
  'too-few-nodes',
  'voters-in-one-zone',
  'shard-in-one-zone',
  'cache-file-ignored',
  'cache-settings-differ',
  'eviction-differs',
  'hot-slot',
  'move-postponed',
  'spare-stores',
]
const RISKS = [
  'disk-filling',
  'certificate-expiring',
  'clock-wrong',
  'two-voters',
  'voters-on-one-host',
  'join-missing',
  'import-remains',
  'limit-filling',
  'backup-behind',
  'webhook-dropped',
  'webhook-failing',
  'webhook-inactive',
  ...CACHE_RISKS,
  'configs-unencrypted',
  'cache-anonymous',
  'cache-shared',
  'upgrade-pending',
]

const first = (warnings: Warning[], kinds: string[]) =>
  kinds.map((kind) => warnings.find((one) => one.kind === kind)).find(Boolean)

export const isOfCache = ({ kind, values }: Warning) =>
  CACHE_OUTAGES.includes(kind) || CACHE_RISKS.includes(kind) || kind === 'data-loss' || values?.limit === 'cache_memory'
/** The page of the cache that a warning is about. */
export const cacheLink = ({ values }: Warning) => link('cache', [], values?.cache ? { cache: values.cache } : {})
export const isRisk = ({ kind }: Warning) => RISKS.includes(kind)
export const cacheOutage = (warnings: Warning[]) => first(warnings, CACHE_OUTAGES)
export const worstRisk = (warnings: Warning[]) => first(warnings, RISKS)
/** A fault of Trine itself, not of a service. Kinds that this console does not know count, too. */
export const anyFault = (warnings: Warning[]) => warnings.find((one) => !isRisk(one) && !one.service)

/** `undefined` for a kind that this console does not know. */
export function warningText({ kind, values }: Warning): TextKey | undefined {
  if (kind === 'hot-slot' && values?.key) return 'warning.hot_key'
  if (kind === 'replica-link-down' && values?.reason) return 'warning.replica_link_failed'
  if (kind === 'self-preservation' && !values?.held_until) return 'warning.fallback_only'
  if (kind === 'limit-filling' && values?.namespace) return 'warning.quota_filling'
  const key = `warning.${kind.replaceAll('-', '_')}`
  return key in texts ? (key as TextKey) : undefined
}
