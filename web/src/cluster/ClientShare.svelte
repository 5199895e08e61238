<script lang="ts">
  import type { Member } from '../api/types'
  import { cluster } from '../lib/cluster.svelte'
  import { count } from '../lib/format'
  import { rights } from '../lib/me.svelte'
  import { t } from '../lib/text'

  let { members, rebalance }: { members: Member[]; rebalance: () => void } = $props()

  // Only clients with a stream can be asked to move.
  const counted = $derived(members.filter(({ streams }) => streams !== undefined))
  const total = $derived(counted.reduce((sum, { streams = 0 }) => sum + streams, 0))
  const most = $derived(Math.max(0, ...counted.map(({ streams = 0 }) => streams)))
  /** How far the fullest node is above its share, in percent. */
  const excess = $derived(total === 0 ? 0 : (most / (total / counted.length) - 1) * 100)
</script>

<section>
  <h2>{t('clients.title')}</h2>
  {#if total === 0}
    <p class="quiet">{t('clients.none')}</p>
  {:else}
    <p class="quiet">{t('clients.why')}</p>
    <div>
      {#each counted as { node, streams = 0 } (node)}
        {#if streams > 0}<i
            class={cluster.colour(node)}
            style:flex-grow={streams}
            title="{cluster.name(node)}: {streams}"
          >
            <b>{count(streams)}</b>
          </i>{/if}
      {/each}
    </div>
    <p>{t('clients.excess', { most: excess.toFixed(0) })}</p>
    {#if rights.server}<button class="button" onclick={rebalance}>{t('clients.rebalance')}</button>{/if}
  {/if}
</section>

<style>
  p {
    font: var(--t-row);
  }
  div {
    display: flex;
    gap: 3px;
    margin: var(--s3) 0;
  }
  i {
    flex-basis: 0;
    height: 34px;
    border-radius: 4px;
    background: var(--who);
    display: grid;
    place-items: center;
    font-style: normal;
    color: var(--sheet);
  }
  b {
    font: 600 13px var(--sans);
  }
  .button {
    margin-top: var(--s2);
  }
</style>
