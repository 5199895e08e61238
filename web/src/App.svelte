<script lang="ts">
  import type { Component } from 'svelte'
  import { live } from './api/live.svelte'
  import { session } from './api/session.svelte'
  import CommandBar from './shell/CommandBar.svelte'
  import Dock from './shell/Dock.svelte'
  import NodeDownNotice from './shell/NodeDownNotice.svelte'
  import Palette from './shell/Palette.svelte'
  import ProblemView from './components/ProblemView.svelte'
  import ProtectedBand from './shell/ProtectedBand.svelte'
  import ReloadNotice from './components/ReloadNotice.svelte'
  import Ribbon from './shell/Ribbon.svelte'
  import SessionEnded from './shell/SessionEnded.svelte'
  import Side from './shell/Side.svelte'
  import StaleNotice from './shell/StaleNotice.svelte'
  import { cluster } from './lib/cluster.svelte'
  import { devCluster } from './lib/faults.svelte'
  import { drawFavicon } from './shell/favicon'
  import { focusAfterNavigation, focusMain } from './lib/focus'
  import { hasLab } from './lib/has_lab.svelte'
  import { handleKey } from './shell/keys'
  import { rights } from './lib/me.svelte'
  import { notice } from './lib/notice.svelte'
  import { past } from './lib/past.svelte'
  import { preferences } from './lib/preferences.svelte'
  import { router } from './lib/router.svelte'
  import { t } from './lib/text'
  import Login from './shell/Login.svelte'
  import Overview from './overview/Overview.svelte'
  import Services from './services/Services.svelte'

  const PAGES: Record<string, Component> = { '': Overview, services: Services }
  /** Pages that are loaded when they are first opened. */
  const LATER: Record<string, () => Promise<{ default: Component }>> = {
    service: () => import('./services/Service.svelte'),
    configs: () => import('./configs/list/Configs.svelte'),
    config: () => import('./configs/config/Config.svelte'),
    changes: () => import('./configs/changes/Changes.svelte'),
    change: () => import('./configs/changes/Change.svelte'),
    compare: () => import('./configs/promotion/Compare.svelte'),
    search: () => import('./search/Search.svelte'),
    deleted: () => import('./configs/list/DeletedConfigs.svelte'),
    locks: () => import('./locks/Locks.svelte'),
    cache: () => import('./cache/Cache.svelte'),
    explain: () => import('./explain/Explain.svelte'),
    cluster: () => import('./cluster/Cluster.svelte'),
    access: () => import('./access/Access.svelte'),
    audit: () => import('./audit/Audit.svelte'),
    reviews: () => import('./configs/review/Reviews.svelte'),
    review: () => import('./configs/review/Review.svelte'),
    past_service: () => import('./services/PastService.svelte'),
  }

  let isFinding = $state(false)
  /** The service page has another form for the past, in which nothing can be changed. */
  const page = $derived(past.isShown && router.route.page === 'service' ? 'past_service' : router.route.page)
  const Current = $derived(PAGES[page] ?? Overview)
  /** A page starts anew for another subject or user. */
  const subject = $derived(JSON.stringify([session.user, router.namespace, page, ...router.route.parts]))

  live.start()
  rights.start()
  hasLab.start()
  devCluster.start()

  $effect(() => {
    // `trine lab serve` has no node.
    if (hasLab.current && live.problem?.status === 404) location.replace('#/lab')
  })
  $effect(() => {
    const nodes = cluster.nodes.map((node) => ({
      colour: cluster.colourNumber(node),
      isApart: cluster.apart.includes(node),
    }))
    drawFavicon(nodes, preferences.theme)
  })
</script>

<svelte:window onkeydown={(event) => handleKey(event, () => (isFinding = true))} />

{#if session.isRefused && !cluster.status}
  <Login />
{:else if cluster.status && rights.isKnown}
  <a
    class="skip"
    href="#main"
    onclick={(event) => {
      event.preventDefault()
      focusMain()
    }}
  >
    {t('frame.skip')}
  </a>
  <div class={['frame', { past: past.at !== undefined }]}>
    <Side find={() => (isFinding = true)} />
    <main id="main" tabindex="-1" {@attach focusAfterNavigation}>
      <ProtectedBand />
      <Ribbon />
      <NodeDownNotice />
      <StaleNotice />
      {#key subject}
        {#if page in LATER}
          {#await LATER[page]()}<div id="page"></div>{:then { default: Page }}<Page />{:catch}<ReloadNotice />{/await}
        {:else}<Current />{/if}
      {/key}
      <CommandBar />
    </main>
    <Dock more={() => (isFinding = true)} />
  </div>
  {#if isFinding}<Palette close={() => (isFinding = false)} />{/if}
  {#if session.isRefused}<SessionEnded />{/if}
{:else if live.problem}
  <main class="unreachable">
    <ProblemView problem={live.problem} />
    {#if devCluster.exists}{#await import('./components/Faults.svelte') then { default: Faults }}<Faults />{/await}{/if}
  </main>
{/if}
<div class="says" role="status">
  {#if notice.text}<p>{notice.text}</p>{/if}
</div>

<style>
  .unreachable {
    display: grid;
    gap: var(--s5);
    height: auto;
    max-width: 640px;
    margin: 20vh auto;
    border: 0;
    padding: var(--s4);
  }
</style>
