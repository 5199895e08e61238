<!-- The progress of the comparison that the server computes. It runs one at a time, so that may still be an earlier one. -->
<script lang="ts">
  import Waiting from '../components/Waiting.svelte'
  import type { Source } from '../source'
  import { t } from '../text'
  import type { Progress } from '../trace'

  const POLL_MS = 1000

  let { source }: { source: Source } = $props()
  let progress = $state.raw<Progress | null>()
  const text = $derived(
    progress ? t('compare.progress', { ...progress, network: t(`compare.${progress.network}`) }) : t('compare.loading'),
  )

  $effect(() => {
    // If the server has gone, the request for the comparison reports it.
    const timer = setInterval(async () => (progress = await source.progress?.().catch(() => null)), POLL_MS)
    return () => clearInterval(timer)
  })
</script>

<Waiting {text} {progress} />
