<!-- A lost message ends in a cross. One that waits for its link ends in a pause sign. -->
<script lang="ts">
  import type { Stop } from '../shapes'

  let { stop, transform }: { stop: Stop; transform: string } = $props()
</script>

{#if stop === 'lost'}<path class="cross" d="M-4 -4 4 4M-4 4 4 -4" {transform} />
{:else}<g class="pause" {transform}><circle r="6.5" /><path d="M-2 -3v6M2 -3v6" /></g>{/if}
