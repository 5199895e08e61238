<!-- A card in the middle of the page that says what the user waits for, and since when. The bar fills only if the amount of work is known. -->
<script lang="ts">
  import { seconds } from '../text'

  /** Shorter waits show nothing. */
  const TICK_MS = 250

  let { text, progress }: { text: string; progress?: { done: number; total: number } | null } = $props()
  let waited = $state(0)

  $effect(() => {
    const start = performance.now()
    const timer = setInterval(() => (waited = performance.now() - start), TICK_MS)
    return () => clearInterval(timer)
  })
</script>

<div class={waited > 0 ? 'wait' : 'unseen'}>
  <!-- Screen readers announce only the changes of a status. They report a bar that fills by themselves. -->
  <p role="status" aria-live={progress ? 'off' : 'polite'}>{waited > 0 ? text : ''}</p>
  {#if waited > 0}
    {#if progress}<progress aria-label={text} value={progress.done} max={progress.total}></progress>
    {:else}<progress aria-label={text}></progress>{/if}
    <small role="timer">{seconds(waited, 0)}</small>
  {/if}
</div>

<style>
  .wait {
    position: absolute;
    z-index: 1;
    inset: 40% 0 auto;
    display: grid;
    grid-template-columns: 1fr auto;
    align-items: center;
    gap: var(--s2) var(--s3);
    width: min(400px, 90%);
    margin-inline: auto;
    padding: var(--s4) var(--s5);
    border-radius: 8px;
    background: var(--sheet);
    box-shadow: var(--float);
  }
  p {
    grid-column: 1 / -1;
  }
  progress {
    width: 100%;
    accent-color: var(--ink);
  }
  small {
    min-width: 4ch;
    font-variant-numeric: tabular-nums;
    text-align: end;
  }
</style>
