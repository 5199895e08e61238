<script lang="ts">
  import { type ChangedLine, splitAtSecrets } from '../lib/masked'
  import { t } from '../lib/text'
  import MaskedText from './MaskedText.svelte'

  /** `undefined` stands for a part that is left out. */
  let { lines }: { lines: (ChangedLine | undefined)[] } = $props()

  /** Other lines in the same place are masked again. */
  let revealed = $state('')
  const secrets = $derived(lines.flatMap((line) => (line ? splitAtSecrets(line).filter((_, at) => at % 2 === 1) : [])))
  const isRevealed = $derived(revealed === secrets.join())
</script>

<div class="diff" role="group" aria-label={t('diff.label')}>
  {#each lines as line}
    {#if line}
      <code class={line.kind} data-number={line.number}>
        <MaskedText text={line.endsWithCr ? `${line.text}\r` : line.text} secrets={isRevealed ? [] : line.secrets} />
      </code>
    {:else}<code class="gap">⋯</code>{/if}
  {/each}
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
  }
  code {
    display: block;
    white-space: pre-wrap;
    overflow-wrap: anywhere;
    padding: 0 var(--s4) 0 68px;
    position: relative;
    min-height: 1lh;
  }
  code::after {
    content: attr(data-number);
    position: absolute;
    top: 0;
    left: 0;
    width: 40px;
    color: var(--ink-3);
    text-align: end;
    white-space: nowrap;
  }
  button {
    margin: var(--s2) 68px 0;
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
    left: 50px;
  }
  .minus::before {
    content: '−';
  }
</style>
