<script lang="ts">
  import { onDestroy } from 'svelte'
  import { SvelteMap } from 'svelte/reactivity'
  import { get, path } from '../api/client'
  import { Loader } from '../api/load.svelte'
  import type { History, Problem, ProvidedInstances, Service, Subscribers } from '../api/types'
  import { watch } from '../api/watch'
  import CodeBlock from '../components/CodeBlock.svelte'
  import Dialog from '../components/Dialog.svelte'
  import Empty from '../components/Empty.svelte'
  import EventLog from './EventLog.svelte'
  import InstanceList from './InstanceList.svelte'
  import ListedChart from './ListedChart.svelte'
  import Page from '../components/Page.svelte'
  import ProblemView from '../components/ProblemView.svelte'
  import Skeleton from '../components/Skeleton.svelte'
  import SubscriberList from './SubscriberList.svelte'
  import Tabs from '../components/Tabs.svelte'
  import { cluster } from '../lib/cluster.svelte'
  import { showCommand } from '../lib/command.svelte'
  import type { Drains } from './drain.svelte'
  import { keyOf, trafficOf } from '../lib/instances'
  import { rights } from '../lib/me.svelte'
  import { registerCommand, serviceCommand } from '../lib/page_commands'
  import { preferences } from '../lib/preferences.svelte'
  import { link, router } from '../lib/router.svelte'
  import { Seen } from '../lib/seen'
  import { serviceSubject } from '../lib/subjects'
  import { t } from '../lib/text'
  import { write } from '../lib/write'

  const INTERVAL_MS = 10_000

  const [group = '', name = ''] = router.route.parts
  const namespace = router.namespace
  const query = { namespace, group }

  let service = $state.raw<Service>()
  let isGone = $state(false)
  let problem = $state.raw<Problem>()
  let tab = $state<'instances' | 'subscribers' | 'history'>('instances')
  let removed = $state.raw<Seen<Service>>()
  let open = $state('')
  const drains: Drains = new SvelteMap()

  onDestroy(() => drains.forEach((drain) => drain.stop()))

  function receive(state: Service | undefined) {
    service = state
    // A stream reports an unknown service with the version 0, and a read with nothing.
    isGone = !state || state.version === 0
    for (const instance of state?.instances ?? []) drains.get(keyOf(instance))?.observe(instance)
  }

  $effect(() =>
    watch<Service>(`service:${namespace}/${group}/${name}`, path`v1/services/${name}`, query, {
      receive,
      report: (thrown) => (problem = thrown),
    }),
  )
  const history = new Loader(
    (signal) => get<History>(path`v1/services/${name}/history`, { ...query, limit: 1000 }, signal),
    INTERVAL_MS,
  )
  const subscribers = new Loader(
    (signal) => get<Subscribers>(path`v1/services/${name}/subscribers`, query, signal),
    INTERVAL_MS,
  )
  /** The instances as all nodes list them, read again after each change. */
  const provided = new Loader((signal) => {
    void service
    return get<ProvidedInstances>(path`v1/services/${name}/instances`, query, signal)
  }, INTERVAL_MS)
  const answered = $derived(provided.data ? cluster.nodes.filter((node) => !provided.data!.silent.includes(node)) : [])

  const instances = $derived(service?.instances ?? [])
  /** Sentences about the traffic of the instances. */
  const summary = $derived.by(() => {
    if (!service || instances.length === 0) return [t('service.none')]
    const { serving, disabled, unhealthy, weightless, isProtected } = trafficOf(service)
    const [n, of] = [serving, instances.length]
    return [
      n === 0 ? t('service.none_serve') : n === of ? t('service.all_serve', { n }) : t('service.some_serve', { n, of }),
      ...(disabled > 0 ? [t('service.disabled', { n: disabled })] : []),
      ...(unhealthy > 0 ? [t('service.unhealthy', { n: unhealthy })] : []),
      ...(weightless > 0 ? [t('service.weightless', { n: weightless })] : []),
      ...(isProtected ? [t('service.protected')] : []),
    ]
  })

  async function remove() {
    await write('DELETE', path`v1/services/${name}`, { query, condition: removed!.condition, isDone: removed!.isGone })
    location.hash = link('services')
  }

  showCommand(() => serviceCommand(group, name, tab === 'history' ? 'history' : 'get'))
</script>

<Page title={name} detail={group} up={{ href: link('services'), text: t('nav.services') }}>
  {#if problem}<ProblemView {problem} />{/if}
  {#if isGone}
    <Empty title={t('service.gone')} why={t('service.gone_why')}>
      <a class="button" href={link('services')}>{t('nav.services')}</a>
    </Empty>
  {:else if service}
    <p class="lead">{summary.join(preferences.language === 'en' ? ' ' : '')}</p>
    {#if history.data}<ListedChart events={history.data.events} instances={instances.length} />{/if}
    <div class="tools">
      <Tabs
        bind:chosen={tab}
        label={name}
        choices={[
          { value: 'instances', text: t('service.instances'), count: instances.length },
          { value: 'subscribers', text: t('service.subscribers'), count: subscribers.data?.items.length },
          { value: 'history', text: t('service.history') },
        ]}
      />
      <span class="grow"></span>
      {#if instances.length === 0 && rights.mayChangeService(group, name)}<button
          class="button"
          onclick={() => (removed = new Seen(serviceSubject(namespace, group, name), service))}
        >
          {t('act.delete')}
        </button>{/if}
    </div>
    {#if tab === 'instances' && instances.length > 0}
      <InstanceList {service} provided={provided.data?.items ?? []} {answered} {drains} bind:open />
    {:else if tab === 'instances'}
      <Empty title={t('service.empty')} why={t('service.empty_why')}>
        <CodeBlock text={registerCommand(group, name)} />
      </Empty>
    {:else if tab === 'subscribers'}
      {#if subscribers.problem}<ProblemView problem={subscribers.problem} />{:else if subscribers.data}<SubscriberList
          subscribers={subscribers.data.items}
          silent={subscribers.data.silent}
        />{:else}<Skeleton />{/if}
    {:else if history.problem}<ProblemView problem={history.problem} />
    {:else if history.data}<EventLog history={history.data} />{:else}<Skeleton />{/if}
  {:else if !problem}<Skeleton />{/if}
</Page>

{#if removed}
  <Dialog
    namespace={router.namespace}
    title={t('service.delete', { name })}
    action={t('act.delete')}
    isDangerous
    submit={remove}
    close={() => (removed = undefined)}
  >
    <p>{t('service.delete_why')}</p>
  </Dialog>
{/if}
