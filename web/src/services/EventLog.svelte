<script lang="ts">
  import type { History } from '../api/types'
  import { clock } from '../lib/clock.svelte'
  import { describeEvent, describeSource } from '../lib/event_text'
  import { time } from '../lib/format'
  import { joinEvents } from '../lib/journal'
  import { t } from '../lib/text'
  import NodeName from '../components/NodeName.svelte'
  import Say from '../components/Say.svelte'

  let { history }: { history: History } = $props()

  const rows = $derived(joinEvents(history.events).reverse())
  /** Address of the instance that an event of a service is about. */
  const instance = (subject: string) => /^instance .*\/([^/]+)$/.exec(subject)?.[1]
</script>

{#if history.silent.length > 0}<p class="notice">
    <span><Say text="history.silent" values={{ nodes: { nodes: history.silent } }} /></span>
  </p>{/if}
{#if rows.length === 0}<p class="quiet">{t('history.nothing')}</p>{/if}
<ol class="log">
  {#each rows as row}
    {const { at, nodes, subject } = $derived(row)}
    <li>
      <time datetime={at} title={at}>{time(at, clock.now)}</time>
      <span class="what">
        {#if instance(subject)}<b class="mono">{instance(subject)}</b>{/if}
        {describeEvent(row)} <small>{describeSource(row)}</small>
      </span>
      <span>
        {#each nodes as node}<NodeName {node} />{' '}{/each}
      </span>
    </li>
  {/each}
</ol>
{#if history.dropped > 0}<p class="quiet">{t('history.dropped', { n: history.dropped })}</p>{/if}

<style>
  .what {
    flex: 1;
    min-width: 0;
    overflow-wrap: anywhere;
  }
  small {
    margin-left: var(--s2);
  }
</style>
