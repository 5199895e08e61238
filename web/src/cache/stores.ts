import type { CacheStore } from '../api/types'
import { t } from './cache_text'

/** The most serious problem of a store. */
export function storeProblem({ health, numbers }: CacheStore) {
  if (health !== 'ok')
    return t(({ unknown: 'store.unknown', suspect: 'store.suspect', failed: 'store.failed' } as const)[health])
  if (numbers?.cluster_down) return t('store.cluster_down')
  if (numbers?.lease_ms === 0) return t('store.no_lease')
  return numbers?.link_up === false ? t('store.link_down') : undefined
}
