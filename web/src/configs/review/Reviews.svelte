<script lang="ts">
  import { get } from '../../api/client'
  import { ALWAYS, Loader } from '../../api/load.svelte'
  import type { ChangeRequestSummary, List } from '../../api/types'
  import Empty from '../../components/Empty.svelte'
  import Page from '../../components/Page.svelte'
  import ProblemView from '../../components/ProblemView.svelte'
  import Row from '../../components/Row.svelte'
  import Skeleton from '../../components/Skeleton.svelte'
  import Table from '../../components/Table.svelte'
  import Tabs from '../../components/Tabs.svelte'
  import { clock } from '../../lib/clock.svelte'
  import { curl, showCommand, trine } from '../../lib/command.svelte'
  import { ago } from '../../lib/format'
  import { requestLink } from '../review'
  import { t } from '../../lib/review_text'
  import { t as commonText } from '../../lib/text'

  const INTERVAL_MS = 5000
  const PAGE_ITEMS = 100

  let tab = $state<'pending' | 'closed'>('pending')
  let limit = $state(PAGE_ITEMS)
  const pending = $derived(tab === 'pending')
  const requests = new Loader(
    (signal) => get<List<ChangeRequestSummary>>('v1/change-requests', { pending, limit }, signal),
    INTERVAL_MS,
    ALWAYS,
  )
  const columns = $derived([
    t('review.one'),
    commonText('frame.namespace'),
    commonText('nav.configs'),
    t('review.author'),
    t('review.state'),
  ])

  showCommand(() => ({
    cli: trine('review list', [], pending ? [] : ['--all']),
    curl: curl('v1/change-requests', { pending }),
  }))
</script>

<Page title={commonText('nav.reviews')}>
  <div class="tools">
    <Tabs
      bind:chosen={tab}
      label={t('review.state')}
      choices={[
        { value: 'pending', text: t('review.pending') },
        { value: 'closed', text: t('review.closed') },
      ]}
    />
    <span class="grow"></span>
    <span class="quiet">{t('review.all_namespaces')}</span>
  </div>
  {#if requests.problem}<ProblemView problem={requests.problem} retry={requests.reload} />
  {:else if requests.data?.count === 0}<Empty title={t('review.none')} why={t('review.none_why')} />
  {:else if requests.data}
    <Table kind="reviews" label={commonText('nav.reviews')} columns={columns.map((text) => ({ text }))}>
      {#each requests.data.items as request (request.id)}
        <Row href={requestLink(request)}>
          {#snippet name()}<span class="note">#{request.id} <bdi>{request.note}</bdi></span>{/snippet}
          <span role="cell" class="mono">{request.namespace}</span>
          <span role="cell">
            {request.configs.length === 1 ? request.configs[0] : t('review.configs', { n: request.configs.length })}
          </span>
          <span role="cell" title={request.created_at}>
            {request.author} <span class="quiet">{ago(request.created_at, clock.now)}</span>
          </span>
          <span role="cell" class={{ warn: request.outdated }}>
            {t(request.outdated ? 'review.outdated' : `review.${request.state}`)}
          </span>
        </Row>
      {/each}
    </Table>
    {#if requests.data.count > limit}<p class="acts">
        <button class="button" onclick={() => (limit += PAGE_ITEMS)}>{t('review.more')}</button>
      </p>{/if}
  {:else}<Skeleton />{/if}
</Page>

<style>
  .note {
    overflow: hidden;
    text-overflow: ellipsis;
  }
  :global(.reviews .line) {
    grid-template-columns: minmax(0, 3fr) minmax(0, 1fr) minmax(0, 2.5fr) minmax(0, 1.5fr) 84px;
  }
  @media (max-width: 760px) {
    :global(.reviews .line) {
      grid-template-columns: minmax(0, 2fr) minmax(0, 1fr) 76px;
    }
    :global(.reviews .line > :is(:nth-child(3), :nth-child(4))) {
      display: none;
    }
  }
</style>
