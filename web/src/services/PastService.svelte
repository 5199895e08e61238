<!-- A service at a past moment: the instances that each node listed. -->
<script lang="ts">
  import { get, path } from '../api/client'
  import { Loader } from '../api/load.svelte'
  import type { History, ProvidedInstance, ProvidedInstances } from '../api/types'
  import Empty from '../components/Empty.svelte'
  import EventLog from './EventLog.svelte'
  import ListedBy from './ListedBy.svelte'
  import ListedChart from './ListedChart.svelte'
  import Page from '../components/Page.svelte'
  import ProblemView from '../components/ProblemView.svelte'
  import Row from '../components/Row.svelte'
  import Say from '../components/Say.svelte'
  import Skeleton from '../components/Skeleton.svelte'
  import Table from '../components/Table.svelte'
  import { clock } from '../lib/clock.svelte'
  import { cluster } from '../lib/cluster.svelte'
  import { showCommand } from '../lib/command.svelte'
  import { time } from '../lib/format'
  import { stateOf } from '../lib/instances'
  import { pastServiceCommand } from '../lib/page_commands'
  import { past } from '../lib/past.svelte'
  import { link, router } from '../lib/router.svelte'
  import { t } from '../lib/text'

  const [group = '', service = ''] = router.route.parts
  const query = { namespace: router.namespace, group }

  const listed = new Loader((signal) =>
    get<ProvidedInstances>(path`v1/services/${service}/instances`, { ...query, ...past.query }, signal),
  )
  const history = new Loader((signal) =>
    get<History>(path`v1/services/${service}/history`, { ...query, ...past.query, limit: 1000 }, signal),
  )

  const instances = $derived(listed.data?.items ?? [])
  const answered = $derived(cluster.nodes.filter((node) => !listed.data?.silent.includes(node)))
  const address = ({ ip, port }: ProvidedInstance) => `${ip}:${port}`

  showCommand(() => pastServiceCommand(group, service))
</script>

<Page title={service} detail={group} up={{ href: link('services'), text: t('nav.services') }}>
  {#if listed.problem}
    <ProblemView problem={listed.problem} />
  {:else if listed.data}
    <p class="lead">{t('past.instances', { n: instances.length, time: time(past.at!, clock.now) })}</p>
    {#if history.data}<ListedChart events={history.data.events} instances={instances.length} />{/if}
    {#if listed.data.silent.length > 0}<p class="notice">
        <span><Say text="past.unknown" values={{ nodes: { nodes: listed.data.silent } }} /></span>
      </p>{/if}
    {#if instances.length === 0}
      <Empty title={t('past.nothing')} />
    {:else}
      <Table
        kind="past-instances"
        label={t('service.instances')}
        columns={[
          { text: t('head.instance') },
          { text: t('head.state') },
          { text: t('head.listed') },
          { text: t('head.weight'), isEnd: true },
        ]}
      >
        {#each instances as instance (`${address(instance)}/${instance.cluster}`)}
          {const [tone, state] = $derived(stateOf(instance))}
          <Row href={link('explain', ['instance', group, service, address(instance)], { cluster: instance.cluster })}>
            {#snippet name()}<span class="mono">{address(instance)}</span>{/snippet}
            <span role="cell" class={tone}>{t(state)}</span>
            <span role="cell"><ListedBy listing={instance.listed_by} {answered} /></span>
            <span role="cell" class="end">{instance.weight}</span>
          </Row>
        {/each}
      </Table>
    {/if}
    {#if history.data}<EventLog history={history.data} />{/if}
  {:else}<Skeleton />{/if}
</Page>

<style>
  :global(.past-instances .line) {
    grid-template-columns: minmax(160px, 1fr) 110px 90px 60px;
  }
  @media (max-width: 760px) {
    :global(.past-instances .line) {
      grid-template-columns: minmax(0, 1fr) 80px 64px;
    }
    :global(.past-instances .line > :nth-child(4)) {
      display: none;
    }
  }
</style>
