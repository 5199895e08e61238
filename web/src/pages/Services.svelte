<script lang="ts">
  import { get, path, send } from '../api/client'
  import { allItems } from '../api/lists'
  import { Loader } from '../api/load.svelte'
  import { PagedList } from '../api/paged_list.svelte'
  import type { DrainedInstance, ServiceList, ServiceSummary } from '../api/types'
  import CodeBlock from '../components/CodeBlock.svelte'
  import Dialog from '../components/Dialog.svelte'
  import Empty from '../components/Empty.svelte'
  import FilterField from '../components/FilterField.svelte'
  import GroupFilter from '../components/GroupFilter.svelte'
  import Health from '../components/Health.svelte'
  import LongList from '../components/LongList.svelte'
  import LongName from '../components/LongName.svelte'
  import NodeName from '../components/NodeName.svelte'
  import Page from '../components/Page.svelte'
  import ProblemView from '../components/ProblemView.svelte'
  import Row from '../components/Row.svelte'
  import Say from '../components/Say.svelte'
  import Skeleton from '../components/Skeleton.svelte'
  import Table from '../components/Table.svelte'
  import Tabs from '../components/Tabs.svelte'
  import { clock } from '../lib/clock.svelte'
  import { showCommand } from '../lib/command.svelte'
  import { devCluster } from '../lib/faults.svelte'
  import { ago, count } from '../lib/format'
  import { rights } from '../lib/me.svelte'
  import { listCommand } from '../lib/page_commands'
  import { link, router } from '../lib/router.svelte'
  import { t } from '../lib/text'

  const INTERVAL_MS = 5000

  const contains = $derived(router.route.query.get('contains') ?? '')
  const chosen = $derived(router.route.query.get('state') ?? '')
  const sort = $derived(router.route.query.get('sort') ?? '')
  const query = $derived({
    namespace: router.namespace,
    group: router.route.query.get('group') || undefined,
    contains: contains || undefined,
    state: chosen || undefined,
    sort: sort || undefined,
  })
  const list = new PagedList<ServiceSummary, ServiceList>((page, signal) =>
    get<ServiceList>('v1/services', { ...query, ...page }, signal),
  )
  const states = $derived(list.latest?.states)

  const { namespace } = router
  const drained = new Loader((signal) => allItems<DrainedInstance>('v1/drains', signal, { namespace }), INTERVAL_MS)
  /** The list counts disabled instances as healthy. */
  const disabled = $derived.by(() => {
    const counts = new Map<string, number>()
    for (const { group, service, present } of drained.data ?? []) {
      const key = `${group}@@${service}`
      if (present) counts.set(key, (counts.get(key) ?? 0) + 1)
    }
    return counts
  })

  let isCreating = $state(false)

  async function create(group: string, name: string) {
    await send('PUT', path`v1/services/${name}`, { query: { namespace: router.namespace, group } })
    location.hash = link('service', [group, name])
  }

  showCommand(() => listCommand('service', query))
</script>

