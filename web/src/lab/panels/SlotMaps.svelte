<!-- Redis Cluster: each row is the slot map of one store. -->
<script lang="ts">
  import type { Recording, State } from '../recording'
  import { t } from '../text'
  import { SLOTS } from '../trace'
  import NodeTable from './NodeTable.svelte'
  import Panel from './Panel.svelte'

  let { recording, moment }: { recording: Recording; moment: State } = $props()

  const percent = (slots: number) => `${(100 * slots) / SLOTS}%`
</script>

<Panel
  title="maps.title"
  key={[
    ['solid', 'maps.learned'],
    ['tinted', 'maps.known'],
    ['dashed', 'maps.unknown'],
  ]}
>
  <NodeTable {recording} {moment} name={t('maps.title')}>
    {#snippet head()}<th scope="col">{t('maps.slots', { last: String(SLOTS - 1) })}</th>{/snippet}
    {#snippet cells({ owners, process })}
      <td>
        <div>
          {#each process === 'stopped' ? [] : Object.values(owners) as { about, ranges, at }}
            {#each ranges as [first, last]}
              <span
                class="cell {recording.hue(about)} {at > Math.max(0, moment.since) ? 'solid' : 'tinted'}"
                style:left={percent(first)}
                style:width={percent(last - first + 1)}
              >
                {about} <small>{first}–{last}</small>
              </span>
            {/each}
          {/each}
        </div>
      </td>
    {/snippet}
  </NodeTable>
</Panel>

<style>
  div {
    position: relative;
    height: 22px;
  }
  div::before {
    content: '';
    position: absolute;
    inset: 0;
    border: 1px dashed var(--edge);
    border-radius: 4px;
  }
  .cell {
    position: absolute;
    overflow: hidden;
  }
  @media (max-width: 760px) {
    small {
      font-size: 11px;
    }
  }
</style>
