<!-- The old or the new value of a key. -->
<script lang="ts">
  import type { KeyChange } from '../api/types'
  import { t } from '../lib/key_text'
  import MaskedText from './MaskedText.svelte'

  let {
    change,
    side,
    isApplied = true,
  }: { change: KeyChange; side: 'before' | 'after'; isApplied?: boolean } = $props()

  const text = $derived(change[side])
  const element = $derived(side === 'before' ? 'del' : 'ins')
</script>

{#if text === undefined}<small>{t('keys.absent')}</small>
{:else if text === ''}<small>{t('keys.empty')}</small>
{:else}
  <svelte:element this={isApplied ? element : 'span'} class="mono">
    <MaskedText {text} secrets={change[`${side}_secrets`]} />
  </svelte:element>
{/if}

<style>
  .mono,
  small {
    display: inline-block;
    padding: 0 6px;
    border-radius: 3px;
    text-decoration: none;
    white-space: pre-wrap;
    overflow-wrap: anywhere;
  }
  del {
    background: var(--minus-wash);
    color: var(--minus);
  }
  ins {
    background: var(--plus-wash);
    color: var(--plus);
  }
</style>
