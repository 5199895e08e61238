<script lang="ts">
  import { t } from '../lib/environment_text'
  import { count } from '../lib/format'

  let { offset = $bindable(), limit, total }: { offset: number; limit: number; total: number } = $props()
</script>

{#if offset > 0 || total > limit}
  <p class="acts">
    <button class="button" disabled={offset === 0} onclick={() => (offset -= limit)}>{t('pager.previous')}</button>
    <button class="button" disabled={offset + limit >= total} onclick={() => (offset += limit)}>
      {t('pager.next')}
    </button>
    <span class="quiet">
      {t('pager.range', { first: count(offset + 1), last: count(Math.min(offset + limit, total)), n: count(total) })}
    </span>
  </p>
{/if}
