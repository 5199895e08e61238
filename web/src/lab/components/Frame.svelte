<script lang="ts">
  import '../drawing.css'
  import '../lab.css'
  import type { Component } from 'svelte'
  import { focusAfterNavigation, focusMain } from '../../lib/focus'
  import { router } from '../../lib/router.svelte'
  import Compare from '../compare/Compare.svelte'
  import Running from '../compare/Running.svelte'
  import { COMPARE, compareLink, currentSetup, SANDBOX } from '../links'
  import { type Contents, type Source, SourceError } from '../source'
  import { t } from '../text'
  import Loaded from './Loaded.svelte'
  import Side from './Side.svelte'
  import Story from './Story.svelte'

  /** The sandbox needs a server, so a standalone file does not contain it. */
  let { source, Sandbox }: { source: Source; Sandbox?: Component } = $props()

  let contents = $state.raw<Contents>()
  const name = $derived(router.route.parts[0] || (contents?.stories[0]?.story ?? COMPARE))
  const [fault, protocol] = $derived(router.route.parts.slice(1))
  const { nodes, network } = $derived(currentSetup())
  const isComparison = $derived(name === COMPARE && contents?.hasComparison)
  /** A file with one story needs no list. */
  const isAlone = $derived(contents !== undefined && contents.stories.length + Number(contents.hasComparison) < 2)
  const waitingForTrace = $derived(t(source.branch ? 'frame.running' : 'frame.downloading'))

  async function loadCell() {
    const { faults } = await source.comparison({ nodes, network })
    const run = faults.find(({ id }) => id === fault)?.runs[protocol]
    if (!run) throw new SourceError(t('error.absent', { name: `${fault}/${protocol}` }))
    return source.cell(run)
  }

  function skip(event: Event) {
    event.preventDefault()
    focusMain()
  }
</script>

<a class="skip" href="#main" onclick={skip}>{t('frame.skip')}</a>
<div class={['frame lab', { alone: isAlone }]}>
  <Side {contents} current={name} {isAlone} hasSandbox={Sandbox !== undefined} />
  <main id="main" tabindex="-1" {@attach focusAfterNavigation}>
    <Loaded load={async () => (contents = await source.contents())} waiting={t('frame.loading')}>
      {#snippet children({ stories, hasComparison, manual })}
        {const reach = $derived({ stories, hasComparison, manual, hasSandbox: Sandbox !== undefined })}
        {#key JSON.stringify([name, fault, protocol, nodes, network])}
          {#if Sandbox && name === SANDBOX}
            <Sandbox />
          {:else if !isComparison}
            <Loaded load={() => source.story(name)} waiting={waitingForTrace}>
              {#snippet children(trace)}<Story {trace} {source} {reach} isBuiltIn={!isAlone} />{/snippet}
            </Loaded>
          {:else if protocol}
            <Loaded load={loadCell} waiting={waitingForTrace}>
              {#snippet children(trace)}<Story
                  {trace}
                  {source}
                  {reach}
                  up="{compareLink({ nodes, network })}&fault={encodeURIComponent(fault)}"
                />{/snippet}
            </Loaded>
          {:else}
            <Loaded load={() => source.comparison({ nodes, network })}>
              {#snippet waiting()}<Running {source} />{/snippet}
              {#snippet children(comparison)}<Compare
                  {comparison}
                  {stories}
                  canRun={source.branch !== undefined}
                />{/snippet}
            </Loaded>
          {/if}
        {/key}
      {/snippet}
    </Loaded>
  </main>
</div>

<style>
  main {
    position: relative;
  }
  .alone {
    grid-template: auto minmax(0, 1fr) / minmax(0, 1fr);
    max-width: 1180px;
    margin: auto;
  }
  .alone main {
    height: auto;
    border: 0;
  }
  @media (max-width: 760px) {
    .frame {
      grid-template-rows: auto minmax(0, 1fr);
    }
  }
</style>
