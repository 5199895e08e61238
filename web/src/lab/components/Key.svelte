<!-- The words for the patterns of a panel. -->
<script lang="ts">
  import { t, type TextKey } from '../text'

  let { items }: { items: [look: string, text: TextKey][] } = $props()
</script>

<ul>
  {#each items as [look, text]}<li>
      {#if look}<i class={look}></i>{/if}{t(text)}
    </li>{/each}
</ul>

<style>
  ul {
    display: flex;
    flex-wrap: wrap;
    gap: 0 var(--s4);
    font: var(--t-small);
    color: var(--ink-2);
    --who: var(--ink-2);
  }
  li {
    display: flex;
    align-items: center;
    gap: 6px;
  }
  i {
    width: 18px;
    height: 11px;
    border-radius: 2px;
  }
  li .tinted {
    background: color-mix(in srgb, var(--who) 24%, var(--sheet));
  }
  .struck {
    height: 2px;
    background: var(--bad);
  }
  .ideal {
    height: 0;
    border-top: 1.5px dashed var(--edge);
  }
</style>
