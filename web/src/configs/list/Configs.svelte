<script lang="ts">
  import { get, problemOf, send } from '../../api/client'
  import { PagedList } from '../../api/paged_list.svelte'
  import type { ConfigSummary, ImportResult, List, Problem } from '../../api/types'
  import Dialog from '../../components/Dialog.svelte'
  import Empty from '../../components/Empty.svelte'
  import FilterField from '../../components/FilterField.svelte'
  import GroupFilter from '../../components/GroupFilter.svelte'
  import ImportConfigs from './ImportConfigs.svelte'
  import ImportReport from './ImportReport.svelte'
  import LongList from '../../components/LongList.svelte'
  import LongName from '../../components/LongName.svelte'
  import Page from '../../components/Page.svelte'
  import ProblemView from '../../components/ProblemView.svelte'
  import RemainingGrays from './RemainingGrays.svelte'
  import Row from '../../components/Row.svelte'
  import Say from '../../components/Say.svelte'
  import Skeleton from '../../components/Skeleton.svelte'
  import Table from '../../components/Table.svelte'
  import { clock } from '../../lib/clock.svelte'
  import { showCommand } from '../../lib/command.svelte'
  import { CONFIG_TYPES, typeOf } from '../config_types'
  import { download } from '../../lib/download'
  import { ago } from '../../lib/format'
  import { t as importText } from './import_text'
  import { rights } from '../../lib/me.svelte'
  import { notify } from '../../lib/notice.svelte'
  import { listCommand } from '../../lib/page_commands'
  import { link, router } from '../../lib/router.svelte'
  import { Seen } from '../../lib/seen'
  import { configSubject } from '../../lib/subjects'
  import { t } from '../../lib/text'

  const contains = $derived(router.route.query.get('contains') ?? '')
  const sort = $derived(router.route.query.get('sort') ?? '')
  const query = $derived({
    namespace: router.namespace,
    group: router.route.query.get('group') || undefined,
    contains: contains || undefined,
  })
  const isFiltered = $derived(Boolean(query.group ?? query.contains))
  const sorted = $derived({ ...query, sort: sort || undefined })
  const list = new PagedList<ConfigSummary>((page, signal) =>
    get<List<ConfigSummary>>('v1/configs', { ...sorted, ...page, listeners: true }, signal),
  )

  let dialog = $state<'create' | 'import'>()
  let report = $state.raw<ImportResult>()
  let problem = $state.raw<Problem>()

  async function create(group: string, dataId: string, type: string) {
    await new Seen(configSubject({ namespace: router.namespace, group, data_id: dataId })).checkIsNew()
    location.hash = link('config', [group, dataId], { type })
  }

  async function save() {
    problem = undefined
    try {
      const response = await send('GET', 'v1/config-archive', { query, isLong: true })
      download(`${router.namespace}-configs${isFiltered ? '-filtered' : ''}.zip`, await response.blob())
    } catch (error) {
      problem = problemOf(error)
    }
  }

  function imported(result: ImportResult) {
    const { published, unchanged = 0, failed, skipped, unrecognized } = result
    if (failed.length + skipped.length + unrecognized.length > 0) report = result
    else notify(importText('import.done', { n: published - unchanged, unchanged }))
    list.reload()
  }

  function reach({ listeners = 0, behind = 0 }: ConfigSummary): string {
    if (listeners === 0) return t('configs.no_listeners')
    return behind === 0 ? t('configs.all_current', { n: listeners }) : t('configs.behind', { n: behind, of: listeners })
  }

  showCommand(() => listCommand('config', sorted))
</script>

