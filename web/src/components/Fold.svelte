<!-- A part of a page that is rendered only while it is open. -->
<script lang="ts">
  import type { Snippet } from 'svelte'

  let { title, startsOpen = false, children }: { title: string; startsOpen?: boolean; children: Snippet } = $props()

  let open = $derived(startsOpen)
</script>

<details bind:open>
  <summary>{title}</summary>
  {#if open}{@render children()}{/if}
</details>

<style>
  summary {
    padding: 2px 0;
    color: var(--ink-2);
    font: var(--t-row);
    cursor: pointer;
  }
</style>
