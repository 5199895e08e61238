<script lang="ts">
  import { findKeys, keyPattern } from '../api/cache_keys'
  import { get, path } from '../api/client'
  import { ALWAYS, Loader } from '../api/load.svelte'
  import type { CacheKey, CacheKeyDetails, CacheStatus, Explanation, HotKeys } from '../api/types'
  import CauseLine from '../components/CauseLine.svelte'
  import CodeBlock from '../components/CodeBlock.svelte'
  import Empty from '../components/Empty.svelte'
  import FilterField from '../components/FilterField.svelte'
  import KeyActions from './KeyActions.svelte'
  import KeyContents from './KeyContents.svelte'
  import NodeName from '../components/NodeName.svelte'
  import Page from '../components/Page.svelte'
  import ProblemView from '../components/ProblemView.svelte'
  import Replication from './Replication.svelte'
  import Row from '../components/Row.svelte'
  import Say from '../components/Say.svelte'
  import Shards from './Shards.svelte'
  import Skeleton from '../components/Skeleton.svelte'
  import SlotMap from './SlotMap.svelte'
  import StoreList from './StoreList.svelte'
  import Table from '../components/Table.svelte'
  import Tabs from '../components/Tabs.svelte'
  import { cluster } from '../lib/cluster.svelte'
  import { curl, showCommand, trine } from '../lib/command.svelte'
  import { devCluster } from '../lib/faults.svelte'
  import { bytes, count, span } from '../lib/format'
  import { rights } from '../lib/me.svelte'
  import { router } from '../lib/router.svelte'
  import { SIDE, slotCount } from './slots'
  import { t } from '../lib/text'

  const INTERVAL_MS = 3000
  const HOT_SHOWN = 20
  /** The map of heat needs more keys than the list. */
  const HOT_LIMIT = 1000
  /** Every node passes these reads on to those that run the cache. */
  const ANY_NODE = { node: undefined }

  const pattern = $derived(router.route.query.get('pattern') ?? '')
  const status = new Loader((signal) => get<CacheStatus>('v1/cache', ANY_NODE, signal), INTERVAL_MS, ALWAYS)
  const hot = new Loader(
    (signal) => get<HotKeys>('v1/cache/hot', { ...ANY_NODE, limit: HOT_LIMIT }, signal),
    INTERVAL_MS,
  )
  const found = new Loader((signal) => findKeys(keyPattern(pattern), signal))

  let tab = $state<'keys' | 'hot'>('keys')
  let open = $state('')
  const key = new Loader((signal) => (open ? get<CacheKey>(path`v1/cache/keys/${open}`, ANY_NODE, signal) : undefined))

  /** The open key, or else the text of the search as a key. */
  const located = $derived(open || (pattern.includes('*') ? '' : pattern))
  const explained = new Loader((signal) => (located ? locate(located, signal) : undefined), INTERVAL_MS)
  const location = $derived(explained.data?.key === located ? explained.data : undefined)

  async function locate(key: string, signal: AbortSignal) {
    const { subject, cause, also } = await get<Explanation>(path`v1/cache/keys/${key}/explain`, ANY_NODE, signal)
    const causes = [cause, ...also].toSorted((a, b) => Number(b.id === 'slot-owned') - Number(a.id === 'slot-owned'))
    return { key, slot: Number(subject.replace('slot ', '')), causes }
  }

  function reloadKeys() {
    found.reload()
    key.reload()
  }

  function keyDeleted() {
    open = ''
    found.reload()
  }

  const expiry = (ttlMs?: number) => (ttlMs === undefined ? t('cache.never') : span(ttlMs))
  const share = (part: number, whole: number) => (whole > 0 ? `${Math.round((100 * part) / whole)}\u00a0%` : '–')
  const now = $derived(status.data)
  const isRedisCluster = $derived(now?.stores.some(({ id }) => id !== undefined))
  const onlyPrimary = $derived(
    now?.stores.find(({ role, slots }) => role === 'primary' && slotCount(slots) === SIDE * SIDE),
  )
  /** Without one address for all keys, clients use those in the list of stores. */
  const address = $derived(
    devCluster.redis ?? cluster.status?.listen['redis-primary'] ?? (isRedisCluster ? undefined : onlyPrimary?.address),
  )
  const isMissing = $derived(status.problem?.status === 404)
  const heads = $derived(
    tab === 'keys' ? (['cache.type', 'cache.memory', 'cache.expires'] as const) : (['cache.use'] as const),
  )
  const rows = $derived<{ key: string; details?: CacheKeyDetails; use?: string }[]>(
    tab === 'keys'
      ? (found.data?.keys ?? [])
      : (hot.data?.keys ?? [])
          .slice(0, HOT_SHOWN)
          .map(({ key, samples, store_samples }) => ({ key, use: share(samples, store_samples) })),
  )

  showCommand(() =>
    pattern
      ? {
          cli: trine('cache scan', [keyPattern(pattern)], ['--long']),
          curl: curl('v1/cache/keys', { pattern: keyPattern(pattern) }),
        }
      : { cli: 'trine cache info', curl: curl('v1/cache') },
  )
</script>

