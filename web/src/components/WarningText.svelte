<script lang="ts">
  import type { Warning } from '../api/types'
  import { warningText } from '../lib/warnings'
  import Say from './Say.svelte'

  let { warning }: { warning: Warning } = $props()
  const text = $derived(warningText(warning))
</script>

{#if text}<Say {text} values={{ ...warning.values, nodes: { nodes: warning.nodes ?? [] }, service: { bold: warning.service?.name ?? '' } }} />{:else}{warning.text}{/if}
