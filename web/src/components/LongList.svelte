<!-- Rows of a table of any length. Only the visible ones are in the document. -->
<script lang="ts" generics="T">
  import type { Snippet } from 'svelte'
  import type { List } from '../api/types'
  import type { PagedList } from '../api/paged_list.svelte'

  /** Rows are drawn anew once for so many rows. */
  const STEP = 10

  let { list, filter, row }: { list: PagedList<T, List<T>>; filter: string; row: Snippet<[T, number]> } = $props()

  let place: HTMLElement
  let scrolled = $state(0)
  let height = $state(0)
  let rowHeight = $state(38)

  const count = $derived(list.latest?.count ?? 0)
  const first = $derived(Math.max(0, Math.min((Math.floor(scrolled / rowHeight / STEP) - 1) * STEP, count - STEP)))
  const last = $derived(Math.min(count, first + Math.ceil(height / rowHeight) + 3 * STEP))

  $effect(() => {
    void height
    rowHeight = parseInt(getComputedStyle(place).getPropertyValue('--row'))
  })
  $effect(() => {
    void filter
    place.scrollTop = 0
  })
  $effect(() => list.show(first, last))
</script>

<div
  class="long"
  role="rowgroup"
  bind:this={place}
  bind:clientHeight={height}
  onscroll={() => (scrolled = place.scrollTop)}
>
  <div class="long-body" role="presentation" style:height="{count * rowHeight}px">
    {#each { length: Math.max(0, last - first) } as _, at (first + at)}
      {const item = $derived(list.item(first + at))}
      {#if item !== undefined}{@render row(item, first + at)}{/if}
    {/each}
  </div>
</div>
