<script lang="ts">
  import { diffLines, type Line } from '../lib/diff'
  import { t } from '../lib/text'

  /** Unchanged lines around a change. */
  const CONTEXT = 3

  let { before, after }: { before: string; after: string } = $props()

  const lines = $derived(diffLines(before, after))
  const isNear = $derived.by(() => {
    const near = new Set<number>()
    lines.forEach(({ kind }, at) => {
      if (kind !== 'same') for (let line = at - CONTEXT; line <= at + CONTEXT; line++) near.add(line)
    })
    return near
  })
  /** Lines to show. `undefined` stands for a part that is left out. */
  const shown = $derived(
    lines.flatMap((line, at): (Line | undefined)[] => (isNear.has(at) ? [line] : at === 0 || isNear.has(at - 1) ? [undefined] : [])),
  )
</script>

{#if isNear.size === 0}
  <p class="quiet">{t('diff.same')}</p>
{:else}
  <!-- svelte-ignore a11y_no_noninteractive_tabindex -->
  <div class="diff" tabindex="0" role="group" aria-label={t('diff.label')}>
    {#each shown as line}{#if line}<code class={line.kind}>{line.text || ' '}</code>{:else}<code class="gap">⋯</code>{/if}{/each}
  </div>
{/if}

<style>
  .diff { border: 1px solid var(--line); border-radius: var(--round); padding: var(--s2) 0; overflow-x: auto; }
  code { display: block; white-space: pre; padding: 0 var(--s4) 0 34px; position: relative; min-width: max-content; }
  .gap { color: var(--ink-3); }
  .plus { background: var(--plus-wash); color: var(--plus); }
  .minus { background: var(--minus-wash); color: var(--minus); }
  .plus::before, .minus::before { content: '+'; position: absolute; left: 14px; }
  .minus::before { content: '−'; }
</style>
