<script lang="ts">
  import { inCache, readCaches } from '../api/caches'
  import { get } from '../api/client'
  import { readable } from '../api/lists'
  import { ALWAYS, Loader } from '../api/load.svelte'
  import type { Cache, CacheStatus, Cluster, ConfigSummary, Load, ServiceSummary, Warnings } from '../api/types'
  import Attention from './Attention.svelte'
  import ClusterPicture from './ClusterPicture.svelte'
  import Icon from '../components/Icon.svelte'
  import Page from '../components/Page.svelte'
  import Plane from './Plane.svelte'
  import ProblemView from '../components/ProblemView.svelte'
  import RecentChanges from './RecentChanges.svelte'
  import Say from '../components/Say.svelte'
  import Headline from './Headline.svelte'
  import { agreement } from '../lib/agreement.svelte'
  import { cluster } from '../lib/cluster.svelte'
  import { curl, showCommand } from '../lib/command.svelte'
  import { bytes, count } from '../lib/format'
  import { hasLab } from '../lib/has_lab.svelte'
  import { link, router } from '../lib/router.svelte'
  import { t, type TextKey } from '../lib/text'
  import { cacheOutage } from './warnings'

  const LISTS_INTERVAL_MS = 10_000
  const STATE_INTERVAL_MS = 3000
  const LOAD_INTERVAL_MS = 30_000

  const warnings = new Loader(
    (signal) => get<Warnings>('v1/warnings', { node: undefined }, signal),
    STATE_INTERVAL_MS,
    ALWAYS,
  )
  const caches = new Loader(async (signal) => {
    const read = async ({ name, mode }: Cache) => ({
      mode,
      ...(await get<CacheStatus>('v1/cache', inCache(name), signal)),
    })
    return Promise.all((await readCaches(signal)).map(read))
  }, LISTS_INTERVAL_MS)
  const members = new Loader(
    (signal) => get<Cluster>('v1/cluster/members', { clients: true }, signal),
    LISTS_INTERVAL_MS,
  )
  const load = new Loader((signal) => get<Load>('v1/load', { node: undefined }, signal), LOAD_INTERVAL_MS)
  const unhealthy = new Loader(
    (signal) => readable<ServiceSummary>('v1/services', { all_namespaces: true, state: 'unhealthy' }, signal),
    LISTS_INTERVAL_MS,
  )
  const lists = new Loader(async (signal) => {
    const query = { namespace: router.namespace, limit: 1000 }
    const reads = [
      readable<ServiceSummary>('v1/services', query, signal),
      readable<ConfigSummary>('v1/configs', query, signal),
    ] as const
    const [services, configs] = await Promise.all(reads)
    return { services, configs }
  }, LISTS_INTERVAL_MS)

  const clients = $derived(
    Object.fromEntries((members.data?.members ?? []).map(({ node, clients }) => [node, clients])),
  )
  const clientsCount = $derived(Object.values(clients).reduce<number>((sum, one) => sum + (one ?? 0), 0))
  const subscriptions = $derived(
    (members.data?.members ?? []).reduce((sum, { subscriptions = 0 }) => sum + subscriptions, 0),
  )
  const status = $derived(cluster.status!)
  const figure = (text: TextKey, n: number): [string, string] => [t(text, { n }), count(n)]

  /** Old data of a failed read is not shown as the current state. */
  const known = $derived(warnings.problem ? undefined : warnings.data)
  const statuses = $derived(caches.problem ? [] : (caches.data ?? []))
  const cacheFigures = $derived.by((): [string, string][] => {
    const sum = (of: (cache: CacheStatus) => number) => statuses.reduce((sum, cache) => sum + of(cache), 0)
    const keys = sum((cache) => cache.keys)
    const stores = sum((cache) => cache.stores.length)
    const figures: [string, string][] = [
      figure('figure.keys', keys),
      [t('figure.memory'), bytes(sum((cache) => cache.memory_bytes))],
      statuses.length > 1 ? figure('figure.caches', statuses.length) : figure('figure.stores', stores),
    ]
    return statuses.length > 0 ? figures : figures.map(([text]) => [text, '–'])
  })
  const cacheText = $derived.by((): TextKey => {
    if (cacheOutage(known?.items ?? [])) return 'headline.cache_down'
    if (!caches.problem && caches.data?.length === 0) return 'plane.cache_none'
    return statuses.length > 0 && known ? 'plane.cache_serves' : 'plane.cache_unknown'
  })
  /** A store without an id has no failover. In the mode `manual`, the cluster bus decides about it. */
  const cacheProtocol = $derived.by(() => {
    const replicated = caches.data?.filter(({ stores }) => stores.some(({ id }) => id)) ?? []
    const protocols = new Set(replicated.map(({ mode }) => (mode === 'manual' ? 'gossip' : cluster.engine)))
    return protocols.size > 0 ? t('plane.cache_failover', { protocol: [...protocols].join(', ') }) : undefined
  })

  showCommand(() => ({ cli: 'trine status', curl: curl('v1/status') }))
