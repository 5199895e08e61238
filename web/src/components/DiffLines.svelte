<script lang="ts">
  import type { Line } from '../lib/diff'
  import type { Masked } from '../lib/secrets'
  import { t } from '../lib/text'
  import MaskedText from './MaskedText.svelte'

  /** `undefined` stands for a part that is left out. */
  let { lines }: { lines: ({ kind: Line['kind']; text: Masked } | undefined)[] } = $props()

  /** Other lines in the same place are masked again. */
  let revealed = $state('')
  const secrets = $derived(lines.flatMap((line) => line?.text.secret || []))
  const isRevealed = $derived(revealed === secrets.join())
</script>

<!-- svelte-ignore a11y_no_noninteractive_tabindex -->
<div class="diff" tabindex="0" role="group" aria-label={t('diff.label')}>
  {#each lines as line}{#if line}<code class={line.kind}>
        {#if isRevealed}{line.text.open}{line.text.secret}{:else}<MaskedText {...line.text} />{/if}
      </code>{:else}<code class="gap">⋯</code>{/if}{/each}
  {#if secrets.length > 2 && !isRevealed}<button
      type="button"
      class="button"
      onclick={() => (revealed = secrets.join())}
    >
      {t('config.reveal_all')}
    </button>{/if}
</div>

<style>
  .diff {
    border: 1px solid var(--line);
    border-radius: var(--round);
    padding: var(--s2) 0;
    overflow-x: auto;
  }
  code {
    display: block;
    white-space: pre;
    padding: 0 var(--s4) 0 34px;
    position: relative;
    min-width: max-content;
    min-height: 1lh;
  }
  button {
    margin: var(--s2) 34px 0;
  }
  .gap {
    color: var(--ink-3);
  }
  .plus {
    background: var(--plus-wash);
    color: var(--plus);
  }
  .minus {
    background: var(--minus-wash);
    color: var(--minus);
  }
  .plus::before,
  .minus::before {
    content: '+';
    position: absolute;
    left: 14px;
  }
  .minus::before {
    content: '−';
  }
</style>
