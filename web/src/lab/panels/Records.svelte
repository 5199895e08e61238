<!-- Distro. A record has the colour of the node that is responsible for it. -->
<script lang="ts">
  import Sentence from '../components/Sentence.svelte'
  import { clamp, distinct } from '../geometry'
  import { textWidth } from '../measure'
  import type { NodeState, Recording, State } from '../recording'
  import { t } from '../text'
  import type { TraceEvent } from '../trace'
  import NodeTable from './NodeTable.svelte'
  import Panel from './Panel.svelte'

  let { recording, moment }: { recording: Recording; moment: State } = $props()

  const versionText = ({ version, value }: TraceEvent<'record'>) =>
    `${value ? `${value} · ` : ''}${version.since} ms${version.seq > 1 ? ` #${version.seq}` : ''}`

  let width = $state(0)
  const keys = $derived(distinct(recording.events('record').map(({ key }) => key)).sort())
  const owners = $derived(
    recording.trace.nodes
      .map(({ id }) => id)
      .filter((id) => recording.events('digest').some(({ owner, sum }) => owner === id && sum)),
  )
  const listWidth = $derived(clamp(textWidth(`≠${keys.join(' ')}`, 'code') + 16, 56, 240))
  const keyWidth = $derived(
    Math.max(62, ...[...keys, ...recording.events('record').map(versionText)].map((text) => textWidth(text) + 8)),
  )
  const isRoomy = $derived(width >= 36 + (keyWidth + 68) * keys.length + 96 * owners.length + listWidth)
  const running = $derived(moment.nodes.filter(({ process }) => process !== 'stopped'))

  /** The keys whose newest record is listed. Among equal versions, that of the owner counts. */
  const current = $derived(
    keys.filter((key) => {
      const rank = ({ node, owner, state }: TraceEvent<'record'>) =>
        (node === owner ? 2 : 0) + (state === 'listed' ? 1 : 0)
      return (
        running
          .flatMap(({ records }) => records.get(key) ?? [])
          .sort((a, b) => b.version.since - a.version.since || b.version.seq - a.version.seq || rank(b) - rank(a))[0]
          ?.state === 'listed'
      )
    }),
  )
  const listed = ({ records }: NodeState) => keys.filter((key) => records.get(key)?.state === 'listed').join(' ')

  function lookOf({ state, owner, node }: TraceEvent<'record'>) {
    if (state === 'listed')
      return owner === node ? (['solid', 'records.owner'] as const) : (['outlined', 'records.copy'] as const)
    return state === 'hidden' ? (['dashed', 'records.hidden'] as const) : (['vacant quiet', 'records.gone'] as const)
  }
</script>

<Panel
  title="records.title"
  key={[
    ['', 'records.version'],
    ['', 'records.key'],
  ]}
  bind:width
>
  <NodeTable
    {recording}
    {moment}
    name={t('records.title')}
    widthMin={26 + keyWidth * keys.length + 46 * owners.length + listWidth}
  >
    {#snippet head()}
      {#each keys as name}<th scope="col">{isRoomy ? t('records.instance', { name }) : name}</th>{/each}
      {#each owners as owner}
        <th scope="col" class={['sum', { roomy: isRoomy }]}>
          <Sentence text={isRoomy ? t('records.digest', { owner }) : `Σ ${owner}`} {recording} />
        </th>
      {/each}
      <th scope="col" class="result" style:width="{listWidth}px">{t('records.lists')}</th>
    {/snippet}
    {#snippet cells(node)}
      {const isRunning = $derived(running.includes(node))}
      {#each keys as key}
        {const record = $derived(isRunning ? node.records.get(key) : undefined)}
        <td class={{ tight: !isRoomy }}>
          {#if record}
            {const [look, text] = $derived(lookOf(record))}
            <span class="cell {recording.hue(record.owner)} {look}"><small>{versionText(record)}</small>{t(text)}</span>
          {:else if isRunning && current.includes(key)}<span class="cell lacks">{t('records.missing')}</span>
          {:else}<span class="cell vacant"></span>{/if}
        </td>
      {/each}
      {#each owners as owner}
        {const own = $derived(running.find(({ id }) => id === owner))}
        {const differs = $derived(isRunning && own !== undefined && own.digests.get(owner) !== node.digests.get(owner))}
        <td class={['sum', { roomy: isRoomy, warn: differs }]}>
          <code>{differs ? '≠' : ''}{(isRunning && node.digests.get(owner)) || '–'}</code>
        </td>
      {/each}
      {const differs = $derived(isRunning && listed(node) !== current.join(' '))}
      <td class={['result', { warn: differs }]}>
        <code>{differs ? '≠' : ''}{(isRunning && listed(node)) || '–'}</code>
      </td>
    {/snippet}
  </NodeTable>
</Panel>

<style>
  td {
    height: 36px;
  }
  .cell {
    height: 28px;
  }
  .tight .cell {
    flex-direction: column;
    justify-content: center;
    gap: 0;
    height: 30px;
    padding: 0;
    font: 11px/13px var(--sans);
  }
  .tight small {
    font: inherit;
  }
  .lacks {
    background: var(--warn-wash);
    color: var(--warn);
    font-weight: 400;
  }
  .sum {
    width: 46px;
    padding: 0;
    text-align: end;
  }
  .sum:not(.roomy) code {
    font-size: 11px;
  }
  .sum.roomy {
    width: 96px;
    padding-left: var(--s3);
    text-align: start;
  }
  .result {
    padding: 0 0 0 var(--s3);
  }
</style>
