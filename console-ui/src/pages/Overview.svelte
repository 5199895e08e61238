<script lang="ts">
  import { get } from '../api/client'
  import { Loader } from '../api/load.svelte'
  import type { Cluster, ConfigSummary, List, Load, ServiceSummary, Warnings } from '../api/types'
  import Attention from '../components/Attention.svelte'
  import ClusterPicture from '../components/ClusterPicture.svelte'
  import Page from '../components/Page.svelte'
  import Plane from '../components/Plane.svelte'
  import RecentChanges from '../components/RecentChanges.svelte'
  import Say from '../components/Say.svelte'
  import Headline from '../components/Headline.svelte'
  import { agreement } from '../lib/agreement.svelte'
  import { cluster } from '../lib/cluster.svelte'
  import { curl, showCommand } from '../lib/command.svelte'
  import { count } from '../lib/format'
  import { link, router } from '../lib/router.svelte'
  import { t, type TextKey } from '../lib/text'

  const LISTS_INTERVAL_MS = 10_000
  const LOAD_INTERVAL_MS = 30_000

  const warnings = new Loader((signal) => get<Warnings>('v1/warnings', { node: undefined }, signal), LISTS_INTERVAL_MS)
  const members = new Loader((signal) => get<Cluster>('v1/cluster/members', { clients: true }, signal), LISTS_INTERVAL_MS)
  const load = new Loader((signal) => get<Load>('v1/load', { node: undefined }, signal), LOAD_INTERVAL_MS)
  const lists = new Loader(async (signal) => {
    const query = { namespace: router.namespace, limit: 1000 }
    const reads = [get<List<ServiceSummary>>('v1/services', query, signal), get<List<ConfigSummary>>('v1/configs', query, signal)] as const
    const [services, configs] = await Promise.all(reads)
    return { services, configs }
  }, LISTS_INTERVAL_MS)

  const clients = $derived(Object.fromEntries((members.data?.members ?? []).map(({ node, clients }) => [node, clients])))
  const clientsCount = $derived(Object.values(clients).reduce<number>((sum, one) => sum + (one ?? 0), 0))
  const subscriptions = $derived((members.data?.members ?? []).reduce((sum, { subscriptions = 0 }) => sum + subscriptions, 0))
  const status = $derived(cluster.status!)
  const figure = (text: TextKey, n: number): [string, string] => [t(text, { n }), count(n)]

  showCommand(() => ({ cli: 'trine status', curl: curl('v1/status') }))
</script>

<Page title={t('nav.overview')} hasHeading={false}>
  <div class="top">
    <Headline />
    <ClusterPicture {clients} />
  </div>
  <div class="planes">
    <Plane title={t('plane.registry')} href={link('services')} figures={[
      figure('figure.services', status.counts.services),
      figure('figure.instances', status.counts.instances),
      figure('figure.subscriptions', subscriptions),
    ]} load={{ values: load.data?.pushes ?? [], label: t('load.pushes') }}>{agreement.data?.agree && cluster.apart.length === 0 ? t('plane.registry_same') : t('plane.registry_available')}</Plane>
    <Plane title={t('plane.config')} href={link('configs')} figures={[
      figure('figure.configs', status.counts.configs),
      figure('figure.index', status.raft.applied_index),
      figure('figure.term', status.raft.term),
    ]} load={{ values: load.data?.config_writes ?? [], label: t('load.config_writes') }}>{#if cluster.leader}<Say text="plane.config_leader" values={{ node: { node: cluster.leader } }} />{:else}{t('plane.config_read_only')}{/if}</Plane>
    <Plane title={t('plane.clients')} href={link('cluster')} figures={[
      figure('figure.clients', clientsCount),
      figure('figure.connections', status.counts.connections),
      figure('figure.nodes', cluster.nodes.length),
    ]} load={{ values: load.data?.requests ?? [], label: t('load.requests') }}>{t('plane.clients_any')}</Plane>
  </div>
  {#if lists.data && warnings.data}
    <div class="two">
      <Attention warnings={warnings.data} services={lists.data.services.items} />
      <RecentChanges services={lists.data.services} configs={lists.data.configs} />
    </div>
  {/if}
</Page>

<style>
  .top { display: grid; grid-template-columns: minmax(0, 1fr) 300px; gap: var(--s5); align-items: center; }
  .planes { display: grid; grid-template-columns: repeat(3, minmax(0, 1fr)); border-block: 1px solid var(--line); }
  .two { display: grid; grid-template-columns: repeat(2, minmax(0, 1fr)); gap: var(--s7); margin-top: var(--s2); }
  @media (max-width: 760px) {
    .top, .planes, .two { grid-template-columns: minmax(0, 1fr); }
    .top { gap: var(--s2); }
    .two { gap: var(--s5); }
  }
</style>
