<!-- The same faults for each protocol, the measures of one fault, and three questions. A second view has the traffic by cluster size. -->
<script lang="ts">
  import { router } from '../../lib/router.svelte'
  import Failure from '../components/Failure.svelte'
  import Key from '../components/Key.svelte'
  import { compareLink, NETWORKS, showsStaleReads, SIZES } from '../links'
  import { t } from '../text'
  import type { Comparison, StorySummary } from '../trace'
  import { adviceFor, type Answers } from './advice'
  import Matrix from './Matrix.svelte'
  import Measures from './Measures.svelte'
  import Questions from './Questions.svelte'
  import Traffic from './Traffic.svelte'

  let { comparison, stories, canRun }: { comparison: Comparison; stories: StorySummary[]; canRun: boolean } = $props()

  let answers = $state<Answers>({})
  const { nodes, network, faults, failures, length, from, until } = $derived(comparison)
  const shown = $derived({
    ...comparison,
    protocols: comparison.protocols.filter((it) => showsStaleReads() || !it.is_stale_fallback),
  })
  const showsTraffic = $derived(router.route.query.get('view') === 'traffic')
  const title = $derived(t(showsTraffic ? 'traffic.title' : 'compare.title'))
  const advice = $derived(adviceFor(answers))
  const fault = $derived(
    faults.find(({ id }) => id === router.route.query.get('fault')) ??
      faults.find(({ cut }) => cut.length > 0) ??
      faults[0],
  )
</script>

<svelte:head><title>{title} · Trine</title></svelte:head>

<header>
  <h1>{title}</h1>
  <span class="grow"></span>
  {#if canRun && !showsTraffic}
    <div class="tabs" role="group" aria-label={t('compare.size')}>
      {#each SIZES as n}<button
          aria-pressed={n === nodes}
          onclick={() => (location.hash = compareLink({ nodes: n, network }))}
        >
          {t('compare.nodes', { n })}
        </button>{/each}
    </div>
    <div class="tabs" role="group" aria-label={t('compare.network')}>
      {#each NETWORKS as each}<button
          aria-pressed={each === network}
          onclick={() => (location.hash = compareLink({ nodes, network: each }))}
        >
          {t(`compare.${each}`)}
        </button>{/each}
    </div>
  {:else if !showsTraffic}<small>{t('compare.nodes', { n: nodes })} · {t(`compare.${network}`)}</small>{/if}
  <div class="tabs" role="group" aria-label={t('compare.view')}>
    <button aria-pressed={!showsTraffic} onclick={() => router.update({ view: '' })}>{t('compare.faults')}</button>
    <button aria-pressed={showsTraffic} onclick={() => router.update({ view: 'traffic' })}>
      {t('compare.traffic')}
    </button>
  </div>
</header>
{#if showsTraffic}
  <Traffic sizes={comparison.traffic} />
{:else}
  <div id="page">
    {#if failures.length > 0}<Failure title={t('error.failures', { n: failures.length })} lines={failures} />{/if}
    <div class="axis">
      <p>{t('compare.workload')}</p>
      <label>
        <input
          type="checkbox"
          bind:checked={showsStaleReads, (isOn) => router.update({ reads: isOn ? 'stale' : '' })}
        />
        {t('compare.fallback')}
      </label>
    </div>
    {#if showsStaleReads()}<p>{t('compare.about_fallback')}</p>{/if}
    <div class="axis">
      <small>{t('compare.axis', { length, from, until })}</small>
      <Key
        items={[
          ['accepted', 'compare.accepted'],
          ['stale', 'compare.stale'],
          ['refused', 'compare.refused'],
        ]}
      />
    </div>
    <Matrix comparison={shown} current={fault} advised={advice} />
    <div class="below">
      <Measures comparison={shown} {fault} advised={advice} />
      <Questions bind:answers {advice} {stories} />
    </div>
  </div>
{/if}
<footer class="command">
  <span aria-hidden="true">$</span><code>
    trine lab compare --nodes {nodes} --network {network}{showsStaleReads() ? ' --stale-reads' : ''}
  </code>
</footer>

<style>
  #page {
    gap: var(--s1);
  }
  .axis {
    display: flex;
    flex-wrap: wrap;
    justify-content: space-between;
    gap: 0 var(--s4);
  }
  label {
    display: flex;
    flex-direction: row;
    align-items: center;
    gap: var(--s2);
    min-height: 24px;
  }
  .below {
    display: grid;
    grid-template-columns: minmax(0, 1fr) 360px;
    gap: var(--s4) var(--s6);
    padding-top: var(--s3);
    border-top: 1px solid var(--line);
  }
  @media (max-width: 1500px) {
    .below {
      grid-template-columns: minmax(0, 1fr);
    }
  }
  @media (max-width: 760px) {
    .command {
      display: none;
    }
  }
</style>
