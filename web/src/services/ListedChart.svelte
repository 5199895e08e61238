<!-- Number of instances that each node listed, to the scale of the ribbon. Lines part where nodes differed. -->
<script lang="ts">
  import type { JournalEvent } from '../api/types'
  import { cluster } from '../lib/cluster.svelte'
  import { listSteps, type Step } from '../lib/journal'
  import { past } from '../lib/past.svelte'
  import { t } from '../lib/text'

  const WIDTH = 1000

  let { events, instances }: { events: JournalEvent[]; instances: number } = $props()

  const steps = $derived(listSteps(events))
  const most = $derived(Math.max(1, instances, ...[...steps.values()].flat().map(({ count }) => count)))
  const x = (at: number) => (cluster.timeline.share(at) * WIDTH).toFixed(1)
  const y = (count: number, row: number) => 44 - (count / most) * 36 + (row - 1) * 2.6

  function line([first, ...rest]: Step[], row: number): string {
    return `M${x(first.at)} ${y(first.count, row)}${rest.map(({ at, count }) => `H${x(at)}V${y(count, row)}`).join('')}H${WIDTH}`
  }
</script>

{#if steps.size > 0}
  <figure>
    <svg viewBox="0 0 {WIDTH} 50" preserveAspectRatio="none" aria-hidden="true">
      {#each cluster.nodes as node, row (node)}{#if steps.has(node)}<path
            class={cluster.colour(node)}
            d={line(steps.get(node)!, row)}
          />{/if}{/each}
      {#if past.at !== undefined}<path class="moment" d="M{x(past.at)} 0V50" />{/if}
    </svg>
    <figcaption>{t('service.listed')} <b>{instances}</b></figcaption>
  </figure>
{/if}

<style>
  figure {
    display: flex;
    gap: var(--s4);
    align-items: center;
    border-block: 1px solid var(--line);
  }
  svg {
    flex: 1;
    min-width: 0;
    height: 62px;
  }
  path {
    fill: none;
    stroke: var(--who);
    stroke-width: 1.8;
    vector-effect: non-scaling-stroke;
  }
  .moment {
    stroke: var(--ink);
  }
  figcaption {
    width: 70px;
    font: var(--t-small);
    color: var(--ink-3);
    text-align: end;
  }
  b {
    display: block;
    font: 600 20px/24px var(--sans);
    color: var(--ink);
  }
</style>
