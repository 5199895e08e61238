<!-- Breaks the cluster of `trine dev`, like `trine lab`. -->
<script lang="ts">
  import { problemOf } from '../api/client'
  import { ALWAYS, Loader } from '../api/load.svelte'
  import type { Problem } from '../api/types'
  import {
    changeFaults,
    DEV_STATES,
    devCluster,
    type FaultChange,
    FAULTS_INTERVAL_MS,
    readFaults,
  } from '../lib/faults.svelte'
  import { t } from '../lib/text'
  import NodeName from './NodeName.svelte'
  import ProblemView from './ProblemView.svelte'

  const faults = new Loader(readFaults, FAULTS_INTERVAL_MS, ALWAYS)
  const names = $derived(faults.data?.nodes.map(({ node }) => node) ?? [])
  const isCut = (from: string, to: string) => faults.data!.cut.some(([a, b]) => a === from && b === to)
  /** Both directions of a link share one entry. */
  const cuts = $derived(faults.data?.cut.filter(([from, to]) => !isCut(to, from) || from < to) ?? [])

  let problem = $state.raw<Problem>()
  let from = $state(0)
  let to = $state(1)
  let isOneWay = $state(false)

  async function change(change: FaultChange) {
    const endsOwnNode = (change.action === 'stop' || change.action === 'kill') && change.node === devCluster.ownNode
    problem = undefined
    try {
      await changeFaults(change)
    } catch (error) {
      problem = problemOf(error)
    }
    // A killed node cannot answer any more.
    if (endsOwnNode && (!problem || problem.status === 0)) location.assign(devCluster.pageAtLab)
    else faults.reload()
  }

  function cut(event: SubmitEvent) {
    event.preventDefault()
    void change({ action: 'cut', nodes: [names[from], names[to]], one_way: isOneWay })
  }
</script>

{#snippet act(text: string, subject: string, what: FaultChange)}
  <button class="button" aria-label="{text} {subject}" onclick={() => change(what)}>{text}</button>
{/snippet}

{#if faults.data}
  <section aria-labelledby="faults">
    <h2 id="faults">{t('faults.title')}</h2>
    <p class="quiet">{t('faults.why')}</p>
    {#if problem}<ProblemView {problem} />{/if}
    <ul>
      {#each faults.data.nodes as { node, state } (node)}
        <li>
          <NodeName {node} />
          <span class={{ warn: state !== 'running' }}>{t(DEV_STATES[state])}</span>
          <span class="acts">
            {#if state === 'running'}
              {#if names.length > 1}{@render act(t('faults.split'), node, { action: 'split', nodes: [node] })}{/if}
              {@render act(t('faults.stop'), node, { action: 'stop', node })}
              {@render act(t('faults.kill'), node, { action: 'kill', node })}
            {:else if state !== 'stopping'}{@render act(t('faults.start'), node, { action: 'start', node })}{/if}
          </span>
        </li>
      {/each}
      {#each cuts as [a, b] (`${a} ${b}`)}
        {const link = $derived(`${a} ${isCut(b, a) ? '↔' : '→'} ${b}`)}
        <li>
          <span>{link}</span>
          <span class="warn">{t('faults.is_cut')}</span>
          <span class="acts">{@render act(t('faults.heal'), link, { action: 'heal', nodes: [a, b] })}</span>
        </li>
      {/each}
    </ul>
    {#if names.length > 1}
      <form class="tools" onsubmit={cut}>
        <select aria-label={t('faults.from')} bind:value={from}>
          {#each names as name, at (name)}
            <option value={at}>{name}</option>
          {/each}
        </select>
        <span aria-hidden="true">{isOneWay ? '→' : '↔'}</span>
        <select aria-label={t('faults.to')} bind:value={to}>
          {#each names as name, at (name)}
            <option value={at}>{name}</option>
          {/each}
        </select>
        <label class="acts"><input type="checkbox" bind:checked={isOneWay} />{t('faults.one_way')}</label>
        <button class="button" disabled={from === to}>{t('faults.cut')}</button>
        <button class="button" type="button" disabled={cuts.length === 0} onclick={() => change({ action: 'heal' })}>
          {t('faults.heal_all')}
        </button>
      </form>
    {/if}
  </section>
{/if}

<style>
  section {
    display: grid;
    gap: var(--s2);
    font: var(--t-row);
  }
  ul {
    margin: 0;
    padding: 0;
    list-style: none;
  }
  li {
    display: grid;
    grid-template-columns: 110px 90px minmax(0, 1fr);
    align-items: center;
    gap: var(--s2);
    min-height: 40px;
    padding-block: var(--s1);
    border-bottom: 1px solid var(--line);
  }
  @media (max-width: 760px) {
    li {
      grid-template-columns: 64px 64px minmax(0, 1fr);
    }
  }
</style>
