<script lang="ts">
  import { path, problemOf } from '../api/client'
  import type { Instance, Problem, Service } from '../api/types'
  import { clock } from '../lib/clock.svelte'
  import { Drain, type Drains } from './drain.svelte'
  import { t as drainText } from './drain_text'
  import { ago } from '../lib/format'
  import { trafficOf, type ListedInstance } from '../lib/instances'
  import { rights } from '../lib/me.svelte'
  import { link, router } from '../lib/router.svelte'
  import { readRegistry } from '../lib/subjects'
  import { t } from '../lib/text'
  import { write } from '../lib/write'
  import Dialog from '../components/Dialog.svelte'
  import DrainProgress from './DrainProgress.svelte'
  import EditInstance from './EditInstance.svelte'
  import ProblemView from '../components/ProblemView.svelte'

  let { service, instance, drains }: { service: Service; instance: ListedInstance; drains: Drains } = $props()

  /** Longer than the 35 s for which Spring Cloud LoadBalancer caches a list. */
  const SETTLE_S = 40

  let dialog = $state<'drain' | 'edit' | 'deregister'>()
  let isLast = $state(false)
  let problem = $state.raw<Problem>()

  const address = $derived(`${instance.ip}:${instance.port}`)
  const drain = $derived(drains.get(instance.key))
  const mayChange = $derived(rights.mayChangeService(service.group, service.name))
  const route = $derived(path`v1/services/${service.name}/instances/${address}`)
  const query = $derived({ namespace: service.namespace, group: service.group, cluster: instance.cluster })

  function proposeDrain() {
    isLast = trafficOf(service).serving === 1 && instance.healthy && instance.weight > 0
    dialog = 'drain'
  }

  async function startDrain(settleMs: number) {
    const started = new Drain(settleMs, isLast)
    drains.set(instance.key, started)
    void started.run(service, instance)
  }

  const readInstance = () => readRegistry<Instance>(route, query)

  const deregister = () =>
    write('DELETE', route, {
      query,
      condition: { unconditional: 'A registration has no version, and its application can repeat it' },
      isDone: async () => !(await readInstance()),
    })

  async function setEnabled(enabled: boolean) {
    const { key } = instance
    problem = undefined
    try {
      await write('PATCH', route, {
        query,
        body: { enabled },
        condition: { unconditional: 'It sets one flag to the value on the button' },
        isDone: async () => (await readInstance())?.enabled === enabled,
      })
      drains.get(key)?.stop()
      drains.delete(key)
    } catch (error) {
      problem = problemOf(error)
    }
  }
</script>

<div class="detail" role="row">
  <div role="cell">
    <dl class="facts">
      {#if instance.sdk}<div>
          <dt>{t('instance.client')}</dt>
          <dd>{instance.application} {instance.sdk}</dd>
        </div>{/if}
      {#if instance.user}<div>
          <dt>{t('login.user')}</dt>
          <dd>{instance.user}</dd>
        </div>{/if}
      {#if instance.since}<div>
          <dt>{t('instance.since')}</dt>
          <dd title={instance.since}>{ago(instance.since, clock.now)}</dd>
        </div>{/if}
      <div>
        <dt>{t('head.cluster')}</dt>
        <dd>{instance.cluster}, {t(instance.ephemeral ? 'instance.ephemeral' : 'instance.persistent')}</dd>
      </div>
      {#each Object.entries(instance.metadata) as [name, value] (name)}<div>
          <dt class="mono">{name}</dt>
          <dd class="mono">{value}</dd>
        </div>{/each}
    </dl>
    {#if drain && !drain.isWithdrawn}
      <div>
        <DrainProgress {drain} {address} putBack={() => setEnabled(true)} />
        {#if drain.result || drain.problem}
          <div class="acts">
            <button class="button" onclick={() => drains.delete(instance.key)}>{t('act.close')}</button>
          </div>
        {/if}
        {#if problem}<ProblemView {problem} />{/if}
      </div>
    {:else}
      <div class="acts">
        {#if drain}<p class="warn" role="alert">{drainText('drain.withdrawn', { address })}</p>{/if}
        {#if mayChange && instance.isListed && instance.enabled}<button class="button strong" onclick={proposeDrain}>
            {t('act.drain')}
          </button>{/if}
        {#if mayChange && instance.isListed}
          <button class="button" onclick={() => setEnabled(!instance.enabled)}>
            {t(instance.enabled ? 'act.disable' : 'act.enable')}
          </button>
          <button class="button" onclick={() => (dialog = 'edit')}>{t('act.edit_instance')}</button>
          <button class="button" onclick={() => (dialog = 'deregister')}>{t('act.deregister')}</button>
        {/if}
        <a
          class="button"
          href={link('explain', ['instance', service.group, service.name, address], { cluster: instance.cluster })}
        >
          {t('act.explain')}
        </a>
        {#if !mayChange}<p class="quiet">{t('access.read_only')}</p>{/if}
        {#if mayChange && instance.enabled}<p class="quiet">{drainText('drain.why')}</p>{/if}
        {#if problem}<ProblemView {problem} />{/if}
      </div>
    {/if}
  </div>
</div>

{#if dialog === 'drain'}
  {let settle_s = $state(SETTLE_S)}
  <Dialog
    namespace={router.namespace}
    title={drainText('drain.title', { address })}
    action={t('act.drain')}
    submit={() => startDrain(settle_s * 1000)}
    close={() => (dialog = undefined)}
  >
    <p>{drainText('drain.why')}</p>
    {#if isLast}<p class="warn">{drainText('drain.last')}</p>{/if}
    <label>{drainText('drain.settle')}<input type="number" bind:value={settle_s} min="0" max="3600" required /></label>
    <p>{drainText('drain.settle_why')}</p>
  </Dialog>
{/if}
{#if dialog === 'edit'}<EditInstance {route} {query} {instance} close={() => (dialog = undefined)} />{/if}
{#if dialog === 'deregister'}
  <Dialog
    namespace={router.namespace}
    title={t('instance.deregister', { address })}
    action={t('act.deregister')}
    isDangerous
    submit={deregister}
    close={() => (dialog = undefined)}
  >
    <p>{t('instance.deregister_why')}</p>
  </Dialog>
{/if}

<style>
  .detail {
    border-bottom: 1px solid var(--line);
    background: var(--paper);
  }
  .detail > div {
    display: grid;
    grid-template-columns: minmax(0, 5fr) minmax(0, 6fr);
    gap: var(--s5);
    padding: var(--s4) var(--s2) var(--s5);
  }
  .acts {
    align-content: start;
  }
  .acts p {
    flex-basis: 100%;
    font: var(--t-row);
  }
  @media (max-width: 760px) {
    .detail > div {
      grid-template-columns: minmax(0, 1fr);
    }
  }
</style>