<Page title={t('nav.configs')} fills>
  <div class="tools">
    <FilterField bind:value={() => contains, (text) => router.update({ contains: text })} label={t('configs.find')} />
    <GroupFilter rows={list.latest?.items} />
    <select bind:value={() => sort, (sort) => router.update({ sort })} aria-label={t('services.sort')}>
      <option value="">{t('services.by_name')}</option>
      <option value="changed">{t('services.by_change')}</option>
    </select>
    <span class="grow"></span>
    {#if rights.configs}<button class="button" onclick={() => (dialog = 'import')}>{t('configs.import')}</button>{/if}
    <button class="button" onclick={save}>
      {isFiltered ? t('configs.export_matches', { n: list.latest?.count ?? '…' }) : t('configs.export')}
    </button>
    {#if rights.configs}<button class="button strong" onclick={() => (dialog = 'create')}>
        {t('configs.new')}
      </button>{:else}<span class="quiet">{t('access.reader')}</span>{/if}
  </div>
  <p class="related">
    <a href={link('compare')}>{t('nav.compare')}</a>
    <a href={link('search', [], { text: contains })}>{t('nav.search')}</a>
    <a href={link('deleted', [], contains ? { contains } : {})}>{t('configs.deleted')}</a>
  </p>
  <RemainingGrays />
  {#if problem ?? list.problem}<ProblemView problem={(problem ?? list.problem)!} retry={list.reload} />{/if}
  {#if list.latest?.count === 0 && isFiltered}
    <Empty title={t('configs.nothing')}>
      {#snippet why()}<Say
          text={query.group ? 'list.nothing_in_group' : 'services.nothing_why'}
          values={{ text: { bold: query.group ?? contains } }}
        />{/snippet}
      <button class="button" onclick={() => router.update({ contains: '', group: '' })}>{t('services.clear')}</button>
    </Empty>
  {:else if list.latest?.count === 0}
    <Empty title={t('configs.empty')} why={t('configs.empty_why')} />
  {:else}
    <Table
      kind="configs"
      label={t('nav.configs')}
      rows={list.latest?.count}
      columns={[
        { text: 'Data ID' },
        { text: t('head.group') },
        { text: t('head.format') },
        { text: t('config.listeners') },
        { text: t('head.revision'), isEnd: true },
        { text: t('config.published'), isEnd: true },
      ]}
    >
      {#if list.latest}
        <LongList {list} filter={JSON.stringify(sorted)}>
          {#snippet row(config: ConfigSummary, index: number)}
            <Row {index} href={link('config', [config.group, config.data_id])}>
              {#snippet name()}<LongName text={config.data_id} />{/snippet}
              <span role="cell" class="quiet">{config.group}</span>
              <span role="cell" class="quiet">{config.type}</span>
              <span role="cell" class={config.behind ? 'warn' : 'quiet'}>{reach(config)}</span>
              <span role="cell" class="end mono quiet">{config.revision}</span>
              <span role="cell" class="end quiet">{config.modified_by} {ago(config.modified_at, clock.now)}</span>
            </Row>
          {/snippet}
        </LongList>
      {:else if !list.problem}<Skeleton />{/if}
    </Table>
  {/if}
</Page>

{#if dialog === 'create'}
  {let dataId = $state('')}
  {let group = $state('DEFAULT_GROUP')}
  {let type = $derived(typeOf(dataId.trim()))}
  <Dialog
    namespace={router.namespace}
    title={t('configs.new')}
    action={t('configs.write')}
    submit={() => create(group.trim(), dataId.trim(), type)}
    close={() => (dialog = undefined)}
  >
    <label>Data ID<input bind:value={dataId} required spellcheck="false" placeholder="order-service.yaml" /></label>
    <label>{t('head.group')}<input bind:value={group} required spellcheck="false" /></label>
    <label>
      {t('head.format')}<select bind:value={type}>
        {#each CONFIG_TYPES as name (name)}
          <option>{name}</option>
        {/each}
      </select>
    </label>
  </Dialog>
{:else if dialog === 'import'}<ImportConfigs close={() => (dialog = undefined)} done={imported} />
{:else if report}<ImportReport result={report} close={() => (report = undefined)} />{/if}

<style>
  .related {
    display: flex;
    flex-wrap: wrap;
    gap: var(--s1) var(--s5);
    color: var(--ink-2);
    font: var(--t-row);
    text-underline-offset: 3px;
  }
  :global(.configs .line) {
    grid-template-columns: minmax(0, 1fr) 140px 90px 170px 80px 150px;
  }
  @media (max-width: 1080px) {
    :global(.configs .line) {
      grid-template-columns: minmax(0, 1fr) 170px 80px 130px;
    }
    :global(.configs .line > :is(:nth-child(2), :nth-child(3))) {
      display: none;
    }
  }
  @media (max-width: 760px) {
    :global(.configs .line) {
      grid-template-columns: minmax(0, 1fr) 110px;
    }
    :global(.configs .line > :is(:nth-child(4), :nth-child(5))) {
      display: none;
    }
  }
</style>
