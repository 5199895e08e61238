<!-- The progress of the comparison that the server computes. It runs one at a time, so that may still be an earlier one. -->
<script lang="ts">
  import type { Source } from '../source'
  import { t } from '../text'
  import type { Progress } from '../trace'

  const POLL_MS = 1000

  let { source }: { source: Source } = $props()
  let progress = $state.raw<Progress | null>()

  $effect(() => {
    // If the server has gone, the request for the comparison reports it.
    const timer = setInterval(async () => (progress = await source.progress?.().catch(() => null)), POLL_MS)
    return () => clearInterval(timer)
  })
</script>

{#if progress}
  <progress aria-labelledby="waiting" value={progress.done} max={progress.total}></progress>
  <p id="waiting">{t('compare.progress', { ...progress, network: t(`compare.${progress.network}`) })}</p>
{:else}
  <progress aria-labelledby="waiting"></progress>
  <p id="waiting" role="status">{t('compare.loading')}</p>
{/if}
