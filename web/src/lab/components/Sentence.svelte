<!-- A text with the names of nodes in their colours, and `values` as code. -->
<script lang="ts">
  import type { Recording } from '../recording'
  import { captionParts } from '../text'

  let { text, recording }: { text: string; recording: Recording } = $props()
</script>

{#each captionParts(text) as part, at}
  {#if at % 2 === 0}{part}{:else if part.startsWith('`')}<code>{part.slice(1, -1)}</code>{:else}<b
      class="who {recording.hue(part)}"
    >
      {part}
    </b>{/if}
{/each}

<style>
  code {
    padding: 1px 5px;
    border-radius: 4px;
    background: var(--pick);
    font-size: 0.9em;
    line-height: 1;
  }
</style>
