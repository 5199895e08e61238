<!-- All captions lie invisibly in the same place, so it has the height of the longest, and the stage never jumps. -->
<script lang="ts">
  import type { Recording } from '../recording'
  import { local } from '../text'
  import type { Step } from '../trace'
  import Sentence from './Sentence.svelte'

  let { recording, step }: { recording: Recording; step: number } = $props()
</script>

{#snippet caption({ say, note }: Step)}
  <p class="caption"><Sentence text={local(say)} {recording} /></p>
  {#if note}<p class="note"><Sentence text={local(note)} {recording} /></p>{/if}
{/snippet}

<div class="captions">
  <div id="caption" aria-live="polite" aria-atomic="true">{@render caption(recording.trace.steps[step])}</div>
  {#each recording.trace.steps as each}<div class="other">{@render caption(each)}</div>{/each}
</div>

<style>
  .captions {
    grid-column: 1 / -1;
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    min-height: 58px;
    padding-bottom: var(--s1);
    overflow-wrap: anywhere;
  }
  .captions > div {
    grid-area: 1 / 1;
  }
  .other {
    visibility: hidden;
  }
  .note {
    margin-top: 2px;
    color: var(--ink-2);
  }
  @media (max-width: 760px) {
    .captions {
      position: sticky;
      top: -2px;
      z-index: 1;
      padding-top: var(--s1);
      background: var(--sheet);
    }
    .note {
      font: var(--t-small);
    }
  }
</style>
