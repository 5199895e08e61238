<!-- A key or a prefix, with everything that distinguishes it from a similar one. -->
<script lang="ts">
  import VisibleText from '../../components/VisibleText.svelte'
  import { t } from '../cache_text'

  let { text, db = 0 }: { text: string; db?: number } = $props()
</script>

<span>
  {#if text}<span class="mono"><VisibleText {text} /></span>{:else}<i>{t('key.empty')}</i>{/if}
  {#if db > 0}<small>{t('db.named', { db })}</small>{/if}
</span>

<style>
  .mono {
    white-space: pre;
  }
  small {
    margin-left: var(--s2);
  }
</style>
