<script lang="ts">
  import { t } from '../lib/text'

  let { action, hasPartial = false }: { action: string; hasPartial?: boolean } = $props()
</script>

<span class="right">
  {#if action.includes('r')}<i>{t('right.read')}</i>{/if}
  {#if action.includes('w')}<i>{t('right.write')}</i>{/if}
  {#if hasPartial}<i class="part">{t('right.part')}</i>{/if}
  {#if !action && !hasPartial}<span class="quiet">–</span>{/if}
</span>

<style>
  .right {
    display: inline-flex;
    gap: 4px;
  }
  i {
    font: var(--t-small);
    font-style: normal;
    padding: 0 6px;
    border-radius: 3px;
    background: var(--pick);
  }
  .part {
    background: none;
    box-shadow: inset 0 0 0 1px var(--edge);
  }
</style>
