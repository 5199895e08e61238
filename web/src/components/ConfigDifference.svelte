<!-- How one config differs between two namespaces. -->
<script lang="ts">
  import type { ConfigDifference } from '../api/types'
  import { t } from '../lib/environment_text'
  import { maskValue } from '../lib/secrets'
  import MaskedText from './MaskedText.svelte'

  /** A longer table is folded. */
  const OPEN_KEYS_MAX = 8

  let { difference, from, to }: { difference: ConfigDifference; from: string; to: string } = $props()
  const { exists_in, compared_by, keys, more_keys } = $derived(difference)
</script>

{#if exists_in === 'source'}<p class="warn">{t('compare.missing', { to })}</p>
{:else if exists_in === 'target'}<p class="quiet">{t('compare.extra', { to })}</p>
  <!-- A single line does not tell whether it is part of a secret. -->
{:else if compared_by !== 'keys'}<p>{t('compare.lines')}</p>
{:else}
  <details open={keys.length <= OPEN_KEYS_MAX}>
    <summary>{t('compare.keys', { n: keys.length + more_keys })}</summary>
    <table>
      <thead><tr><th>{t('compare.key')}</th><th>{from}</th><th>{to}</th></tr></thead>
      <tbody class="mono">
        {#each keys as { key, before, after }}
          <tr>
            <td>{key}</td>
            {#each [after, before] as value}<td>
                {#if value === undefined}<span class="quiet">—</span>{:else}<MaskedText
                    {...maskValue(key, value)}
                  />{/if}
              </td>{/each}
          </tr>
        {/each}
      </tbody>
    </table>
    {#if more_keys > 0}<p class="quiet">{t('compare.more', { n: more_keys })}</p>{/if}
  </details>
{/if}

<style>
  summary {
    padding: 2px 0;
    cursor: pointer;
  }
  table {
    width: 100%;
    table-layout: fixed;
    border-collapse: collapse;
  }
  th {
    font: var(--t-small);
    color: var(--ink-3);
    text-align: start;
  }
  th,
  td {
    padding: 3px var(--s3) 3px 0;
    vertical-align: top;
  }
</style>
