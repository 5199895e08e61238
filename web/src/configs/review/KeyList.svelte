<!-- A row of a list of facts that names keys. -->
<script lang="ts">
  import KeyName from '../../components/KeyName.svelte'

  let { title, keys = [] }: { title: string; keys?: string[] } = $props()
</script>

{#if keys.length > 0}
  <div>
    <dt>{title}</dt>
    <dd>
      {#each keys as key}<KeyName {key} /><br />{/each}
    </dd>
  </div>
{/if}
