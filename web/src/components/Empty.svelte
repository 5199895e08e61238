<!-- In place of a list: what is missing, why, and what to do. -->
<script lang="ts">
  import type { Snippet } from 'svelte'
  import Glyph from './Glyph.svelte'

  let { title, why, children }: { title: string; why?: string | Snippet; children?: Snippet } = $props()
</script>

<div class="empty">
  <Glyph size={44} isPlain />
  <h2>{title}</h2>
  {#if typeof why === 'string'}<p>{why}</p>{:else if why}<p>{@render why()}</p>{/if}
  {@render children?.()}
</div>
