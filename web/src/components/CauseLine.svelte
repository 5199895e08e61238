<!-- One cause of an explanation as a sentence. -->
<script lang="ts">
  import type { Cause } from '../api/types'
  import { causeText } from '../lib/causes'
  import Say from './Say.svelte'

  let { cause }: { cause: Cause } = $props()
  const known = $derived(causeText(cause))
  /** Reason why the journals do not explain a registration. */
  const gap = $derived('gap' in cause.values && cause.values.gap ? causeText(cause.values.gap) : undefined)
</script>

{#if known}<Say {...known} />{#if gap}{' '}<Say {...gap} />{/if}{:else}{cause.id}{/if}
