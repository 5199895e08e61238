<script lang="ts">
  import { cluster } from '../lib/cluster.svelte'

  let { node }: { node: string } = $props()
</script>

<span class="node {cluster.colour(node)}" title={cluster.name(node)}>{cluster.name(node)}</span>
