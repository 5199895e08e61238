<script lang="ts">
  import { displayedDiff } from '../lib/diff'
  import { maskLines } from '../lib/secrets'
  import { t } from '../lib/text'
  import DiffLines from './DiffLines.svelte'

  /** Unchanged lines around a change. */
  const CONTEXT = 3

  let { before, after }: { before: string; after: string } = $props()

  const lines = $derived.by(() => {
    // Each text is masked on its own, because a line's key can be on an earlier line.
    const [old, current] = [before, after].map((text) => maskLines(text.split('\n')).values())
    const sides = { minus: [old], plus: [current], same: [old, current] }
    return displayedDiff(before, after).map(({ kind }) => {
      const texts = sides[kind].map((side) => side.next().value!)
      return { kind, text: texts.find(({ secret }) => secret) ?? texts[0] }
    })
  })
  const isNear = $derived.by(() => {
    const near = new Set<number>()
    lines.forEach(({ kind }, at) => {
      if (kind !== 'same') for (let line = at - CONTEXT; line <= at + CONTEXT; line++) near.add(line)
    })
    return near
  })
  /** Lines to show. `undefined` stands for a part that is left out. */
  const shown = $derived(
    lines.flatMap((line, at) => (isNear.has(at) ? [line] : at === 0 || isNear.has(at - 1) ? [undefined] : [])),
  )
</script>

{#if isNear.size === 0}
  <p class="quiet">{t('diff.same')}</p>
{:else}
  <DiffLines lines={shown} />
{/if}
