<!-- The mode `auto`. The ring shows the stores that may write now; the table also shows the reports that each node knows. -->
<script lang="ts">
  import Sentence from '../components/Sentence.svelte'
  import { type Recording, type State, timeLeft } from '../recording'
  import { t } from '../text'
  import NodeTable from './NodeTable.svelte'
  import Panel from './Panel.svelte'
  import SlotRing from './SlotRing.svelte'

  let { recording, moment }: { recording: Recording; moment: State } = $props()

  let width = $state(0)
  const isNarrow = $derived(width < 560)
  const hasLoad = $derived(recording.events('load').length > 0)
  const showsConsistency = $derived(recording.events('consistency').length > 0)
</script>

<Panel title="shards.title" key={[]} bind:width>
  <div class={['shards', { beside: width >= 860 }]}>
    <SlotRing {recording} {moment} />
    <NodeTable {recording} {moment} name={t('shards.title')}>
      {#snippet head()}
        {#if !isNarrow}<th scope="col" class="ranges">{t('slots.slots')}</th>{/if}
        <th scope="col" class="lease">{t('slots.lease')}</th>
        {#if hasLoad}<th scope="col">CPU</th>{/if}
        <th scope="col">{t('shards.notes')}</th>
      {/snippet}
      {#snippet cells(node)}
        {const isRunning = $derived(node.process !== 'stopped')}
        {const isPrimary = $derived(isRunning && node.role?.role === 'primary')}
        {const left = $derived(timeLeft(node, moment.now))}
        {#if !isNarrow}
          {const ranges = $derived(
            node.ranges.map(([first, last]) => (first === last ? first : `${first}–${last}`)).join(', '),
          )}
          <td title={ranges}>
            {ranges}{#if node.role?.of}<span class="quiet">{t('slots.copy', { of: node.role.of })}</span>{/if}
          </td>
        {/if}
        <td>
          {#if isPrimary && left > 0}<meter
              class={recording.hue(node.id)}
              value={left.toFixed(2)}
              aria-label={t('slots.lease')}
            ></meter>
          {:else if isPrimary}<span class="bad">{t('stage.no_lease')}</span>{/if}
        </td>
        {#if hasLoad}
          <td>
            {#if isPrimary}<span class="load">
                <meter class={recording.hue(node.id)} value={node.load / 100} aria-label="CPU"
                ></meter>{node.load}&nbsp;%
              </span>{/if}
          </td>
        {/if}
        <td>
          {#if isRunning}
            {#if isPrimary && showsConsistency}<b class="note">
                {t(node.isLinearizable ? 'shards.linearizable' : 'shards.eventual')}
              </b>{/if}
            {#each [...node.opinions].filter(([, state]) => state !== 'ok') as [about, state]}
              <span class="note">
                <Sentence text={t(state === 'fail' ? 'shards.failed' : 'shards.reports', { about })} {recording} />
              </span>
            {/each}
            {#if node.role?.phase}<span class="note">{t(`phase.${node.role.phase}`)}</span>{/if}
            {#if node.hotKey}<span class="note bad">{t('shards.hot', { key: node.hotKey })}</span>{/if}
          {/if}
        </td>
      {/snippet}
    </NodeTable>
  </div>
</Panel>

<style>
  .shards {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    align-items: center;
    --node-row: 25px;
  }
  .beside {
    grid-template-columns: 260px minmax(0, 1fr);
    gap: var(--s5);
  }
  .ranges {
    width: 38%;
  }
  .lease {
    width: 72px;
  }
  .note {
    margin-right: var(--s2);
  }
  .load {
    display: flex;
    align-items: center;
    gap: var(--s1);
  }
  .shards .load meter {
    width: 55%;
  }
</style>
