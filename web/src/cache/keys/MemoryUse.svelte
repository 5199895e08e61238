<!-- The prefixes and keys that use the most memory, in all databases. -->
<script lang="ts">
  import { inCache } from '../../api/caches'
  import { get, problemOf } from '../../api/client'
  import type { CacheMemory, Problem } from '../../api/types'
  import ProblemView from '../../components/ProblemView.svelte'
  import Row from '../../components/Row.svelte'
  import Skeleton from '../../components/Skeleton.svelte'
  import Table from '../../components/Table.svelte'
  import { curl, showCommand, trine } from '../../lib/command.svelte'
  import { keepFocus } from '../../lib/focus'
  import { bytes, count } from '../../lib/format'
  import { link, router } from '../../lib/router.svelte'
  import { t } from '../cache_text'
  import { cacheOptions, cacheQuery } from '../commands'
  import { share } from '../figures'
  import type { KeyBrowser } from './key_browser.svelte'
  import KeyRow from './KeyRow.svelte'
  import KeyText from './KeyText.svelte'
  import { addPart, LARGEST_SHOWN } from './memory_sum'

  /** A scan takes time from the clients of the cache, so the user decides about a longer one. */
  const SAMPLE_PARTS = 10

  let { browser }: { browser: KeyBrowser } = $props()

  const prefix = $derived(router.route.query.get('prefix') ?? '')
  let sum = $state.raw<CacheMemory>()
  /** The prefix that `sum` is about. */
  let summed = $state('')
  let problem = $state.raw<Problem>()
  /** Present while a scan runs. */
  let running = $state.raw<AbortController>()

  /** Reads further parts after those of `known`. */
  async function scan(known: CacheMemory | undefined, partsMax: number) {
    const abort = new AbortController()
    const query = { ...inCache(browser.name), prefix: prefix || undefined }
    running = abort
    problem = undefined
    try {
      for (let parts = 0; parts < partsMax && (!known || known.next !== undefined); parts++) {
        const position = { store: known?.next_store, cursor: known?.next }
        const part = await get<CacheMemory>('v1/cache/memory', { ...query, ...position }, abort.signal)
        abort.signal.throwIfAborted()
        known = addPart(known, part)
        sum = known
        summed = query.prefix ?? ''
      }
    } catch (error) {
      if (!abort.signal.aborted) problem = problemOf(error)
    } finally {
      if (running === abort) running = undefined
    }
  }

  $effect(() => {
    void browser.refreshes
    void scan(undefined, SAMPLE_PARTS)
    return () => running?.abort()
  })

  $effect(() => {
    void prefix
    browser.close()
    // The link that has led here is gone.
    void keepFocus()
  })

  function linkTo(prefix: string) {
    const cache = router.route.query.get('cache')
    return link('cache', [], { ...(cache && { cache }), tab: 'memory', ...(prefix && { prefix }) })
  }

  const columns = (first: string, ...others: string[]) => [
    { text: first },
    ...others.map((text) => ({ text, isEnd: true })),
  ]

  showCommand(() => ({
    cli: trine('cache memory', prefix ? [prefix] : [], cacheOptions(browser.cache)),
    curl: curl('v1/cache/memory', { ...cacheQuery(browser.cache), prefix: prefix || undefined }),
  }))
</script>

<div class="tools">
  <button class="button" onclick={browser.refresh}>{t('cache.refresh')}</button>
  {#if prefix}<a class="button" href={linkTo('')}>{t('memory.all')}</a>{/if}
  {#if sum && summed === prefix}
    {#if sum.next !== undefined}
      <button class="button" onclick={() => (running ? running.abort() : scan(sum, Infinity))}>
        {t(running ? 'memory.stop' : 'memory.scan_all')}
      </button>
    {/if}
    <span class={sum.complete ? 'quiet' : 'warn'}>
      {t(sum.complete ? 'memory.total' : 'memory.sample', { n: count(sum.keys), bytes: bytes(sum.bytes) })}
    </span>
  {/if}
</div>
{#if problem}<ProblemView {problem} retry={browser.refresh} />{/if}
{#if sum && summed === prefix}
  {const total = $derived(sum.bytes)}
  {#if sum.missing?.length}<p class="warn">{t('cache.missing', { names: sum.missing.join(', ') })}</p>{/if}
  {#if sum.keys > 0}
    <h2>{prefix ? t('memory.prefixes_in', { prefix }) : t('memory.prefixes')}</h2>
    <Table
      kind="cache"
      label={t('memory.prefixes')}
      columns={columns(t('memory.prefix'), t('cache.keys'), t('cache.memory'), t('memory.share'))}
    >
      {#each sum.prefixes.slice(0, LARGEST_SHOWN) as one (`${one.db} ${one.prefix}`)}
        {const isRest = $derived(one.prefix === prefix)}
        <Row href={isRest ? undefined : linkTo(one.prefix)}>
          {#snippet name()}
            {#if isRest}<span>
                {t('memory.rest')}
                {#if one.db > 0}<small>{t('db.named', { db: one.db })}</small>{/if}
              </span>
            {:else}<KeyText text={one.prefix} db={one.db} />{/if}
          {/snippet}
          <span role="cell" class="end quiet">{count(one.keys)}</span>
          <span role="cell" class="end">{bytes(one.bytes)}</span>
          <span role="cell" class="end quiet">{share(one.bytes, total)}</span>
        </Row>
      {/each}
    </Table>
    <h2>{t('memory.largest')}</h2>
    <Table
      kind="cache"
      label={t('memory.largest')}
      columns={columns(t('cache.key'), t('cache.type'), t('cache.memory'), t('memory.share'))}
    >
      {#each sum.largest as one (`${one.db} ${one.key}`)}
        <KeyRow {browser} db={one.db} key={one.key} namesDb>
          <span role="cell" class="end quiet">{one.type}</span>
          <span role="cell" class="end">{bytes(one.bytes)}</span>
          <span role="cell" class="end quiet">{share(one.bytes, total)}</span>
        </KeyRow>
      {/each}
    </Table>
  {/if}
{:else if !problem}<Skeleton />{/if}

<style>
  h2 {
    overflow-wrap: anywhere;
  }
</style>
