<script lang="ts">
  import Icon from './Icon.svelte'

  interface Props {
    value: string
    label: string
    /** Whether spaces at the ends are part of the value. Around a name, they come from copying it. */
    keepsSpaces?: boolean
  }
  let { value = $bindable(), label, keepsSpaces = false }: Props = $props()

  let typed = $state('')

  function change(text: string) {
    typed = text
    value = keepsSpaces ? text : text.trim()
  }
</script>

<label class="field">
  <Icon name="search" /><input
    type="search"
    bind:value={() => (!keepsSpaces && typed.trim() === value ? typed : value), change}
    placeholder={label}
    aria-label={label}
    spellcheck="false"
  /><kbd>/</kbd>
</label>
