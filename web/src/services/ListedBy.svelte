<!-- A dot for each node that answered: filled if it lists the instance. -->
<script lang="ts">
  import { cluster } from '../lib/cluster.svelte'
  import { t } from '../lib/text'

  let { listing, answered }: { listing: string[]; answered: string[] } = $props()
  const text = (node: string) =>
    t(listing.includes(node) ? 'instance.lists' : 'instance.lists_not', { node: cluster.name(node) })
</script>

<span class="listed">
  {#each cluster.nodes.filter((node) => answered.includes(node)) as node (node)}
    <i
      class={[cluster.colour(node), { not: !listing.includes(node) }]}
      role="img"
      aria-label={text(node)}
      title={text(node)}
    ></i>
  {/each}
</span>

<style>
  .listed {
    display: inline-flex;
    gap: 5px;
  }
  i {
    width: 10px;
    height: 10px;
    border-radius: 50%;
    background: var(--who);
  }
  .not {
    background: none;
    box-shadow: inset 0 0 0 2px var(--warn-fill);
  }
</style>
