<!-- A text whose values are drawn: nodes in their colour, names in bold. -->
<script lang="ts">
  import { split, type TextKey } from '../lib/text'
  import NodeName from './NodeName.svelte'

  type Value = string | number | { node: string } | { nodes: string[] } | { bold: string } | { code: string }
  let { text, values = {} }: { text: TextKey; values?: Record<string, Value | undefined> } = $props()
</script>

{#each split(text, values) as part, at}
  {const value = $derived(at % 2 === 1 ? values[part] : part)}
  {#if value === undefined}
    <!-- Nothing is known. -->
  {:else if typeof value !== 'object'}{value}{:else if 'node' in value}<NodeName
      node={value.node}
    />{:else if 'nodes' in value}{#each value.nodes as node, index}{index > 0 ? ' ' : ''}<NodeName
        {node}
      />{/each}{:else if 'code' in value}<b class="mono">{value.code}</b>{:else}<b>{value.bold}</b>{/if}
{/each}
