<!-- The elements of a hash, list, set, sorted set or stream, one page at a time. -->
<script lang="ts">
  import { Loader } from '../../api/load.svelte'
  import type { CacheKey } from '../../api/types'
  import ProblemView from '../../components/ProblemView.svelte'
  import { t } from '../cache_text'
  import { showInLine } from './notation'
  import { type KeyName, readKey } from './requests'
  import WholeElement from './WholeElement.svelte'

  const HEADS = {
    hash: ['contents.field', 'contents.value'],
    list: ['contents.index', 'contents.value'],
    stream: ['contents.id', 'contents.value'],
    zset: ['contents.member', 'contents.score'],
  } as const

  /** `first` is the key with its first page. */
  let { name, first }: { name: KeyName; first: CacheKey } = $props()

  /** The cursors of the pages after the first one, up to the shown one. */
  let cursors = $state.raw<string[]>([])
  /** Position of the element that is shown whole. */
  let open = $state<number>()
  const later = new Loader((signal) => {
    const cursor = cursors.at(-1)
    if (cursor) return readKey(name, { cursor }, signal).then((page) => ({ cursor, page }))
  })
  const { cursor, page } = $derived((cursors.length > 0 && later.data) || { cursor: undefined, page: first })
  const isLoaded = $derived(cursor === cursors.at(-1))
  const heads = $derived(HEADS[page.type as keyof typeof HEADS] ?? (['contents.member'] as const))

  function turn(to: string[]) {
    open = undefined
    cursors = to
  }
</script>

{#if later.problem && !isLoaded}<ProblemView problem={later.problem} retry={later.reload} />{/if}
<table aria-label={t('contents.title')}>
  <thead>
    <tr>
      {#each heads as head (head)}<th>{t(head)}</th>{/each}
    </tr>
  </thead>
  <tbody class="mono">
    {#each page.elements ?? [] as element, position (position)}
      {const texts = $derived(element.value === undefined ? [element.name] : [element.name, element.value])}
      {const isOpen = $derived(open === position)}
      <tr>
        {#each texts as text, at (at)}
          <td>
            {showInLine(text)}{#if element.cut && at === texts.length - 1}<button
                aria-expanded={isOpen}
                onclick={() => (open = isOpen ? undefined : position)}
              >
                {t('contents.whole')}
              </button>{/if}
          </td>
        {/each}
      </tr>
      {#if isOpen}
        <tr><td colspan={heads.length}><WholeElement {name} {cursor} {position} expected={element.name} /></td></tr>
      {/if}
    {/each}
  </tbody>
</table>
{#if first.next}
  <div class="tools">
    <button class="button" disabled={cursors.length === 0} onclick={() => turn(cursors.slice(0, -1))}>
      {t('contents.previous')}
    </button>
    <button class="button" disabled={!isLoaded || !page.next} onclick={() => turn([...cursors, page.next!])}>
      {t('contents.next')}
    </button>
  </div>
{/if}

<style>
  table {
    justify-self: start;
    border-collapse: collapse;
  }
  th {
    color: var(--ink-3);
    font: var(--t-small);
    text-align: start;
  }
  th,
  td {
    min-width: 76px;
    padding: 0 var(--s4) 0 0;
    vertical-align: top;
    white-space: pre-wrap;
    overflow-wrap: anywhere;
  }
  td button {
    margin-left: var(--s2);
    font: var(--t-row);
    text-decoration: underline;
    text-underline-offset: 3px;
  }
  td[colspan] {
    padding-bottom: var(--s3);
  }
</style>
