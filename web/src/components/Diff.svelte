<!-- Compares any two contents of a config. Nothing is shown before the server has said what to mask. -->
<script lang="ts">
  import { Loader } from '../api/load.svelte'
  import { compareContents, type Typed } from '../lib/compare_contents'
  import ContentChanges from './ContentChanges.svelte'
  import ProblemView from './ProblemView.svelte'
  import Skeleton from './Skeleton.svelte'

  let props: { config: Typed; before: string; after: string } = $props()

  // Derived, so that a new object with the same values causes no request.
  const { before, after } = $derived(props)
  const { data_id, type } = $derived(props.config)

  const compared = new Loader(async (signal) => ({
    before,
    after,
    diff: await compareContents({ data_id, type }, before, after, signal),
  }))
</script>

{#if compared.problem}<ProblemView problem={compared.problem} retry={compared.reload} />
{:else if compared.data?.before === before && compared.data.after === after}
  <ContentChanges {...compared.data} secrets={compared.data.diff.secrets} />
{:else}<Skeleton />{/if}
