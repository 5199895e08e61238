<!-- The figures of a cache, and its stores. -->
<script lang="ts">
  import type { Cache, CacheStatus, HotKey } from '../api/types'
  import NodeName from '../components/NodeName.svelte'
  import { cluster } from '../lib/cluster.svelte'
  import { devCluster } from '../lib/faults.svelte'
  import { bytes, count } from '../lib/format'
  import { t as commonText } from '../lib/text'
  import { t } from './cache_text'
  import { share } from './figures'
  import Replication from './Replication.svelte'
  import Shards from './Shards.svelte'
  import SlotMap from './SlotMap.svelte'
  import { SIDE, slotCount } from './slots'
  import StoreList from './StoreList.svelte'

  interface Props {
    cache: Cache
    status: CacheStatus
    hot: HotKey[]
    /** Slot to mark in the map. */
    marked?: number
  }
  let { cache, status, hot, marked }: Props = $props()

  const { stores, fullest } = $derived(status)
  const isRedisCluster = $derived(stores.some(({ id }) => id !== undefined))
  const onlyPrimary = $derived(stores.find(({ role, slots }) => role === 'primary' && slotCount(slots) === SIDE * SIDE))
  /** The port of the answering node leads to the cache that this node runs. */
  const ownAddress = $derived(
    cache.nodes.includes(cluster.status?.node ?? '') ? cluster.status?.listen['redis-primary'] : undefined,
  )
  /** Without one address for all keys, clients use those in the list of stores. */
  const address = $derived(devCluster.redis ?? ownAddress ?? (isRedisCluster ? undefined : onlyPrimary?.address))
</script>

<div class="summary">
  {#if onlyPrimary}<Replication primary={onlyPrimary} {stores} />{:else}<SlotMap {stores} {hot} {marked} />{/if}
  <dl class="facts">
    {#if address}<div>
        <dt>{t('cache.address')}</dt>
        <dd class="mono">{address}</dd>
      </div>{/if}
    {#if !isRedisCluster}<div>
        <dt>{commonText('head.node')}</dt>
        <dd><NodeName node={status.node} /></dd>
      </div>{/if}
    <div>
      <dt>{t('cache.keys')}</dt>
      <dd>{count(status.keys)}</dd>
    </div>
    {#if fullest}
      {const { store, memory_bytes: used, memory_bytes_max: limit } = $derived(fullest)}
      {const figures = $derived(
        t('cache.memory_of', { share: share(used, limit), used: bytes(used), of: bytes(limit) }),
      )}
      <div>
        <dt>{t(onlyPrimary ? 'cache.memory' : 'cache.fullest')}</dt>
        <dd>{onlyPrimary ? figures : `${store} · ${figures}`}</dd>
      </div>
    {/if}
    {#if !fullest || stores.length > 1}<div>
        <dt>{t(stores.length > 1 ? 'cache.memory_all' : 'cache.memory')}</dt>
        <dd>{bytes(status.memory_bytes)}</dd>
      </div>{/if}
    <div>
      <dt>{t('cache.eviction')}</dt>
      <dd>{status.eviction}</dd>
    </div>
    <div>
      <dt>{t('cache.hit_rate')}</dt>
      <dd>{share(status.hits, status.hits + status.misses)}</dd>
    </div>
    <div>
      <dt>{t('cache.removed')}</dt>
      <dd class={{ warn: status.evicted > 0 }}>
        {t('cache.removed_n', { evicted: count(status.evicted), expired: count(status.expired) })}
      </dd>
    </div>
    <div>
      <dt>{t('cache.clients')}</dt>
      <dd>{count(status.connections)}</dd>
    </div>
  </dl>
</div>
{#if status.silent}<p class="warn">{t('cache.silent', { names: status.silent.join(', ') })}</p>{/if}
{#if isRedisCluster}<Shards cache={cache.name} /><StoreList {stores} />{/if}

<style>
  .summary {
    display: flex;
    flex-wrap: wrap;
    align-items: flex-start;
    gap: var(--s4) var(--s6);
  }
</style>
