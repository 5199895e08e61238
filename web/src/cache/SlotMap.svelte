<!-- All hash slots, by owner or by use. -->
<script lang="ts">
  import type { CacheStore, HotKey } from '../api/types'
  import { t } from './cache_text'
  import { cluster } from '../lib/cluster.svelte'
  import { count } from '../lib/format'
  import { rangesPath, SIDE, slotCount, slotSquare } from './slots'
  import Tabs from '../components/Tabs.svelte'

  let { stores, hot, marked }: { stores: CacheStore[]; hot: HotKey[]; marked?: number } = $props()

  /** Stores of one node share its colour. */
  const SHADES = [0.9, 0.6, 0.75, 0.45]

  let by = $state<'owner' | 'heat'>('owner')
  const owners = $derived(stores.filter(({ slots }) => slots.length > 0))
  const colour = (store?: CacheStore) => (store?.node ? cluster.colour(store.node) : '')
  const shade = (store: CacheStore) =>
    SHADES[owners.filter(({ node }) => node === store.node).indexOf(store) % SHADES.length]
  const heat = $derived.by(() => {
    const samples = new Map<number, number>()
    for (const key of hot) samples.set(key.slot, (samples.get(key.slot) ?? 0) + key.samples)
    const most = Math.max(...samples.values())
    return [...samples].map(([slot, uses]) => ({ slot, share: uses / most, ...slotSquare(slot) }))
  })
  const mark = $derived(marked === undefined ? undefined : slotSquare(marked))
</script>

<figure>
  <figcaption>{t('map.title')}</figcaption>
  <Tabs
    label={t('map.title')}
    bind:chosen={by}
    choices={[
      { value: 'owner', text: t('map.by_owner') },
      { value: 'heat', text: t('map.by_heat') },
    ]}
  />
  <svg viewBox="0 0 {SIDE} {SIDE}" role="img" aria-label={t('map.title')}>
    {#each owners as store (store.id ?? store.name)}
      <path class={colour(store)} d={rangesPath(store.slots)} opacity={shade(store) * (by === 'heat' ? 0.15 : 1)}>
        <title>{store.name}</title>
      </path>
    {/each}
    {#if by === 'heat'}
      {#each heat as { slot, share, x, y } (slot)}
        <circle class="heat" cx={x + 0.5} cy={y + 0.5} r={0.6 + 2.4 * Math.sqrt(share)}>
          <title>{t('map.slot', { slot })}</title>
        </circle>
      {/each}
    {/if}
    {#if mark}<circle class="mark" cx={mark.x + 0.5} cy={mark.y + 0.5} r="2.5" />{/if}
  </svg>
  <ul>
    {#each owners as store (store.id ?? store.name)}
      <li>
        <i class={colour(store)} style:opacity={shade(store)}></i>
        <b>{store.name}</b>
        {t('map.owned', { n: count(slotCount(store.slots)) })}
      </li>
    {/each}
  </ul>
</figure>

<style>
  figure {
    display: grid;
    grid-template-columns: minmax(0, 200px) auto;
    align-items: center;
    gap: var(--s2) var(--s4);
  }
  figcaption {
    font-weight: 600;
  }
  li {
    font: var(--t-row);
    overflow-wrap: anywhere;
  }
  i {
    display: inline-block;
    width: 10px;
    height: 10px;
    background: var(--who, var(--ink-3));
  }
  svg {
    display: block;
    width: 100%;
    aspect-ratio: 1;
    overflow: visible;
    background: var(--paper);
  }
  path {
    fill: var(--who, var(--ink-3));
    shape-rendering: crispEdges;
  }
  .heat {
    fill: var(--ink);
    opacity: 0.7;
  }
  .mark {
    fill: var(--sheet);
    stroke: var(--ink);
    stroke-width: 1.2;
  }
</style>
