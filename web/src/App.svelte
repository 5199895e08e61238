<script lang="ts">
  import type { Component } from 'svelte'
  import { live } from './api/live.svelte'
  import { session } from './api/session.svelte'
  import CommandBar from './components/CommandBar.svelte'
  import Dock from './components/Dock.svelte'
  import NodeDownNotice from './components/NodeDownNotice.svelte'
  import Palette from './components/Palette.svelte'
  import ProblemView from './components/ProblemView.svelte'
  import ProtectedBand from './components/ProtectedBand.svelte'
  import ReloadNotice from './components/ReloadNotice.svelte'
  import Ribbon from './components/Ribbon.svelte'
  import SessionEnded from './components/SessionEnded.svelte'
  import Side from './components/Side.svelte'
  import StaleNotice from './components/StaleNotice.svelte'
  import { cluster } from './lib/cluster.svelte'
  import { devCluster } from './lib/faults.svelte'
  import { drawFavicon } from './lib/favicon'
  import { focusAfterNavigation, focusMain } from './lib/focus'
  import { hasLab } from './lib/has_lab.svelte'
  import { handleKey } from './lib/keys'
  import { rights } from './lib/me.svelte'
  import { notice } from './lib/notice.svelte'
  import { past } from './lib/past.svelte'
  import { preferences } from './lib/preferences.svelte'
  import { router } from './lib/router.svelte'
  import { t } from './lib/text'
  import Login from './pages/Login.svelte'
  import Overview from './pages/Overview.svelte'
  import Services from './pages/Services.svelte'

  const PAGES: Record<string, Component> = { '': Overview, services: Services }
  /** Pages that are loaded when they are first opened. */
  const LATER: Record<string, () => Promise<{ default: Component }>> = {
    service: () => import('./pages/Service.svelte'),
    configs: () => import('./pages/Configs.svelte'),
    config: () => import('./pages/Config.svelte'),
    changes: () => import('./pages/Changes.svelte'),
    change: () => import('./pages/Change.svelte'),
    compare: () => import('./pages/Compare.svelte'),
    search: () => import('./pages/Search.svelte'),
    deleted: () => import('./pages/DeletedConfigs.svelte'),
    locks: () => import('./pages/Locks.svelte'),
    cache: () => import('./pages/Cache.svelte'),
    explain: () => import('./pages/Explain.svelte'),
    cluster: () => import('./pages/Cluster.svelte'),
    access: () => import('./pages/Access.svelte'),
    audit: () => import('./pages/Audit.svelte'),
    reviews: () => import('./pages/Reviews.svelte'),
    review: () => import('./pages/Review.svelte'),
    past_service: () => import('./pages/PastService.svelte'),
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
