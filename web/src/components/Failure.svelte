<!-- Why a write has failed: a conflict, or any other problem. -->
<script lang="ts">
  import type { RequestError } from '../api/client'
  import { Conflict } from '../lib/seen'
  import ConflictView from './ConflictView.svelte'
  import ProblemView from './ProblemView.svelte'

  let { error, action, retry }: { error: RequestError; action: string; retry: () => void } = $props()
</script>

<div {@attach (element) => element.scrollIntoView({ block: 'nearest' })}>
  {#if error instanceof Conflict}<ConflictView conflict={error} {action} {retry} />
  {:else}<ProblemView problem={error.problem} />{/if}
</div>
