<script lang="ts">
  import { freshness } from '../api/freshness.svelte'
  import { cluster } from '../lib/cluster.svelte'
  import { span } from '../lib/format'
  import { past } from '../lib/past.svelte'
  import { t } from '../lib/text'
  import Say from '../components/Say.svelte'

  const OLD_MS = 5000

  const isOld = $derived(freshness.staleness === undefined ? cluster.apart.length > 0 : freshness.staleness > OLD_MS)
</script>

{#if past.at !== undefined && !past.isShown}
  <p class="notice stale"><span>{t('past.only_now')}</span></p>
{:else if isOld}
  <p class="notice stale">
    <span>
      {#if freshness.staleness === undefined}<Say
          text="stale.unknown"
          values={{ node: { node: freshness.node } }}
        />{:else}<Say
          text="stale.known"
          values={{ node: { node: freshness.node }, span: span(freshness.staleness) }}
        />{/if}
    </span>
  </p>
{/if}

<style>
  .stale {
    border-radius: 0;
    padding-inline: var(--s6);
  }
  @media (max-width: 760px) {
    .stale {
      padding-inline: var(--s4);
    }
  }
</style>
