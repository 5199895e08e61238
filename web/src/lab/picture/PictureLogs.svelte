<!-- The panel of the logs, drawn as SVG. -->
<script lang="ts" module>
  export const ROW = 25
</script>

<script lang="ts">
  import { shorten } from '../measure'
  import { entryLook, entryText, indexesOf, removedAt, stampText, termHue } from '../panels/logs'
  import { isSplit, type Recording, type State } from '../recording'
  import { t } from '../text'

  const COLUMNS_MAX = 5
  const NAME_WIDTH = 32
  const REMOVED_WIDTH = 46

  let { recording, moment, width }: { recording: Recording; moment: State; width: number } = $props()

  const indexes = $derived(indexesOf(recording, moment, COLUMNS_MAX))
  const column = $derived(Math.floor((width - NAME_WIDTH + 6) / indexes.length))
</script>

<text class="first" y="14">{t('logs.title')}</text>
<text class="end" x={width} y="14">{t('logs.patterns')}</text>
{#each moment.nodes as node, row}
  <g transform="translate(0 {ROW * (row + 1)})">
    {#if row > 0 && isSplit(moment, moment.nodes[row - 1].id, node.id)}<path
        class="wall thin"
        d="M0 -2.5H{width}"
      />{/if}
    <text class="who {recording.hue(node.id)}" y="14">{node.id}</text>
    {#each indexes as index, at}
      {const entry = $derived(node.log.get(index))}
      {const removed = $derived(removedAt(node, index))}
      {const left = $derived(NAME_WIDTH + column * at + (removed ? REMOVED_WIDTH : 0))}
      {const right = $derived(NAME_WIDTH + column * (at + 1) - 6)}
      {#if removed}<text class="removed" x={left - REMOVED_WIDTH + 6} y="14">
          {shorten(entryText(removed), REMOVED_WIDTH - 10)}
        </text>{/if}
      <g class={entry ? `cell ${termHue(recording, entry.term)} ${entryLook(node, entry)}` : 'cell'}>
        <rect x={left} width={right - left} height="20" rx="4" />
        {#if entry}
          <text class={{ first: entry.value }} x={left + 7} y="14">{shorten(entryText(entry), right - left - 32)}</text>
          <text class="end" x={right - 6} y="14">{stampText(entry, right - left > 120)}</text>
        {/if}
      </g>
    {/each}
  </g>
{/each}