<Page title={t('nav.services')} fills>
  <div class="tools">
    <FilterField bind:value={() => contains, (text) => router.update({ contains: text })} label={t('services.find')} />
    <GroupFilter rows={list.latest?.items} />
    <select
      value={sort}
      onchange={(event) => router.update({ sort: event.currentTarget.value })}
      aria-label={t('services.sort')}
    >
      <option value="">{t('services.by_name')}</option>
      <option value="changed">{t('services.by_change')}</option>
      <option value="instances">{t('services.by_instances')}</option>
    </select>
    <span class="grow"></span>
    {#if rights.services}<button class="button" onclick={() => (isCreating = true)}>
        {t('services.new')}
      </button>{:else}<span class="quiet">{t('access.reader')}</span>{/if}
  </div>
  <Tabs
    bind:chosen={() => chosen, (value) => router.update({ state: value })}
    label={t('services.states')}
    choices={[
      { value: '', text: t('services.all'), count: states?.all },
      { value: 'unhealthy', text: t('services.unhealthy'), count: states?.unhealthy },
      { value: 'empty', text: t('services.without'), count: states?.empty },
      { value: 'differs', text: t('services.differing') },
    ]}
  />
  {#if list.problem}<ProblemView problem={list.problem} retry={list.reload} />
  {:else if drained.problem}<ProblemView problem={drained.problem} retry={drained.reload} />{/if}
  {#if list.latest?.more_differences}
    <p class="notice"><span>{t('services.more_differences')}</span></p>
  {/if}
  {#if chosen === 'differs' && list.latest?.silent}
    <p class="notice">
      <span><Say text="services.not_compared" values={{ nodes: { nodes: list.latest.silent } }} /></span>
    </p>
  {/if}
  {#if list.latest?.count === 0 && (contains || query.group)}
    <Empty title={t('services.nothing')}>
      {#snippet why()}<Say
          text={query.group ? 'list.nothing_in_group' : 'services.nothing_why'}
          values={{ text: { bold: query.group ?? contains } }}
        />{/snippet}
      <button class="button" onclick={() => router.update({ contains: '', group: '' })}>{t('services.clear')}</button>
    </Empty>
  {:else if list.latest?.count === 0 && chosen}
    <Empty title={t(chosen === 'differs' ? 'services.same' : 'services.nothing')}>
      <button class="button" onclick={() => router.update({ state: '' })}>{t('services.clear')}</button>
    </Empty>
  {:else if list.latest?.count === 0}
    <Empty title={t('services.empty')} why={t('services.empty_why')}>
      <CodeBlock text="spring.cloud.nacos.server-addr={devCluster.apis?.join(',') ?? location.host}" />
    </Empty>
  {:else}
    <Table
      kind="services"
      label={t('nav.services')}
      rows={list.latest?.count}
      columns={[
        { text: t('head.service') },
        { text: t('head.group') },
        { text: t('head.healthy') },
        { text: t('service.subscribers'), isEnd: true },
        { text: t(chosen === 'differs' ? 'services.differs_on' : 'head.changed'), isEnd: true },
      ]}
    >
      {#if list.latest}
        <LongList {list} filter={JSON.stringify(query)}>
          {#snippet row(service: ServiceSummary, index: number)}
            {const off = $derived(disabled.get(`${service.group}@@${service.name}`) ?? 0)}
            <Row {index} href={link('service', [service.group, service.name])}>
              {#snippet name()}<LongName text={service.name} />{/snippet}
              <span role="cell" class="quiet">{service.group}</span>
              <span role="cell" class="well">
                {#if service.instances > 0 && off >= service.instances}<span class="bad">
                    {t('services.all_disabled')}
                  </span>
                {:else if service.instances > 0}
                  <Health {...service} /><b class={{ bad: service.healthy < service.instances }}>
                    {service.healthy}
                  </b><small>/ {service.instances}</small>
                {:else}<span class="quiet">{t('services.no_instances')}</span>{/if}
              </span>
              <span role="cell" class="end">
                {#if service.callers > 0}{count(service.callers)}{:else}<span class="quiet">–</span>{/if}
              </span>
              <span role="cell" class="end quiet">
                {#if service.differs_on}{#each service.differs_on as node (node)}<NodeName
                      {node}
                    />{' '}{/each}{:else}{ago(service.changed_at, clock.now)}{/if}
              </span>
            </Row>
          {/snippet}
        </LongList>
      {:else if !list.problem}<Skeleton />{/if}
    </Table>
  {/if}
</Page>

{#if isCreating}
  {let name = $state('')}
  {let group = $state('DEFAULT_GROUP')}
  <Dialog
    namespace={router.namespace}
    title={t('services.new')}
    action={t('act.create')}
    submit={() => create(group.trim(), name.trim())}
    close={() => (isCreating = false)}
  >
    <p>{t('services.new_why')}</p>
    <label>{t('head.service')}<input bind:value={name} required spellcheck="false" /></label>
    <label>{t('head.group')}<input bind:value={group} required spellcheck="false" /></label>
  </Dialog>
{/if}

<style>
  :global(.services .line) {
    grid-template-columns: minmax(0, 1fr) 160px 180px 90px 110px;
  }
  @media (max-width: 1080px) {
    :global(.services .line) {
      grid-template-columns: minmax(0, 1fr) 130px 170px 90px;
    }
    :global(.services .line > :nth-child(4)) {
      display: none;
    }
  }
  @media (max-width: 760px) {
    :global(.services .line) {
      grid-template-columns: minmax(0, 1fr) 116px;
    }
    :global(.services .line > :is(:nth-child(2), :nth-child(5))) {
      display: none;
    }
  }
</style>
