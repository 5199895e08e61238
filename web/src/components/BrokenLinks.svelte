<script lang="ts">
  import { cluster } from '../lib/cluster.svelte'
  import Say from './Say.svelte'
</script>

{#each cluster.brokenLinks as [a, b] (`${a} ${b}`)}<Say
    text="headline.link_down"
    values={{ a: { node: a }, b: { node: b } }}
  />{' '}{/each}
