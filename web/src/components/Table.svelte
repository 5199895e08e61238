<script lang="ts">
  import type { Snippet } from 'svelte'

  interface Column {
    text: string
    isEnd?: boolean
  }
  let {
    kind,
    label,
    columns,
    rows,
    children,
  }: { kind: string; label: string; columns: Column[]; rows?: number; children: Snippet } = $props()
</script>

<div class="list {kind}" role="table" aria-label={label} aria-rowcount={rows === undefined ? undefined : rows + 1}>
  <div class="line head" role="row">
    {#each columns as { text, isEnd }}<span role="columnheader" class={{ end: isEnd }}>{text}</span>{/each}
  </div>
  {@render children()}
</div>
