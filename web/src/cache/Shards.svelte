<!-- The shards of the mode `auto`, their moves, and the plan. Nothing in other modes. -->
<script lang="ts">
  import { inCache } from '../api/caches'
  import { get } from '../api/client'
  import { ALWAYS, Loader } from '../api/load.svelte'
  import type { CachePlan, CacheShard, CacheShards, ShardReplica, Warnings } from '../api/types'
  import { t } from './cache_text'
  import { bytes, count, time } from '../lib/format'
  import { slotCount } from './slots'
  import ProblemView from '../components/ProblemView.svelte'
  import Row from '../components/Row.svelte'
  import SlotMoves from './SlotMoves.svelte'
  import StoreName from './StoreName.svelte'
  import Table from '../components/Table.svelte'

  const INTERVAL_MS = 2000
  /** Every node answers this read. */
  const WARNINGS_INTERVAL_MS = 10_000

  let props: { cache: string } = $props()
  // Derived, so that the same name causes no new request.
  const cache = $derived(props.cache)

  const map = new Loader(
    (signal) => get<CacheShards>('v1/cache/shards', { ...inCache(cache), progress: true }, signal),
    INTERVAL_MS,
    ALWAYS,
  )
  const isAuto = $derived(map.data !== undefined)
  const plan = new Loader(
    (signal) => (isAuto ? get<CachePlan>('v1/cache/plan', inCache(cache), signal) : undefined),
    INTERVAL_MS,
    ALWAYS,
  )
  const warnings = new Loader(
    (signal) => (isAuto ? get<Warnings>('v1/warnings', { node: undefined }, signal) : undefined),
    WARNINGS_INTERVAL_MS,
    ALWAYS,
  )
  const ids = $derived(map.data?.shards.map(({ id }) => String(id)) ?? [])
  const losses = $derived(
    warnings.data?.items.filter(({ kind, values }) => kind === 'data-loss' && ids.includes(values!.shard)) ?? [],
  )
  const problem = $derived(map.problem ?? plan.problem ?? warnings.problem)

  function stateOf({ id, state }: CacheShard) {
    if (state === 'failed') return ['bad', 'shards.failed'] as const
    if (state === 'suspect') return ['warn', 'shards.suspect'] as const
    const hasLoss = losses.some(({ values }) => values?.shard === String(id))
    return hasLoss ? (['bad', 'shards.lost'] as const) : (['', 'shards.ok'] as const)
  }

  function sync({ up, in_sync, lag_bytes }: ShardReplica) {
    const state = t(!up ? 'shards.down' : in_sync ? 'shards.in_sync' : 'shards.behind')
    return lag_bytes === undefined ? state : `${state} · ${t('shards.lag', { bytes: bytes(lag_bytes) })}`
  }

  const columns = $derived([
    { text: t('shards.shard') },
    { text: t('shards.primary') },
    { text: t('shards.replicas') },
    { text: t('shards.slots'), isEnd: true },
    { text: t('shards.memory'), isEnd: true },
    { text: t('shards.cpu'), isEnd: true },
    { text: t('shards.consistency') },
    { text: t('shards.state') },
  ])
</script>

{#if problem && problem.code !== 'not-auto'}<ProblemView {problem} />{/if}
{#if map.data}
  {#each losses as { values, command }}
    <p class="notice" role="alert">
      <span>{t('shards.loss', { shard: values!.shard, at: time(values!.time) })} <code>{command}</code></span>
    </p>
  {/each}
  <Table kind="shards" label={t('shards.title')} {columns}>
    {#each map.data.shards as shard (shard.id)}
      {const [tone, state] = $derived(stateOf(shard))}
      <Row>
        {#snippet name()}{shard.id}{/snippet}
        <span role="cell">
          {#if shard.primary}<StoreName store={shard.primary.store} />{:else}–{/if}
        </span>
        <span role="cell" class="replicas">
          {#each shard.replicas as replica (replica.store)}
            <span>
              <StoreName store={replica.store} />
              <span class={replica.up && replica.in_sync ? 'quiet' : 'warn'}>{sync(replica)}</span>
            </span>
          {:else}–{/each}
        </span>
        <span role="cell" class="end" title={shard.slots.map((range) => range.join('–')).join(', ')}>
          {count(slotCount(shard.slots))}
        </span>
        <span role="cell" class="end">
          {shard.memory_bytes === undefined ? '–' : `${(shard.memory_bytes / 2 ** 20).toFixed(1)}\u00a0MiB`}
        </span>
        <span role="cell" class="end">{shard.cpu_percent === undefined ? '–' : `${shard.cpu_percent}\u00a0%`}</span>
        <span role="cell">{t(shard.consistency === 'linearizable' ? 'shards.linearizable' : 'shards.eventual')}</span>
        <span
          role="cell"
          class={tone}
          title={shard.reported_by.length > 0
            ? t('shards.reported', { voters: shard.reported_by.join(', ') })
            : undefined}
        >
          {t(state)}
        </span>
      </Row>
    {/each}
  </Table>
  <SlotMoves moves={map.data.moves} />
  {#if plan.data}
    <section>
      <h2>{t('plan.title')}</h2>
      {#each plan.data.steps as step}<p lang="en">{step}</p>{:else}<p class="quiet">{t('plan.none')}</p>{/each}
    </section>
  {/if}
{/if}

<style>
  :global(.shards .line) {
    grid-template-columns: minmax(40px, 0.6fr) minmax(0, 1fr) minmax(0, 2.4fr) 64px 88px 56px 96px minmax(0, 1.4fr);
  }
  .replicas {
    display: grid;
    padding: var(--s1) 0;
    white-space: normal;
  }
  section {
    display: grid;
    gap: var(--s2);
  }
  p {
    font: var(--t-row);
  }
  @media (max-width: 760px) {
    :global(.shards .line) {
      grid-template-columns: 40px minmax(0, 1fr) minmax(0, 2fr) minmax(0, 1fr);
    }
    :global(.shards .line > :is(:nth-child(4), :nth-child(5), :nth-child(6), :nth-child(7))) {
      display: none;
    }
  }
</style>
