<!-- A row for each node. A wall runs above a row if a partition separates it from the node above. -->
<script lang="ts">
  import type { Snippet } from 'svelte'
  import { isSplit, type NodeState, type Recording, type State } from '../recording'
  import { t } from '../text'

  interface Props {
    recording: Recording
    moment: State
    name: string
    /** The table scrolls in a narrower place. */
    widthMin?: number
    head: Snippet
    cells: Snippet<[NodeState]>
  }
  let { recording, moment, name, widthMin = 0, head, cells }: Props = $props()

  let width = $state(Infinity)
  const scrolls = $derived(width < widthMin)
</script>

<!-- svelte-ignore a11y_no_noninteractive_tabindex (the keyboard must be able to scroll it) -->
<div class={{ scrolls }} bind:clientWidth={width} role="group" aria-label={name} tabindex={scrolls ? 0 : undefined}>
  <table class="grid" style:min-width="{widthMin}px">
    <thead>
      <tr><th scope="col" class="names"><span class="unseen">{t('panel.node')}</span></th>{@render head()}</tr>
    </thead>
    <tbody>
      {#each moment.nodes as node, row}
        <tr class={{ walled: row > 0 && isSplit(moment, moment.nodes[row - 1].id, node.id) }}>
          <th scope="row">
            {#if node.process === 'stopped'}<s class="quiet">{node.id}</s><span class="unseen">
                {t('process.stopped')}
              </span>
            {:else}<b class="who {recording.hue(node.id)}">{node.id}</b>{/if}
          </th>
          {@render cells(node)}
        </tr>
      {/each}
    </tbody>
  </table>
</div>

<style>
  div {
    position: relative;
    overflow-x: auto;
  }
  .names {
    width: 36px;
  }
  tbody tr {
    height: var(--node-row, 26px);
    border-top: 2px solid transparent;
  }
  tbody .walled {
    border-top: 2px dashed var(--warn-fill);
  }
  @media (max-width: 760px) {
    .names {
      width: 26px;
    }
  }
</style>
