<script lang="ts">
  import Icon from './Icon.svelte'

  let { value = $bindable(), label }: { value: string; label: string } = $props()
</script>

<label class="field">
  <Icon name="search" /><input
    type="search"
    bind:value
    placeholder={label}
    aria-label={label}
    spellcheck="false"
  /><kbd>/</kbd>
</label>
