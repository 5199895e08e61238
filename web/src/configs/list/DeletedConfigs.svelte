<script lang="ts">
  import { get } from '../../api/client'
  import { PagedList } from '../../api/paged_list.svelte'
  import type { DeletedConfig, List } from '../../api/types'
  import Empty from '../../components/Empty.svelte'
  import FilterField from '../../components/FilterField.svelte'
  import GroupFilter from '../../components/GroupFilter.svelte'
  import LongList from '../../components/LongList.svelte'
  import LongName from '../../components/LongName.svelte'
  import Page from '../../components/Page.svelte'
  import ProblemView from '../../components/ProblemView.svelte'
  import Row from '../../components/Row.svelte'
  import Skeleton from '../../components/Skeleton.svelte'
  import Table from '../../components/Table.svelte'
  import { curl, showCommand, trine } from '../../lib/command.svelte'
  import { time } from '../../lib/format'
  import { listOptions } from '../../lib/page_commands'
  import { link, router } from '../../lib/router.svelte'
  import { t } from '../../lib/text'

  const contains = $derived(router.route.query.get('contains') ?? '')
  const query = $derived({
    namespace: router.namespace,
    group: router.route.query.get('group') || undefined,
    contains: contains || undefined,
  })
  const list = new PagedList<DeletedConfig>((page, signal) =>
    get<List<DeletedConfig>>('v1/deleted-configs', { ...query, ...page }, signal),
  )

  showCommand(() => ({
    cli: trine('config deleted', [], listOptions(query)),
    curl: curl('v1/deleted-configs', query),
  }))
</script>

<Page
  title={t('configs.deleted')}
  detail={router.namespace}
  up={{ href: link('configs'), text: t('nav.configs') }}
  fills
>
  <div class="tools">
    <FilterField bind:value={() => contains, (text) => router.update({ contains: text })} label={t('configs.find')} />
    <GroupFilter rows={list.latest?.items} />
    <span class="quiet">{t('configs.deleted_why')}</span>
  </div>
  {#if list.problem}<ProblemView problem={list.problem} retry={list.reload} />{/if}
  {#if list.latest?.count === 0}<Empty title={t('configs.nothing')} />
  {:else if list.latest}
    <Table
      kind="deletions"
      label={t('configs.deleted')}
      rows={list.latest.count}
      columns={[{ text: 'Data ID' }, { text: t('head.group') }, { text: t('configs.deleted_at'), isEnd: true }]}
    >
      <LongList {list} filter={JSON.stringify(query)}>
        {#snippet row(config: DeletedConfig, index: number)}
          <Row {index} href={link('config', [config.group, config.data_id], { tab: 'history' })}>
            {#snippet name()}<LongName text={config.data_id} />{/snippet}
            <span role="cell" class="quiet">{config.group}</span>
            <span role="cell" class="end quiet" title={config.deleted_at}>{time(config.deleted_at)}</span>
          </Row>
        {/snippet}
      </LongList>
    </Table>
  {:else if !list.problem}<Skeleton />{/if}
</Page>

<style>
  :global(.deletions .line) {
    grid-template-columns: minmax(0, 3fr) minmax(0, 1fr) 110px;
  }
</style>
