<!-- The protocol page or the source file of a story. -->
<script lang="ts">
  import type { Reach } from '../markdown'
  import type { Recording } from '../recording'
  import type { Document } from '../trace'
  import Markdown from './Markdown.svelte'

  let { document, recording, reach }: { document: Document; recording: Recording; reach: Reach } = $props()
</script>

<article>
  {#if document.path.endsWith('.md')}
    <Markdown {document} {recording} {reach} />
  {:else}
    <h2>{document.path}</h2>
    <pre lang="en">{document.text}</pre>
  {/if}
</article>

<style>
  article {
    display: grid;
    gap: var(--s3);
    padding-block: var(--s3);
    overflow-wrap: anywhere;
  }
  h2 {
    font: var(--t-head);
  }
  article :global(pre) {
    margin: 0;
    padding: var(--s3);
    border-radius: var(--round);
    background: var(--paper);
    font: 12px/18px var(--mono);
    white-space: pre-wrap;
  }
</style>
