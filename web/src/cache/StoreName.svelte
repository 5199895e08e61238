<!-- A store such as `n1/2`, in the colour of its node. -->
<script lang="ts">
  import NodeName from '../components/NodeName.svelte'

  let { store }: { store: string } = $props()
  const at = $derived(store.lastIndexOf('/'))
</script>

<NodeName node={store.slice(0, at)} />{store.slice(at)}
