<!-- A row of a list of facts that names keys. -->
<script lang="ts">
  import KeyName from './KeyName.svelte'

  let { title, keys = [] }: { title: string; keys?: string[] } = $props()
</script>

{#if keys.length > 0}
  <div>
    <dt>{title}</dt>
    <dd>
      <ul>
        {#each keys as key}<li><KeyName {key} /></li>{/each}
      </ul>
    </dd>
  </div>
{/if}
