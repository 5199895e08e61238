<!-- What has changed in the configs of a namespace: one row for each publish or approved request. -->
<script lang="ts">
  import { get } from '../../api/client'
  import { Loader } from '../../api/load.svelte'
  import type { ChangeSet, ChangeSets } from '../../api/types'
  import Empty from '../../components/Empty.svelte'
  import FilterField from '../../components/FilterField.svelte'
  import GroupFilter from '../../components/GroupFilter.svelte'
  import Page from '../../components/Page.svelte'
  import ProblemView from '../../components/ProblemView.svelte'
  import Row from '../../components/Row.svelte'
  import Skeleton from '../../components/Skeleton.svelte'
  import Table from '../../components/Table.svelte'
  import Tabs from '../../components/Tabs.svelte'
  import { t } from './change_text'
  import { curl, showCommand, trine } from '../../lib/command.svelte'
  import { time } from '../../lib/format'
  import { listOptions } from '../../lib/page_commands'
  import { link, router } from '../../lib/router.svelte'
  import { t as commonText } from '../../lib/text'

  const INTERVAL_MS = 5000
  const HOUR_MS = 3_600_000
  const PERIODS = [
    { value: '1h', hours: 1 },
    { value: '24h', hours: 24 },
    { value: '7d', hours: 7 * 24 },
    { value: '30d', hours: 30 * 24 },
  ] as const

  const period = $derived(PERIODS.find(({ value }) => value === router.route.query.get('since')) ?? PERIODS[0])
  const contains = $derived(router.route.query.get('contains') ?? '')
  const group = $derived(router.route.query.get('group') ?? '')
  const filters = $derived({ namespace: router.namespace, group: group || undefined, contains: contains || undefined })
  /** The revision below which the page starts. Other filters start with the newest change again. */
  let before = $derived.by((): number | undefined => void [filters, period])

  function query() {
    // The last hour is the server's default, which does not depend on the browser's clock.
    const since = period.value === '1h' ? undefined : new Date(Date.now() - period.hours * HOUR_MS).toISOString()
    return { ...filters, since, before }
  }

  const changes = new Loader((signal) => get<ChangeSets>('v1/config-changes', query(), signal), INTERVAL_MS)

  /** Why the change was made, or else what it did. */
  function title({ note, bypass_reason, configs }: ChangeSet): string {
    const operations = new Set(configs.map(({ operation }) => t(`change.${operation}`)))
    return note || bypass_reason || [...operations].join(' · ')
  }

  function configNames({ configs }: ChangeSet): string {
    const names = configs.map(({ data_id, gray }) => (gray ? `${data_id} (${gray})` : data_id))
    return names.length === 1 ? names[0] : t('changes.several', { n: names.length, names: names.join(', ') })
  }

  showCommand(() => ({
    cli: trine('config changes', [], ['--since', period.value, ...listOptions(filters)]),
    curl: curl('v1/config-changes', query()),
  }))
</script>

<Page title={commonText('nav.changes')} detail={router.namespace}>
  <div class="tools">
    <FilterField
      bind:value={() => contains, (text) => router.update({ contains: text })}
      label={commonText('configs.find')}
    />
    <GroupFilter rows={changes.data?.items.flatMap(({ configs }) => configs)} />
    <Tabs
      bind:chosen={() => period.value, (since) => router.update({ since })}
      label={t('changes.period')}
      choices={PERIODS.map(({ value }) => ({ value, text: t(`changes.${value}`) }))}
    />
  </div>
  {#if changes.problem}<ProblemView problem={changes.problem} retry={changes.reload} />
  {:else if changes.data?.items.length === 0}
    <Empty title={t(contains || group ? 'changes.no_match' : 'changes.none')} why={t('changes.none_why')}>
      {#if period.value !== '30d'}
        <button class="button" onclick={() => router.update({ since: '30d' })}>{t('changes.earlier')}</button>
      {/if}
    </Empty>
  {:else if changes.data}
    <Table
      kind="change-sets"
      label={commonText('nav.changes')}
      columns={[
        { text: t('change.one') },
        { text: commonText('nav.configs') },
        { text: t('change.author') },
        { text: t('change.approved_by') },
        { text: t('change.time'), isEnd: true },
      ]}
    >
      {#each changes.data.items as change}
        <Row href={link('change', [String(change.revision)])}>
          {#snippet name()}<span>
              <span class="mono quiet">{change.revision}</span> <bdi>{title(change)}</bdi>
            </span>{/snippet}
          <span role="cell">{configNames(change)}</span>
          <span role="cell">{change.modified_by}</span>
          <span role="cell" class={{ warn: change.bypass_reason }}>
            {change.bypass_reason ? t('change.bypassed') : change.approved_by}
          </span>
          <span role="cell" class="end quiet">{time(change.modified_at)}</span>
        </Row>
      {/each}
    </Table>
  {:else}<Skeleton />{/if}
  {#if before || changes.data?.before}
    <p class="acts">
      <button class="button" disabled={!before} onclick={() => (before = undefined)}>{t('changes.newest')}</button>
      <button class="button" disabled={!changes.data?.before} onclick={() => (before = changes.data?.before)}>
        {t('changes.older')}
      </button>
    </p>
  {/if}
</Page>

<style>
  bdi {
    margin-left: var(--s1);
  }
  :global(.change-sets .line) {
    grid-template-columns: minmax(0, 3fr) minmax(0, 3fr) minmax(0, 1fr) 120px 110px;
  }
  /* On a phone, a row has three lines instead of fewer facts. */
  @media (max-width: 760px) {
    :global(.change-sets .line) {
      grid-template-columns: repeat(3, minmax(0, 1fr));
      column-gap: var(--s1);
      padding-block: var(--s2);
    }
    :global(.change-sets .line > :nth-child(-n + 2)) {
      grid-column: 1 / -1;
    }
  }
</style>
