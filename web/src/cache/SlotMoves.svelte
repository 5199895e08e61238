<!-- The running moves of slots with their progress, and then the last ones that have ended. -->
<script lang="ts">
  import type { SlotMove } from '../api/types'
  import { t } from './cache_text'
  import { bytes, count, time } from '../lib/format'
  import { slotCount } from './slots'

  const ENDED_SHOWN = 3
  const PURPOSES = {
    fill: 'moves.fill',
    empty: 'moves.empty',
    memory: 'moves.memory',
    load: 'moves.load',
    operator: 'moves.operator',
  } as const

  let { moves }: { moves: SlotMove[] } = $props()
  const shown = $derived([
    ...moves.filter(({ ended }) => !ended),
    ...moves
      .filter(({ ended }) => ended)
      .slice(-ENDED_SHOWN)
      .reverse(),
  ])

  function state({ ended, cancelled, copied, total }: SlotMove) {
    // The server gives the reason only in English, like the planner's steps.
    if (ended) return t(cancelled ? 'moves.cancelled' : 'moves.done', { at: time(ended), why: cancelled ?? '' })
    if (!copied || !total) return t('moves.running')
    return t('moves.copied', {
      keys: count(copied.keys),
      all_keys: count(total.keys),
      bytes: bytes(copied.bytes),
      all_bytes: bytes(total.bytes),
    })
  }
</script>

{#if shown.length > 0}
  <section>
    <h2>{t('moves.title')}</h2>
    {#each shown as move (move.index)}
      {const what = $derived(t('moves.move', { slots: count(slotCount(move.slots)), from: move.from, to: move.to }))}
      <p>
        <span>{what} <span class="quiet">· {t(PURPOSES[move.purpose])}</span></span>
        {#if !move.ended && move.copied && move.total}<progress
            aria-label={what}
            value={move.copied.bytes}
            max={Math.max(1, move.total.bytes)}
          ></progress>{/if}
        <span class={{ warn: move.cancelled }}>{state(move)}</span>
      </p>
    {/each}
  </section>
{/if}

<style>
  section {
    display: grid;
    gap: var(--s2);
  }
  p {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: 0 var(--s4);
    font: var(--t-row);
  }
  progress {
    accent-color: var(--ink);
  }
</style>
