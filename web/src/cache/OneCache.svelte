<!-- The state of one cache, and its keys. -->
<script lang="ts">
  import { inCache } from '../api/caches'
  import { get } from '../api/client'
  import { ALWAYS, Loader } from '../api/load.svelte'
  import type { Cache, CacheStatus, Explanation, HotKeys } from '../api/types'
  import CauseLine from '../components/CauseLine.svelte'
  import ProblemView from '../components/ProblemView.svelte'
  import Say from '../components/Say.svelte'
  import Skeleton from '../components/Skeleton.svelte'
  import Tabs from '../components/Tabs.svelte'
  import { router } from '../lib/router.svelte'
  import { t } from './cache_text'
  import CacheSummary from './CacheSummary.svelte'
  import HotKeyList from './keys/HotKeyList.svelte'
  import { KeyBrowser } from './keys/key_browser.svelte'
  import KeyList from './keys/KeyList.svelte'
  import MemoryUse from './keys/MemoryUse.svelte'
  import { keyRoute } from './keys/requests'

  const INTERVAL_MS = 3000
  /** The map of heat needs more keys than the list. */
  const HOT_LIMIT = 1000
  const TABS = { keys: 'cache.keys', hot: 'cache.hot', memory: 'memory.title' } as const
  type Tab = keyof typeof TABS

  let { cache, hasSeveral }: { cache: Cache; hasSeveral: boolean } = $props()

  // Derived, so that a new object with the same name causes no request.
  const { name, readable: isReadable } = $derived(cache)
  const browser = new KeyBrowser(() => ({ cache, hasSeveral }))
  const status = new Loader((signal) => get<CacheStatus>('v1/cache', inCache(name), signal), INTERVAL_MS, ALWAYS)
  const hot = new Loader(
    (signal) => (isReadable ? get<HotKeys>('v1/cache/hot', { ...inCache(name), limit: HOT_LIMIT }, signal) : undefined),
    INTERVAL_MS,
    ALWAYS,
  )

  const tabs = Object.keys(TABS) as Tab[]
  const tab = $derived(tabs.find((tab) => tab === router.route.query.get('tab')) ?? 'keys')
  const search = $derived(tab === 'keys' ? (router.route.query.get('pattern') ?? '') : '')

  /** The open key, or else the text of the search as a key. */
  const located = $derived(browser.open?.key ?? (search.includes('*') ? '' : search))
  const explained = new Loader((signal) => (located ? locate(located, signal) : undefined), INTERVAL_MS)
  const location = $derived(explained.data?.key === located ? explained.data : undefined)

  async function locate(key: string, signal: AbortSignal) {
    const { subject, cause, also } = await get<Explanation>(`${keyRoute(key)}/explain`, inCache(name), signal)
    const causes = [cause, ...also].toSorted((a, b) => Number(b.id === 'slot-owned') - Number(a.id === 'slot-owned'))
    return { key, slot: Number(subject.replace('slot ', '')), causes }
  }

  function chooseTab(tab: Tab) {
    browser.close()
    router.update({ tab: tab === 'keys' ? '' : tab })
  }
</script>

{#snippet whereabouts()}
  {#if location}
    <p class="location">
      <Say text="cache.key_slot" values={{ key: { code: location.key }, slot: { code: `${location.slot}` } }} />
      {#each location.causes as cause (cause.id)}{' '}<CauseLine {cause} />{/each}
    </p>
  {/if}
{/snippet}

{#if status.problem}<ProblemView problem={status.problem} retry={status.reload} />
{:else if status.data}<CacheSummary {cache} status={status.data} hot={hot.data?.keys ?? []} marked={location?.slot} />
{:else}<Skeleton />{/if}
{#if !isReadable}<p class="quiet">{t('cache.not_readable')}</p>
{:else if status.data}
  <!-- This part stays after a failed read of the state, because the user may be editing a key. -->
  <Tabs
    label={t('cache.keys')}
    choices={tabs.map((value) => ({ value, text: t(TABS[value]) }))}
    bind:chosen={() => tab, chooseTab}
  />
  {#if tab === 'keys'}<KeyList {browser} {search} databases={status.data.databases ?? []} {whereabouts} />
  {:else if tab === 'hot'}<HotKeyList {browser} {hot} {whereabouts} />
  {:else}<MemoryUse {browser} />{/if}
{/if}

<style>
  .location {
    overflow-wrap: anywhere;
  }
</style>
