<!-- The elements of a hash, list, set, sorted set or stream, one page at a time. -->
<script lang="ts">
  import { get, path } from '../api/client'
  import { Loader } from '../api/load.svelte'
  import type { CacheKey } from '../api/types'
  import { t } from './cache_text'
  import ProblemView from '../components/ProblemView.svelte'

  const HEADS = {
    hash: ['contents.field', 'contents.value'],
    list: ['contents.index', 'contents.value'],
    stream: ['contents.id', 'contents.value'],
    zset: ['contents.member', 'contents.score'],
  } as const

  /** The key with its first page. */
  let { first }: { first: CacheKey } = $props()

  /** The cursors of the pages after the first one, up to the shown one. */
  let cursors = $state.raw<string[]>([])
  const later = new Loader((signal) => {
    const cursor = cursors.at(-1)
    if (cursor)
      return get<CacheKey>(path`v1/cache/keys/${first.key}`, { node: undefined, cursor }, signal).then((page) => ({
        cursor,
        page,
      }))
  })
  const page = $derived(cursors.length === 0 ? first : (later.data?.page ?? first))
  const isLoaded = $derived(cursors.length === 0 || later.data?.cursor === cursors.at(-1))
  const heads = $derived(HEADS[page.type as keyof typeof HEADS] ?? (['contents.member'] as const))
</script>

{#if later.problem && !isLoaded}<ProblemView problem={later.problem} retry={later.reload} />{/if}
<table aria-label={t('contents.title')}>
  <thead>
    <tr>
      {#each heads as head}<th>{t(head)}</th>{/each}
    </tr>
  </thead>
  <tbody class="mono">
    {#each page.elements ?? [] as { name, value }}<tr>
        <td>{name}</td>{#if value !== undefined}<td>{value}</td>{/if}
      </tr>{/each}
  </tbody>
</table>
{#if first.next}
  <div class="tools">
    <button class="button" disabled={cursors.length === 0} onclick={() => (cursors = cursors.slice(0, -1))}>
      {t('contents.previous')}
    </button>
    <button class="button" disabled={!isLoaded || !page.next} onclick={() => (cursors = [...cursors, page.next!])}>
      {t('contents.next')}
    </button>
  </div>
{/if}

<style>
  table {
    margin: var(--s3) 0;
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
</style>
