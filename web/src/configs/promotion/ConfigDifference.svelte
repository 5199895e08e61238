<!-- How one config differs between two namespaces. -->
<script lang="ts">
  import type { ConfigDifference } from '../../api/types'
  import { t } from '../../lib/environment_text'
  import { t as keyText } from '../../lib/key_text'
  import Fold from '../../components/Fold.svelte'
  import KeyTable from '../../components/KeyTable.svelte'

  /** A longer table is folded. */
  const OPEN_KEYS_MAX = 8

  let { difference, from, to }: { difference: ConfigDifference; from: string; to: string } = $props()
  const { exists_in, compared_by, keys, more_keys, folded_keys } = $derived(difference)
</script>

{#if exists_in === 'source'}<p class="warn">{t('compare.missing', { to })}</p>
{:else if exists_in === 'target'}<p class="quiet">{t('compare.extra', { to })}</p>
{:else if compared_by !== 'keys'}<p>{t('compare.lines')}</p>
{:else if keys.length + more_keys === 0}<p class="quiet">{keyText('keys.same')}</p>
{:else}
  <Fold title={t('compare.keys', { n: keys.length + more_keys })} startsOpen={keys.length <= OPEN_KEYS_MAX}>
    <KeyTable {keys} before={to} after={from} isApplied={() => false} />
    {#if more_keys > 0}<p class="quiet">{t('compare.more', { n: more_keys })}</p>{/if}
    {#if folded_keys}<small>{t('compare.folded_keys', { n: folded_keys })}</small>{/if}
  </Fold>
{/if}
