<!-- The introduction: only the value that each node holds. -->
<script lang="ts">
  import type { Recording, State } from '../recording'
  import { t } from '../text'
  import { appliedEntry } from './logs'
  import NodeTable from './NodeTable.svelte'
  import Panel from './Panel.svelte'

  let { recording, moment }: { recording: Recording; moment: State } = $props()

  const nodes = $derived(moment.nodes.filter(({ isAbsent }) => !isAbsent))
  const newest = $derived(appliedEntry(nodes.reduce((best, node) => (node.commit > best.commit ? node : best))))
</script>

<Panel title="records.title" key={[]}>
  <NodeTable {recording} moment={{ ...moment, nodes }} name={t('records.title')}>
    {#snippet head()}<th scope="col">{t('logs.value')}</th>{/snippet}
    {#snippet cells(node)}
      {const value = $derived(appliedEntry(node)?.value)}
      <td>
        {#if node.process === 'stopped'}<span class="cell vacant">{value} <small>{t('process.stopped')}</small></span>
        {:else if value === newest?.value}<span class="cell tinted {recording.hue(node.id)}">{value ?? '–'}</span>
        {:else}<span class="cell dashed pfail">{value ?? '–'} <small>{t('logs.old')}</small></span>{/if}
      </td>
    {/snippet}
  </NodeTable>
</Panel>

<style>
  .cell {
    max-width: 240px;
  }
</style>
