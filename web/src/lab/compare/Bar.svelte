<!-- A figure, above a bar that shows its share of the largest one. -->
<script lang="ts">
  let { text, share }: { text: string; share: number } = $props()
</script>

<div>{text}<i style:width="{100 * share}%"></i></div>

<style>
  i {
    display: block;
    height: 6px;
    min-width: 2px;
    border-radius: 1px;
    background: var(--ink-2);
  }
</style>
