<!-- The change requests that wait for a config, so that nobody makes the same change twice. -->
<script lang="ts">
  import { readable } from '../../api/lists'
  import { Loader } from '../../api/load.svelte'
  import type { ChangeRequestSummary } from '../../api/types'
  import { requestLink } from '../review'
  import { t } from '../../lib/review_text'
  import { link } from '../../lib/router.svelte'

  const INTERVAL_MS = 5000
  const SHOWN_MAX = 3

  let { namespace, group, dataId }: { namespace: string; group: string; dataId: string } = $props()

  const requests = new Loader((signal) => {
    const query = { in_namespace: namespace, config: `${group}/${dataId}`, pending: true, limit: SHOWN_MAX }
    return readable<ChangeRequestSummary>('v1/change-requests', query, signal)
  }, INTERVAL_MS)
</script>

{#if requests.data?.count}
  <ul>
    {#each requests.data.items as request (request.id)}
      <li>
        <a href={requestLink(request)}>{t('review.pending_here', { id: request.id, author: request.author })}</a>
        {#if request.outdated}<span class="warn">{t('review.outdated')}</span>{/if}
        <bdi>{request.note}</bdi>
      </li>
    {/each}
    {#if requests.data.count > SHOWN_MAX}
      <li><a href={link('reviews')}>{t('review.pending_more', { n: requests.data.count - SHOWN_MAX })}</a></li>
    {/if}
  </ul>
{/if}

<style>
  ul {
    display: grid;
    gap: var(--s1);
    padding: var(--s2) var(--s4);
    border-radius: var(--round);
    background: var(--pick);
    font: var(--t-row);
  }
  li {
    display: flex;
    flex-wrap: wrap;
    column-gap: var(--s3);
    overflow-wrap: anywhere;
  }
  a {
    font-weight: 600;
  }
</style>
