<!-- Gray versions whose config was deleted without them, such as through the API of Nacos. No list has a row for them. -->
<script lang="ts">
  import { readable } from '../../api/lists'
  import { Loader } from '../../api/load.svelte'
  import type { GraySummary } from '../../api/types'
  import { link, router } from '../../lib/router.svelte'
  import { t } from '../../lib/write_text'

  const INTERVAL_MS = 10_000
  const LIMIT = 5

  const query = { namespace: router.namespace, without_config: true, limit: LIMIT }
  const grays = new Loader((signal) => readable<GraySummary>('v1/gray-versions', query, signal), INTERVAL_MS)
</script>

{#if grays.data?.count}
  <p class="notice">
    <span>
      {t('gray.without_config')}
      {#each grays.data.items as { group, data_id, name }, at (at)}{at > 0 ? ', ' : ''}<a
          href={link('config', [group, data_id], { tab: 'gray' })}
        >
          {data_id} ({name})
        </a>{/each}
      {#if grays.data.count > LIMIT}…{/if}
    </span>
  </p>
{/if}

<style>
  a {
    text-decoration: underline;
    overflow-wrap: anywhere;
  }
</style>
