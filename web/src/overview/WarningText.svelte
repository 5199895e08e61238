<script lang="ts">
  import type { Warning } from '../api/types'
  import { time } from '../lib/format'
  import { warningText } from './warnings'
  import Say from '../components/Say.svelte'

  /** The only cache of most clusters needs no name. */
  const DEFAULT_CACHE = 'default'

  let { warning }: { warning: Warning } = $props()
  const text = $derived(warningText(warning))
  const cache = $derived(warning.values?.cache)
  const values = $derived(
    Object.fromEntries(
      Object.entries(warning.values ?? {}).map(([name, value]) => [
        name,
        name.endsWith('_until') ? time(value) : value,
      ]),
    ),
  )
</script>

{#if text}{#if cache && cache !== DEFAULT_CACHE}<b>{`${cache} · `}</b>{/if}<Say
    {text}
    values={{ ...values, nodes: { nodes: warning.nodes ?? [] }, service: { bold: warning.service?.name ?? '' } }}
  />{:else}{warning.text}{/if}
