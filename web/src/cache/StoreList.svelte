<!-- The members of a Redis Cluster. -->
<script lang="ts">
  import type { CacheStore } from '../api/types'
  import { t } from './cache_text'
  import { count, span } from '../lib/format'
  import { storeProblem } from './stores'
  import NodeName from '../components/NodeName.svelte'
  import Row from '../components/Row.svelte'
  import Table from '../components/Table.svelte'

  let { stores }: { stores: CacheStore[] } = $props()

  const number = (store: CacheStore) => store.name.slice(store.node?.length)
  const ranges = (store: CacheStore) =>
    store.slots.map(([from, to]) => (from === to ? from : `${from}–${to}`)).join(', ')

  function role(store: CacheStore) {
    if (store.role !== 'replica') return t(store.role === 'spare' ? 'store.spare' : 'store.primary')
    const primary = stores.find(({ id }) => id === store.primary)
    return t('store.replica', { primary: primary?.name ?? '?' })
  }

  const state = ({ numbers }: CacheStore) =>
    numbers?.lease_ms ? t('store.lease', { span: span(numbers.lease_ms) }) : t('store.ok')
  const columns = $derived([
    { text: t('store.name') },
    { text: t('store.address') },
    { text: t('store.role') },
    { text: t('store.slots') },
    { text: t('store.epoch'), isEnd: true },
    { text: t('store.keys'), isEnd: true },
    { text: t('shards.state') },
  ])
</script>

<Table kind="stores" label={t('store.list')} {columns}>
  {#each stores as store (store.id ?? store.name)}
    <Row>
      {#snippet name()}{#if store.node}<NodeName node={store.node} />{number(store)}{:else}<span class="mono">
            {store.name}
          </span>{/if}{/snippet}
      <span role="cell" class="mono">{store.address}</span>
      <span role="cell">{role(store)}</span>
      <span role="cell" class="mono" title={ranges(store)}>{ranges(store)}</span>
      <span role="cell" class="end">{store.epoch}</span>
      <span role="cell" class="end">{store.numbers ? count(store.numbers.keys) : '–'}</span>
      <span role="cell" class={{ bad: storeProblem(store) }}>{storeProblem(store) ?? state(store)}</span>
    </Row>
  {/each}
</Table>

<style>
  :global(.stores .line) {
    grid-template-columns: repeat(4, minmax(0, 1fr)) 56px 80px minmax(0, 1fr);
  }
  @media (max-width: 760px) {
    :global(.stores .line) {
      grid-template-columns: repeat(3, minmax(0, 1fr));
    }
    :global(.stores .line > :is(:nth-child(2), :nth-child(4), :nth-child(5), :nth-child(6))) {
      display: none;
    }
  }
</style>
