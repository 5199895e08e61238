<script lang="ts">
  import { clamp, distinct } from '../geometry'
  import { textWidth } from '../measure'
  import type { Recording, State } from '../recording'
  import { t } from '../text'
  import { appliedEntry, copiesOf, entryLook, entryText, indexesOf, isGap, removedAt, stampText, termHue } from './logs'
  import NodeTable from './NodeTable.svelte'
  import Panel from './Panel.svelte'

  /** A narrower column has short words. */
  const ROOMY_COLUMN = 200

  let { recording, moment }: { recording: Recording; moment: State } = $props()

  let width = $state(0)
  const isNarrow = $derived(width < 640)
  const values = $derived(distinct(recording.events('append').flatMap(({ value }) => value ?? [])))
  const longest = $derived(Math.max(20, ...values.map((value) => textWidth(value, 'code'))))
  const resultWidth = $derived(isNarrow ? clamp(longest + 18, 50, 110) : clamp(longest + 80, 110, 220))
  const hasRemovals = $derived(recording.events('truncate').length + recording.events('overwrite').length > 0)
  const columnMin = $derived(
    Math.max(longest + (isNarrow ? 34 : 54), isNarrow ? 70 : 112, hasRemovals ? (isNarrow ? 86 : 140) : 0),
  )
  const indexes = $derived(
    indexesOf(recording, moment, Math.max(2, Math.floor((width - resultWidth - 26) / columnMin))),
  )
  const isRoomy = $derived((width - resultWidth) / indexes.length >= ROOMY_COLUMN)
  const voters = $derived(moment.nodes.filter(({ isVoter }) => isVoter).length)
  const words = $derived(recording.isPaxos ? 'paxos' : 'logs')
  const newest = $derived(appliedEntry(moment.nodes.reduce((best, node) => (node.commit > best.commit ? node : best))))
</script>

{#snippet share(term: number, count: number)}
  <b class="who {termHue(recording, term)}">{count}</b>{isRoomy
    ? ` ${t('logs.copies', { count: voters })}`
    : `/${voters}`}
{/snippet}

<Panel
  title="logs.title"
  key={[
    ['dashed', `${words}.uncommitted`],
    ['solid', `${words}.just_now`],
    ['tinted', `${words}.committed`],
    ['struck', 'logs.removed'],
  ]}
  bind:width
>
  <NodeTable {recording} {moment} name={t('logs.title')}>
    {#snippet head()}
      {#each indexes as index}
        {const copies = $derived(copiesOf(moment, index))}
        <th scope="col">
          {isRoomy ? t(`${words}.entry`, { index }) : `#${index}`}
          {#each copies as { term, count }}
            {#if copies.length > 1}<span class="tally">
                {isNarrow ? `${recording.unit[0]}${term}` : t(`stage.${recording.unit}`, { term })}: {@render share(
                  term,
                  count,
                )}
              </span>
            {:else}· {@render share(term, count)}{/if}
          {/each}
        </th>
      {/each}
      <th scope="col" class="result" style:width="{resultWidth}px">{t('logs.value')}</th>
    {/snippet}
    {#snippet cells(node)}
      {#each indexes as index}
        {const entry = $derived(node.log.get(index))}
        {const removed = $derived(removedAt(node, index))}
        <td>
          <div class="pair">
            {#if removed}<del>{entryText(removed)}<span class="unseen">{t('logs.removed')}</span></del>{/if}
            {#if entry}
              <span class="cell {termHue(recording, entry.term)} {entryLook(node, entry)}" title={entryText(entry)}>
                {#if node.skipped.includes(index)}<s class="value" title={t('logs.skipped')}>
                    {entryText(entry)}
                  </s>{:else if entry.value}<span class="value">{entry.value}</span>{:else}<em
                    class={isNarrow || (removed && !isRoomy) ? 'unseen' : 'value'}
                  >
                    {entryText(entry)}
                  </em>{/if}
                <small>{stampText(entry, isRoomy)}</small>
                <span class="unseen">
                  {t(
                    index > node.commit
                      ? `${words}.uncommitted`
                      : node.skipped.includes(index)
                        ? 'logs.skipped'
                        : `${words}.committed`,
                  )}
                </span>
              </span>
            {:else}<span class="cell vacant">
                {#if isGap(node, index)}<em>{t('logs.gap')}</em>{/if}
              </span>{/if}
          </div>
        </td>
      {/each}
      {const applied = $derived(appliedEntry(node))}
      {const isStale = $derived(!node.isAbsent && applied?.value !== newest?.value)}
      <td class={['result', { warn: isStale }]}>
        <code>{isStale && isNarrow ? '≠' : ''}{applied?.value ?? '–'}</code>
        {#if isStale}<small class={{ unseen: isNarrow }}>{t('logs.old')}</small>{/if}
      </td>
    {/snippet}
  </NodeTable>
</Panel>

<style>
  th {
    vertical-align: bottom;
  }
  .tally {
    display: block;
  }
  .pair {
    display: flex;
    align-items: center;
    gap: var(--s1);
  }
  .value {
    overflow: hidden;
    text-overflow: ellipsis;
  }
  .cell small {
    margin-left: auto;
  }
  del {
    position: relative;
    max-width: 50%;
    padding: 1px var(--s2);
    overflow: hidden;
    text-overflow: ellipsis;
    border-radius: 4px;
    background: var(--bad-wash);
    color: var(--bad);
    font-weight: 600;
  }
  .result {
    padding: 0 0 0 var(--s3);
  }
  .result small {
    color: inherit;
  }
  @media (max-width: 760px) {
    th,
    .cell small {
      font-size: 11px;
    }
    .result {
      padding-left: var(--s1);
    }
    del {
      padding-inline: 3px;
      font-size: 12px;
    }
  }
</style>
