<script lang="ts">
  import { shorten } from '../lib/format'

  let { text }: { text: string } = $props()
  const parts = $derived(shorten(text))
</script>

{#if parts.start}<span class={['start', { package: parts.isClass }]} title={text}>{parts.start}</span>{/if}<span
  class={{ first: parts.isClass }}
>
  {parts.end}
</span>

<style>
  @media (max-width: 760px) {
    .package {
      display: none;
    }
  }
</style>
