<!-- A command or setting to copy. It scrolls, so it can have the focus. -->
<script lang="ts">
  let { text }: { text: string } = $props()
</script>

<!-- svelte-ignore a11y_no_noninteractive_tabindex -->
<code tabindex="0">{text}</code>

<style>
  code {
    display: block;
    padding: var(--s3) var(--s4);
    background: var(--paper);
    border-radius: var(--round);
    overflow-x: auto;
    white-space: pre;
    text-align: start;
    max-width: 100%;
  }
</style>
