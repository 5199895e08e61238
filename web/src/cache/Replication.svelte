<!-- A cache without shards: its primary, and how far each replica lags behind it. -->
<script lang="ts">
  import type { CacheStore } from '../api/types'
  import { t } from './cache_text'
  import { cluster } from '../lib/cluster.svelte'
  import { bytes } from '../lib/format'
  import { storeProblem } from './stores'

  let { primary, stores }: { primary: CacheStore; stores: CacheStore[] } = $props()

  const replicas = $derived(stores.filter((store) => store.role === 'replica' && store.primary === primary.id))
</script>

{#snippet card(store: CacheStore, role: string)}
  <p class="store {cluster.colour(store.node ?? '')}">
    <b>{store.name}</b>
    {role} <span class="bad">{storeProblem(store)}</span>
  </p>
{/snippet}

<figure>
  <figcaption>{t('replication.title')}</figcaption>
  {@render card(primary, t('store.primary'))}
  <ul>
    {#each replicas as replica (replica.id ?? replica.name)}
      {const lag = $derived(primary.numbers?.lag_bytes?.[replica.name])}
      <li>
        <small>{t('shards.lag', { bytes: lag === undefined ? '–' : bytes(lag) })} →</small>
        {@render card(replica, t('replication.replica'))}
      </li>
    {:else}<li class="none quiet">{t('replication.none')}</li>{/each}
  </ul>
</figure>

<style>
  figure {
    display: grid;
    grid-template-columns: auto auto;
    gap: var(--s2) 0;
  }
  figcaption {
    grid-column: 1 / -1;
    font-weight: 600;
  }
  .store {
    display: grid;
    align-content: center;
    padding: var(--s2) var(--s4);
    border: 2px solid var(--who, var(--edge));
    border-radius: var(--round);
    overflow-wrap: anywhere;
  }
  b {
    color: var(--who);
  }
  ul {
    display: grid;
    gap: var(--s2);
  }
  li {
    display: flex;
    align-items: center;
  }
  small {
    width: 120px;
    margin-bottom: 1lh;
    border-bottom: 1px solid var(--ink-2);
    text-align: center;
  }
  .none {
    padding-left: var(--s4);
  }
</style>
