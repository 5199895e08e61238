<script lang="ts">
  import { get } from '../api/client'
  import { PagedList } from '../api/paged_list.svelte'
  import type { ServiceList, ServiceSummary } from '../api/types'
  import CodeBlock from '../components/CodeBlock.svelte'
  import Empty from '../components/Empty.svelte'
  import FilterField from '../components/FilterField.svelte'
  import GroupFilter from '../components/GroupFilter.svelte'
  import Health from './Health.svelte'
  import LongList from '../components/LongList.svelte'
  import LongName from '../components/LongName.svelte'
  import NodeName from '../components/NodeName.svelte'
  import Page from '../components/Page.svelte'
  import ProblemView from '../components/ProblemView.svelte'
  import ReloadNotice from '../components/ReloadNotice.svelte'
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

  let isCreating = $state(false)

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
      { value: 'not-serving', text: t('services.not_serving'), count: states?.not_serving },
      { value: 'empty', text: t('services.without'), count: states?.empty },
      { value: 'differs', text: t('services.differing') },
    ]}
  />
  {#if list.problem}<ProblemView problem={list.problem} retry={list.reload} />{/if}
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
        { text: t('head.serving') },
        { text: t('service.subscribers'), isEnd: true },
        { text: t(chosen === 'differs' ? 'services.differs_on' : 'head.changed'), isEnd: true },
      ]}
    >
      {#if list.latest}
        <LongList {list} filter={JSON.stringify(query)}>
          {#snippet row(service: ServiceSummary, index: number)}
            {const serving = $derived(service.serving ?? service.healthy)}
            <Row {index} href={link('service', [service.group, service.name])}>
              {#snippet name()}<LongName text={service.name} />{/snippet}
              <span role="cell" class="quiet">{service.group}</span>
              <span role="cell" class="well">
                {#if service.instances > 0}
                  <Health instances={service.instances} healthy={serving} /><b
                    class={{ bad: serving < service.instances }}
                  >
                    {serving}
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
  {#await import('./CreateService.svelte') then { default: CreateService }}
    <CreateService close={() => (isCreating = false)} />
  {:catch}<ReloadNotice />{/await}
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