</script>

<Page title={t('nav.overview')} hasHeading={false}>
  <div class="top">
    <Headline warnings={known?.items} />
    <ClusterPicture {clients} />
  </div>
  {#if hasLab.current}
    <p class="invitation">
      <Icon name="lab" /><span class="grow">{t('lab.invite')}</span><a class="button strong" href="#/lab">
        {t('lab.open')}
      </a>
    </p>
  {/if}
  <div class="planes">
    <Plane
      title={t('plane.registry')}
      protocol="Distro"
      href={link('services')}
      figures={[
        figure('figure.services', status.counts.services),
        figure('figure.instances', status.counts.instances),
        figure('figure.subscriptions', subscriptions),
      ]}
      load={{ values: load.data?.pushes ?? [], label: t('load.pushes') }}
    >
      {agreement.data?.agree && cluster.apart.length === 0 ? t('plane.registry_same') : t('plane.registry_available')}
    </Plane>
    <Plane
      title={t('plane.config')}
      protocol={cluster.engine}
      href={link('configs')}
      figures={[
        figure('figure.configs', status.counts.configs),
        figure('figure.index', status.raft.applied_index),
        figure('figure.term', status.raft.term),
      ]}
      load={{ values: load.data?.config_writes ?? [], label: t('load.config_writes') }}
    >
      {#if cluster.leader}<Say text="plane.config_leader" values={{ node: { node: cluster.leader } }} />{:else}{t(
          'plane.config_read_only',
        )}{/if}
    </Plane>
    <Plane title={t('nav.cache')} protocol={cacheProtocol} href={link('cache')} figures={cacheFigures}>
      {t(cacheText)}
    </Plane>
    <Plane
      title={t('nav.cluster')}
      protocol="SWIM gossip"
      href={link('cluster')}
      figures={[
        figure('figure.clients', clientsCount),
        figure('figure.connections', status.counts.connections),
        figure('figure.nodes', cluster.nodes.length),
      ]}
      load={{ values: load.data?.requests ?? [], label: t('load.requests') }}
    >
      {t('plane.clients_any')}
    </Plane>
  </div>
  {#if warnings.problem}<ProblemView problem={warnings.problem} retry={warnings.reload} />{/if}
  {#if known}
    <div class="two">
      {#if unhealthy.problem}<ProblemView problem={unhealthy.problem} retry={unhealthy.reload} />
      {:else if unhealthy.data}<Attention warnings={known} unhealthy={unhealthy.data} />{/if}
      {#if lists.data}<RecentChanges services={lists.data.services} configs={lists.data.configs} />{/if}
    </div>
  {/if}
</Page>

<style>
  .top {
    display: grid;
    grid-template-columns: minmax(0, 1fr) 400px;
    gap: var(--s5);
    align-items: center;
  }
  .invitation {
    display: flex;
    align-items: center;
    gap: var(--s3);
    padding: var(--s2) var(--s2) var(--s2) var(--s4);
    border-radius: var(--round);
    background: var(--paper);
  }
  .planes {
    display: grid;
    grid-template-columns: repeat(4, minmax(0, 1fr));
    border-block: 1px solid var(--line);
  }
  .two {
    display: grid;
    grid-template-columns: repeat(2, minmax(0, 1fr));
    gap: var(--s7);
    margin-top: var(--s2);
  }
  @media (max-width: 1180px) {
    .top {
      grid-template-columns: minmax(0, 1fr) 300px;
    }
    .planes {
      grid-template-columns: repeat(2, minmax(0, 1fr));
    }
  }
  @media (max-width: 760px) {
    .top,
    .planes,
    .two {
      grid-template-columns: minmax(0, 1fr);
    }
    .top {
      gap: var(--s2);
    }
    .two {
      gap: var(--s5);
    }
  }
</style>
