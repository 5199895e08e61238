<!-- A row of a table. The link or button in its first cell covers the row. -->
<script lang="ts">
  import type { Snippet } from 'svelte'

  interface Props {
    href?: string
    onclick?: () => void
    isOpen?: boolean
    /** Position in a long list. */
    index?: number
    name: Snippet
    children: Snippet
  }
  let { href, onclick, isOpen, index, name, children }: Props = $props()
</script>

<div
  class={['line', { goes: href !== undefined || onclick !== undefined, open: isOpen }]}
  role="row"
  aria-rowindex={index === undefined ? undefined : index + 2}
  style:top={index === undefined ? undefined : `calc(${index} * var(--row))`}
>
  <span class="name" role="cell">
    {#if href !== undefined}<a {href}>{@render name()}</a>{:else if onclick}<button {onclick} aria-expanded={isOpen}>
        {@render name()}
      </button>{:else}{@render name()}{/if}
  </span>
  {@render children()}
</div>
