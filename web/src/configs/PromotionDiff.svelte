<!-- Compares the target of a promotion with its result, or else with its source. -->
<script lang="ts">
  import { get, path } from '../api/client'
  import { Loader } from '../api/load.svelte'
  import type { Config } from '../api/types'
  import Diff from '../components/Diff.svelte'
  import ProblemView from '../components/ProblemView.svelte'
  import Skeleton from '../components/Skeleton.svelte'

  interface Props {
    from: string
    group: string
    dataId: string
    target?: string
    result?: string
  }
  let { from, group, dataId, target = '', result }: Props = $props()

  /** Also needed for a result, because the source's type tells how to find the secrets. */
  const source = new Loader((signal) => get<Config>(path`v1/configs/${dataId}`, { namespace: from, group }, signal))
</script>

{#if source.problem}<ProblemView problem={source.problem} retry={source.reload} />
{:else if source.data}<Diff config={source.data} before={target} after={result ?? source.data.content} />
{:else}<Skeleton />{/if}
