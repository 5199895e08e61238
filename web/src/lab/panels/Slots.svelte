<!-- The ring shows the nodes that may write now; the table shows the view of each store. -->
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
  /** The first primaries, and later ones that are suspected while they own slots. */
  const watched = $derived(
    recording.trace.nodes
      .map(({ id }) => id)
      .filter((id) => {
        const since =
          recording.events('slots').find(({ node, ranges }) => node === id && ranges.length > 0)?.at ?? Infinity
        return (
          since === 0 ||
          recording.events('opinion').some(({ at, about, state }) => at > since && about === id && state !== 'ok')
        )
      }),
  )
</script>

<Panel
  title="slots.title"
  key={[
    ['solid pfail', 'slots.counts'],
    ['dashed pfail', 'slots.ignored'],
  ]}
  bind:width
>
  <div class={['slots', { beside: width >= 860 }]}>
    <SlotRing {recording} {moment} />
    <NodeTable {recording} {moment} name={t('slots.title')} widthMin={26 + 52 * (watched.length + 2)}>
      {#snippet head()}
        {#if !isNarrow}<th scope="col" class="ranges">{t('slots.slots')}</th>{/if}
        <th scope="col">{t('slots.lease')}</th>
        {#each watched as node}<th scope="col"><Sentence text={t('slots.about', { node })} {recording} /></th>{/each}
        <th scope="col">{t('slots.vote')}</th>
      {/snippet}
      {#snippet cells(node)}
        {const isPrimary = $derived(node.role?.role === 'primary')}
        {const isRunning = $derived(node.process !== 'stopped')}
        {const left = $derived(timeLeft(node, moment.now))}
        {#if !isNarrow}
          {const ranges = $derived(
            node.ranges.map(([first, last]) => (first === last ? first : `${first}–${last}`)).join(', '),
          )}
          <td title={ranges}>
            {ranges}{#if !ranges && node.role?.of}<span class="quiet">
                {t('slots.copy', { of: node.role.of })}
              </span>{/if}
          </td>
        {/if}
        <td>
          {#if isPrimary && isRunning && left > 0}<meter
              class={recording.hue(node.id)}
              value={left.toFixed(2)}
              aria-label={t('slots.lease')}
            ></meter>
          {:else if isPrimary && isRunning}<span class="bad">{t('slots.ended')}</span>{/if}
        </td>
        {#each watched as about}
          {const opinion = $derived(node.opinions.get(about) ?? 'ok')}
          {const counts = $derived(isPrimary || opinion === 'fail')}
          <td>
            {#if about === node.id || !isRunning}<!-- No opinion. -->
            {:else if opinion === 'ok'}<span class="cell fine">ok</span>
            {:else}<span class="cell {opinion} {counts ? 'solid' : 'dashed'}">{opinion.toUpperCase()}</span>{/if}
          </td>
        {/each}
        <td>
          {#if node.vote}<Sentence text={node.vote.for} {recording} />{/if}
        </td>
      {/snippet}
    </NodeTable>
  </div>
</Panel>

<style>
  .slots {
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
    width: 30%;
  }
  .cell {
    height: 19px;
    max-width: 64px;
    justify-content: center;
    padding: 0;
    font-size: 11px;
  }
  .fine {
    color: var(--ink-3);
    font-weight: 400;
  }
</style>
