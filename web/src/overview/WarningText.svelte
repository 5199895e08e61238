<script lang="ts">
  import type { Warning } from '../api/types'
  import { time } from '../lib/format'
  import { warningText } from './warnings'
  import Say from '../components/Say.svelte'

  let { warning }: { warning: Warning } = $props()
  const text = $derived(warningText(warning))
  const values = $derived(
    Object.fromEntries(
      Object.entries(warning.values ?? {}).map(([name, value]) => [
        name,
        name.endsWith('_until') ? time(value) : value,
      ]),
    ),
  )
</script>

{#if text}<Say
    {text}
    values={{ ...values, nodes: { nodes: warning.nodes ?? [] }, service: { bold: warning.service?.name ?? '' } }}
  />{:else}{warning.text}{/if}