<Page title={t('nav.cache')}>
  {#if isMissing}
    <Empty title={t('cache.none')} why={t('cache.none_why')}>
      <CodeBlock text="trine server --cache-cluster single" />
    </Empty>
  {:else if status.problem}<ProblemView problem={status.problem} retry={status.reload} />{/if}
  {#if now && !status.problem}
    <div class="summary">
      {#if onlyPrimary}<Replication primary={onlyPrimary} stores={now.stores} />
      {:else}<SlotMap stores={now.stores} hot={hot.data?.keys ?? []} marked={location?.slot} />{/if}
      <dl class="facts">
        {#if address}<div>
            <dt>{t('cache.address')}</dt>
            <dd class="mono">{address}</dd>
          </div>{/if}
        {#if !isRedisCluster}<div>
            <dt>{t('head.node')}</dt>
            <dd><NodeName node={now.node} /></dd>
          </div>{/if}
        <div>
          <dt>{t('cache.keys')}</dt>
          <dd>{count(now.keys)}</dd>
        </div>
        <div>
          <dt>{t('cache.memory')}</dt>
          <dd>
            {now.memory_bytes_max
              ? t('cache.memory_of', { used: bytes(now.memory_bytes), of: bytes(now.memory_bytes_max) })
              : bytes(now.memory_bytes)}
          </dd>
        </div>
        <div>
          <dt>{t('cache.hit_rate')}</dt>
          <dd>{share(now.hits, now.hits + now.misses)}</dd>
        </div>
        <div>
          <dt>{t('cache.removed')}</dt>
          <dd class={{ warn: now.evicted > 0 }}>
            {t('cache.removed_n', { evicted: count(now.evicted), expired: count(now.expired) })}
          </dd>
        </div>
        <div>
          <dt>{t('cache.clients')}</dt>
          <dd>{count(now.connections)}</dd>
        </div>
      </dl>
    </div>
    {#if now.silent}<p class="warn">{t('cache.silent', { names: now.silent.join(', ') })}</p>{/if}
    {#if isRedisCluster}<Shards /><StoreList stores={now.stores} />{/if}
    <div class="tools">
      <Tabs
        bind:chosen={tab}
        label={t('cache.keys')}
        choices={[
          { value: 'keys', text: t('cache.keys') },
          { value: 'hot', text: t('cache.hot') },
        ]}
      />
      {#if tab === 'keys'}<FilterField
          bind:value={() => pattern, (text) => router.update({ pattern: text })}
          label={t('cache.find')}
          keepsSpaces
        />
      {:else}<span class="quiet">{t('cache.hot_why', { n: hot.data?.samples ?? 0 })}</span>{/if}
    </div>
    {#if location}
      <p class="location">
        <Say text="cache.key_slot" values={{ key: { code: location.key }, slot: { code: `${location.slot}` } }} />
        {#each location.causes as cause (cause.id)}{' '}<CauseLine {cause} />{/each}
      </p>
    {/if}
    {#if found.problem ?? hot.problem}<ProblemView
        problem={(found.problem ?? hot.problem)!}
        retry={found.reload}
      />{/if}
    {#if rows.length > 0}
      <Table
        kind="cache"
        label={tab === 'keys' ? t('cache.keys') : t('cache.hot')}
        columns={[{ text: t('cache.key') }, ...heads.map((head) => ({ text: t(head), isEnd: true }))]}
      >
        {#each rows as row}
          <Row onclick={() => (open = open === row.key ? '' : row.key)} isOpen={open === row.key}>
            {#snippet name()}<span class="mono">{row.key}</span>{/snippet}
            {#if tab === 'hot'}<span role="cell" class="end">{row.use}</span>
            {:else}
              <span role="cell" class="end quiet">{row.details?.type}</span>
              <span role="cell" class="end quiet">{row.details && bytes(row.details.bytes)}</span>
              <span role="cell" class="end quiet">{row.details && expiry(row.details.ttl_ms)}</span>
            {/if}
          </Row>
          {#if open === row.key}
            <div class="detail" role="row">
              <div role="cell">
                {#if key.problem}<ProblemView problem={key.problem} />
                {:else if key.data?.key === open}
                  <dl class="facts">
                    <div>
                      <dt>{t('cache.type')}</dt>
                      <dd>{key.data.type}</dd>
                    </div>
                    <div>
                      <dt>{t('cache.length')}</dt>
                      <dd>{count(key.data.length)}</dd>
                    </div>
                    <div>
                      <dt>{t('cache.memory')}</dt>
                      <dd>{bytes(key.data.bytes)}</dd>
                    </div>
                    <div>
                      <dt>{t('cache.expires')}</dt>
                      <dd>{expiry(key.data.ttl_ms)}</dd>
                    </div>
                    <div>
                      <dt>{t('cache.slot')}</dt>
                      <dd class="mono">{key.data.slot}</dd>
                    </div>
                  </dl>
                  {#if rights.cacheKeys}<KeyActions key={row.key} changed={reloadKeys} deleted={keyDeleted} />{/if}
                  {#if key.data.value !== undefined}<pre class="mono">{key.data.value}</pre>{:else}<KeyContents
                      first={key.data}
                    />{/if}
                {/if}
              </div>
            </div>
          {/if}
        {/each}
      </Table>
    {:else if tab === 'keys' && found.data}<p class="quiet">{t('cache.no_match')}</p>{/if}
    {#if tab === 'keys' && found.data?.missing}<p class="warn">
        {t('cache.missing', { names: found.data.missing.join(', ') })}
      </p>{/if}
    {#if tab === 'keys' && found.data?.hasMore}<p class="quiet">{t('cache.more')}</p>{/if}
  {:else if !status.problem}<Skeleton />{/if}
</Page>

<style>
  :global(.cache .line) {
    grid-template-columns: minmax(0, 1fr);
    grid-auto-flow: column;
    grid-auto-columns: min(110px, 17%);
  }
  .summary {
    display: flex;
    flex-wrap: wrap;
    align-items: flex-start;
    gap: var(--s4) var(--s6);
  }
  .location {
    overflow-wrap: anywhere;
  }
  .detail {
    padding: var(--s3) var(--s2);
    border-bottom: 1px solid var(--line);
    background: var(--paper);
  }
  pre {
    margin: var(--s3) 0 0;
    white-space: pre-wrap;
    overflow-wrap: anywhere;
  }
</style>
