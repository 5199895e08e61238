<script lang="ts">
  import { get } from '../../api/client'
  import { live } from '../../api/live.svelte'
  import { Loader } from '../../api/load.svelte'
  import type { NamespaceComparison, SelectedConfig } from '../../api/types'
  import ConfigDifference from './ConfigDifference.svelte'
  import Empty from '../../components/Empty.svelte'
  import FilterField from '../../components/FilterField.svelte'
  import Page from '../../components/Page.svelte'
  import Pager from '../../components/Pager.svelte'
  import ProblemView from '../../components/ProblemView.svelte'
  import Promotion from './Promotion.svelte'
  import Skeleton from '../../components/Skeleton.svelte'
  import { showCommand } from '../../lib/command.svelte'
  import { t } from '../../lib/environment_text'
  import { count } from '../../lib/format'
  import { compareCommand, promoteCommand } from '../../lib/page_commands'
  import { link, router } from '../../lib/router.svelte'
  import { nameOf, Selection } from '../../lib/selection.svelte'
  import { t as common } from '../../lib/text'

  const LIMIT = 25

  const from = router.namespace
  const to = $derived(router.route.query.get('to') ?? '')
  const contains = $derived(router.route.query.get('contains') ?? '')
  const offset = $derived(Number(router.route.query.get('offset')))
  const showsAll = $derived(router.route.query.get('all') === 'true')
  const query = $derived({ from, to, contains: contains || undefined, fold: !showsAll })
  const isChosen = $derived(to !== '' && to !== from)
  const change = (values: Record<string, string>) => router.update({ offset: '', ...values })

  /** Kept across pages and filters. */
  let selection = $state.raw(new Selection())
  let isPreviewing = $state(false)

  const comparison = new Loader((signal) =>
    isChosen ? get<NamespaceComparison>('v1/config-comparison', { ...query, offset, limit: LIMIT }, signal) : undefined,
  )
  const promotable = $derived(comparison.data?.items.filter(({ exists_in }) => exists_in !== 'target') ?? [])

  function select(config: SelectedConfig, isSelected: boolean) {
    if (!isSelected) selection.remove(config)
    else if (!selection.has(config)) selection.add(config)
  }

  function startOver(target: string) {
    selection = new Selection()
    isPreviewing = false
    change({ to: target })
    comparison.data = undefined
    comparison.reload()
  }

  showCommand(() =>
    isPreviewing
      ? promoteCommand(from, to, selection.configs, selection.choices, selection.all)
      : compareCommand({ ...query, to: to || 'TARGET' }),
  )
</script>

{#snippet namespaces(except?: string)}
  {#each live.namespaces.filter(({ id }) => id !== except) as { id, name } (id)}
    <option value={id}>{name === id ? id : `${name} (${id})`}</option>
  {/each}
{/snippet}

<Page title={common('nav.compare')} up={{ href: link('configs'), text: common('nav.configs') }}>
  {#if isPreviewing}
    {#key to}<Promotion {from} {to} {selection} done={() => startOver(to)} back={() => (isPreviewing = false)} />{/key}
  {:else}
    <div class="tools">
      <label>
        {t('compare.from')}
        <select bind:value={() => from, (namespace) => change({ namespace, to: namespace === to ? from : to })}>
          {@render namespaces()}
        </select>
      </label>
      <label>
        {t('compare.to')}
        <select bind:value={() => to, startOver}>
          <option value="">{t('compare.choose')}</option>{@render namespaces(from)}
        </select>
      </label>
      <FilterField bind:value={() => contains, (contains) => change({ contains })} label={common('configs.find')} />
      <label>
        <input type="checkbox" bind:checked={() => showsAll, (isOn) => change({ all: isOn ? 'true' : '' })} />
        {t('compare.all')}
      </label>
    </div>
    {#if !isChosen}<p class="lead">{t('compare.hint')}</p>
    {:else if comparison.problem}<ProblemView problem={comparison.problem} retry={comparison.reload} />
    {:else if comparison.data}
      {const { items, equal, folded, forbidden, count: total } = $derived(comparison.data)}
      {#if forbidden > 0}<p class="notice">{t('compare.forbidden', { n: count(forbidden) })}</p>{/if}
      <div class="tools">
        <p>
          {t('compare.summary', { n: count(total), equal: count(equal) })}
          {#if folded}<span class="quiet">{t('compare.folded', { n: count(folded) })}</span>{/if}
        </p>
        <span class="grow"></span>
        <button
          class="button"
          disabled={promotable.length === 0}
          onclick={() => promotable.forEach((config) => select(config, true))}
        >
          {t('compare.select_page')}
        </button>
        <button class="button strong" disabled={selection.configs.length === 0} onclick={() => (isPreviewing = true)}>
          {t('compare.preview', { n: selection.configs.length })}
        </button>
      </div>
      <ul class="list">
        {#each items as difference (nameOf(difference))}
          <li>
            <label>
              <input
                type="checkbox"
                disabled={difference.exists_in === 'target'}
                bind:checked={() => selection.has(difference), (isOn) => select(difference, isOn)}
              />
              <span><b>{difference.data_id}</b> <small>{difference.group}</small></span>
            </label>
            <ConfigDifference {difference} {from} {to} />
          </li>
        {/each}
      </ul>
      {#if total === 0}<Empty title={t('compare.nothing')} />{/if}
      <Pager bind:offset={() => offset, (next) => change({ offset: String(next) })} limit={LIMIT} {total} />
    {:else}<Skeleton />{/if}
  {/if}
</Page>

<style>
  label {
    display: flex;
    align-items: baseline;
    gap: var(--s2);
    font: var(--t-row);
  }
  .tools label {
    align-items: center;
  }
  select {
    max-width: 200px;
  }
  input {
    accent-color: var(--ink);
  }
  li {
    display: grid;
    grid-template-columns: 240px minmax(0, 1fr);
    align-items: baseline;
    gap: var(--s1) var(--s4);
    padding: var(--s2);
    border-bottom: 1px solid var(--line);
    overflow-wrap: anywhere;
  }
  b {
    display: block;
    font-weight: 600;
  }
  @media (max-width: 1080px) {
    li {
      grid-template-columns: minmax(0, 1fr);
    }
  }
</style>
