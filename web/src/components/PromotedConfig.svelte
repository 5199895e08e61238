<!-- The blocks of one config in the preview of a promotion. -->
<script lang="ts">
  import type { SvelteSet } from 'svelte/reactivity'
  import type { ChangedBlock, PromotedConfig } from '../api/types'
  import type { Line } from '../lib/diff'
  import { t } from '../lib/environment_text'
  import { maskLines, type Masked } from '../lib/secrets'
  import { t as common } from '../lib/text'
  import DiffLines from './DiffLines.svelte'

  /** Unchanged lines before a block. */
  const CONTEXT = 2

  let { config, to, skip }: { config: PromotedConfig; to: string; skip: SvelteSet<string> } = $props()

  const [source, target] = $derived([config.source, config.target ?? ''].map((text) => maskLines(text.split('\n'))))

  const range = (kind: Line['kind'], lines: Masked[], first: number, count: number) =>
    lines.slice(first - 1, first - 1 + count).map((text) => ({ kind, text }))

  function labelOf({ source_line, added, removed }: ChangedBlock) {
    if (added === 0) return t('promote.removal', { n: removed })
    return t(added === 1 ? 'promote.block' : 'promote.lines', { n: source_line, last: source_line + added - 1 })
  }

  function linesOf({ id, target_line, removed, source_line, added }: ChangedBlock, previous?: ChangedBlock) {
    const first = Math.max(target_line - CONTEXT, previous ? previous.target_line + previous.removed : 1)
    const context = range('same', target, first, target_line - first)
    if (skip.has(id)) return [...context, ...range('same', target, target_line, removed)]
    return [...context, ...range('minus', target, target_line, removed), ...range('plus', source, source_line, added)]
  }
</script>

<section aria-label="{config.group}/{config.data_id}">
  <h3>
    {config.data_id}
    <small>
      {config.group}{#if config.target === undefined}{' · '}{t('compare.missing', { to })}{/if}
    </small>
  </h3>
  {#if config.encrypted}<p>{t('promote.encrypted')}</p>{/if}
  {#each config.blocks as block, at}
    <div class="block">
      <label>
        <input
          type="checkbox"
          bind:checked={() => !skip.has(block.id), (isOn) => (isOn ? skip.delete(block.id) : skip.add(block.id))}
        />
        {labelOf(block)}
        {#if skip.has(block.id)}<small>{t('promote.skipped', { to })}</small>{/if}
      </label>
      <DiffLines lines={linesOf(block, config.blocks[at - 1])} />
    </div>
  {/each}
  {#if config.syntax}<p class="bad" role="alert">
      {common('config.invalid', { ...config.syntax })}<br />{common('config.invalid_at', { ...config.syntax })}
    </p>{/if}
</section>

<style>
  section {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--s2);
    font: var(--t-row);
    overflow-wrap: anywhere;
  }
  .block {
    display: grid;
    grid-template-columns: 190px minmax(0, 1fr);
    gap: var(--s1) var(--s3);
  }
  label small {
    display: block;
  }
  input {
    margin: 0 var(--s1) 0 0;
    vertical-align: middle;
    accent-color: var(--ink);
  }
  @media (max-width: 760px) {
    .block {
      grid-template-columns: minmax(0, 1fr);
    }
  }
</style>
