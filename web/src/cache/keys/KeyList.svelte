<!-- The keys of one database that match a search, one page at a time. -->
<script lang="ts">
  import type { Snippet } from 'svelte'
  import { inCache } from '../../api/caches'
  import { Loader } from '../../api/load.svelte'
  import type { CacheStatus } from '../../api/types'
  import FilterField from '../../components/FilterField.svelte'
  import ProblemView from '../../components/ProblemView.svelte'
  import Skeleton from '../../components/Skeleton.svelte'
  import Table from '../../components/Table.svelte'
  import { curl, option, showCommand, trine } from '../../lib/command.svelte'
  import { bytes, count, time } from '../../lib/format'
  import { router } from '../../lib/router.svelte'
  import { t } from '../cache_text'
  import { cacheOptions, cacheQuery } from '../commands'
  import { timeToLive } from '../figures'
  import type { KeyBrowser } from './key_browser.svelte'
  import { keyFilter, KeyScan } from './key_scan'
  import KeyRow from './KeyRow.svelte'

  const PAGE_KEYS = 100
  const HEADS = ['cache.type', 'cache.memory', 'cache.expires'] as const

  interface Props {
    browser: KeyBrowser
    search: string
    /** The databases that have keys. */
    databases: NonNullable<CacheStatus['databases']>
    whereabouts: Snippet
  }
  let { browser, search, databases, whereabouts }: Props = $props()

  const numbers = $derived([...Array(browser.cache.databases).keys()])
  const db = $derived(Number(router.route.query.get('db') ?? 0))
  const others = $derived(databases.filter((other) => other.db !== db))
  const query = $derived({ ...inCache(browser.name), db, ...keyFilter(search) })
  const scan = $derived.by(() => {
    void browser.refreshes
    return new KeyScan(query)
  })
  /** Another search begins at its first page. A refresh stays on the page. */
  let wantedPage = $derived.by(() => {
    void query
    return 0
  })
  const found = new Loader(async (signal) => {
    const asked = { scan, db, page: wantedPage }
    // One key more shows whether there is a next page.
    return { ...asked, ...(await scan.read((wantedPage + 1) * PAGE_KEYS + 1, signal)) }
  })

  function change(values: Record<string, string>) {
    browser.close()
    router.update(values)
  }

  const chooseDb = (db: number) => change({ db: db ? String(db) : '' })

  function dbText(db: number) {
    const keys = databases.find((one) => one.db === db)?.keys
    return keys ? t('db.with_keys', { db, n: count(keys) }) : t('db.named', { db })
  }

  showCommand(() => {
    const { contains, pattern } = keyFilter(search)
    const { cache } = browser
    if (!search && db === 0)
      return { cli: trine('cache info', [], cacheOptions(cache)), curl: curl('v1/cache', cacheQuery(cache)) }
    const options = [...(contains ? option('--contains', contains) : []), '--long', ...cacheOptions(cache, db)]
    return {
      cli: trine('cache scan', pattern ? [pattern] : [], options),
      curl: curl('v1/cache/keys', { ...cacheQuery(cache, db), contains, pattern }),
    }
  })
</script>

<div class="tools">
  <FilterField bind:value={() => search, (pattern) => change({ pattern })} label={t('cache.find')} keepsSpaces />
  {#if numbers.length > 1 || db !== 0}
    <select bind:value={() => db, chooseDb} aria-label={t('db.title')}>
      {#each numbers as db (db)}<option value={db}>{dbText(db)}</option>{/each}
    </select>
  {/if}
  <button class="button" onclick={browser.refresh}>{t('cache.refresh')}</button>
  {#if found.data}<small>{t('cache.read_at', { time: time(found.data.scan.startedAt) })}</small>{/if}
</div>
{@render whereabouts()}
{#if found.problem}<ProblemView problem={found.problem} retry={browser.refresh} />
{:else if found.data}
  {const { keys, isComplete, missing, db: shownDb } = $derived(found.data)}
  <!-- Keys may have gone since the user turned the page. -->
  {const page = $derived(Math.max(0, Math.min(found.data.page, Math.ceil(keys.length / PAGE_KEYS) - 1)))}
  {const first = $derived(page * PAGE_KEYS)}
  {const rows = $derived(keys.slice(first, first + PAGE_KEYS))}
  {const hasNext = $derived(keys.length > first + PAGE_KEYS)}
  {#if rows.length > 0}
    <Table
      kind="cache"
      label={t('cache.keys')}
      columns={[{ text: t('cache.key') }, ...HEADS.map((head) => ({ text: t(head), isEnd: true }))]}
    >
      {#each rows as { key, details }, at (details?.cut ? at : `${shownDb} ${key}`)}
        <KeyRow {browser} db={shownDb} {key} isCut={details?.cut}>
          <span role="cell" class="end quiet">{details?.type}</span>
          <span role="cell" class="end quiet">{details && bytes(details.bytes)}</span>
          <span role="cell" class="end quiet">{details && timeToLive(details.ttl_ms, 2)}</span>
        </KeyRow>
      {/each}
    </Table>
  {:else}
    <p class="quiet">{t(isComplete ? 'cache.no_match' : 'cache.no_match_yet')}</p>
    {#if isComplete && others.length > 0}
      <p class="acts">
        <span class="quiet">{t('db.others')}</span>
        {#each others as { db } (db)}<button class="button" onclick={() => chooseDb(db)}>{dbText(db)}</button>{/each}
      </p>
    {/if}
  {/if}
  {#if missing.length > 0}<p class="warn">{t('cache.missing', { names: missing.join(', ') })}</p>{/if}
  {#if keys.length > PAGE_KEYS || !isComplete}
    <p class="acts">
      {#if keys.length > PAGE_KEYS}
        <button class="button" disabled={page === 0} onclick={() => (wantedPage = page - 1)}>
          {t('list.previous')}
        </button>
        <button class="button" disabled={!hasNext} onclick={() => (wantedPage = page + 1)}>{t('list.next')}</button>
      {/if}
      {#if !hasNext && !isComplete}<button class="button" onclick={found.reload}>{t('list.go_on')}</button>{/if}
      {#if rows.length > 0}
        {const range = $derived({ first: count(first + 1), last: count(first + rows.length), n: count(keys.length) })}
        <span class="quiet">{t(isComplete ? 'list.range' : 'list.range_so_far', range)}</span>
      {/if}
    </p>
  {/if}
{:else}<Skeleton />{/if}
