<!-- Chooses a cache, and shows it. -->
<script lang="ts">
  import { readCaches } from '../api/caches'
  import { ALWAYS, Loader } from '../api/load.svelte'
  import CodeBlock from '../components/CodeBlock.svelte'
  import Empty from '../components/Empty.svelte'
  import Page from '../components/Page.svelte'
  import ProblemView from '../components/ProblemView.svelte'
  import Skeleton from '../components/Skeleton.svelte'
  import Tabs from '../components/Tabs.svelte'
  import { commandLine, curl } from '../lib/command.svelte'
  import { link, router } from '../lib/router.svelte'
  import { t as commonText } from '../lib/text'
  import { t } from './cache_text'
  import OneCache from './OneCache.svelte'

  const INTERVAL_MS = 10_000

  const list = new Loader(readCaches, INTERVAL_MS, ALWAYS)
  const caches = $derived(list.data ?? [])
  const hasSeveral = $derived(caches.length > 1)

  /** For an address without a cache. A cache that starts or stops later does not change it. */
  let firstChoice = $state<string>()
  const name = $derived(router.route.query.get('cache') ?? firstChoice)
  const cache = $derived(caches.find((cache) => cache.name === name))

  $effect(() => {
    const readable = caches.filter((cache) => cache.readable)
    const candidates = readable.length > 0 ? readable : caches
    firstChoice ??= (candidates.find((cache) => cache.default) ?? candidates.at(0))?.name
    if (hasSeveral && name && !router.route.query.has('cache')) router.update({ cache: name })
  })

  $effect(() => {
    // The parts of a cache have their own commands.
    if (!cache) commandLine.current = { cli: 'trine cache list', curl: curl('v1/caches') }
  })

  /** The database and the search belong to the other cache. */
  function choose(cache: string) {
    location.hash = link('cache', [], { cache })
  }
</script>

<Page title={commonText('nav.cache')}>
  {#if list.problem}<ProblemView problem={list.problem} retry={list.reload} />{/if}
  {#if hasSeveral && cache}
    <Tabs
      label={t('cache.choose')}
      choices={caches.map(({ name }) => ({ value: name, text: name }))}
      bind:chosen={() => cache.name, choose}
    />
  {/if}
  {#if cache}
    {#key cache.name}<OneCache {cache} {hasSeveral} />{/key}
  {:else if list.data && caches.length === 0}
    <Empty title={t('cache.none')} why={t('cache.none_why')}>
      <CodeBlock text="trine server --cache-cluster single" />
    </Empty>
  {:else if list.data && name}
    <Empty title={t('cache.unknown', { name })} why={t('cache.unknown_why')}>
      <p class="acts">
        {#each caches as { name } (name)}<a class="button" href={link('cache', [], { cache: name })}>{name}</a>{/each}
      </p>
    </Empty>
  {:else if !list.problem}<Skeleton />{/if}
</Page>
