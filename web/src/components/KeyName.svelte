<script lang="ts">
  import { t } from '../lib/key_text'
  import VisibleText from './VisibleText.svelte'

  let { key, own = false }: { key: string; own?: boolean } = $props()
</script>

<span>
  <code>
    {#each key.split(/(?<=\.)/) as text}<VisibleText {text} /><wbr />{/each}
  </code>
  {#if own}<small>{t('own.one')}</small>{/if}
</span>

<style>
  code {
    overflow-wrap: anywhere;
  }
  small {
    padding: 0 6px;
    border: 1px solid var(--line);
    border-radius: 4px;
    white-space: nowrap;
  }
</style>
