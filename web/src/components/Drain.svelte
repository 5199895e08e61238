<!-- Takes an instance out of traffic, and shows which subscribers have confirmed the list without it. -->
<script lang="ts">
  import { onMount } from 'svelte'
  import { path, problemOf, send } from '../api/client'
  import { readEvents } from '../api/events'
  import type { DrainingSubscriber, DrainResult, Instance, Problem, Service, Settling } from '../api/types'
  import { clock } from '../lib/clock.svelte'
  import { span } from '../lib/format'
  import { t } from '../lib/text'
  import ProblemView from './ProblemView.svelte'
  import Say from './Say.svelte'

  const NAMED = 4

  interface Props {
    service: Service
    instance: Instance
    /** Time to wait after the last confirmation, because callers may cache the list. */
    settleMs: number
    /** Whether no other instance takes traffic. */
    isLast: boolean
    close: () => void
  }
  let { service, instance, settleMs, isLast, close }: Props = $props()

  let subscribers = $state.raw(new Map<string, DrainingSubscriber>())
  let until = $state('')
  let result = $state.raw<DrainResult>()
  let problem = $state.raw<Problem>()

  const address = $derived(`${instance.ip}:${instance.port}`)
  const waiting = $derived([...subscribers.values()].filter(({ state }) => state !== 'confirmed'))

  // Runs once: a change of the service must not start the drain again.
  onMount(() => {
    const abort = new AbortController()
    const { namespace, group, name } = service
    void run(
      path`v1/services/${name}/instances/${address}/drain`,
      { namespace, group, cluster: instance.cluster },
      abort.signal,
    )
    return () => abort.abort()
  })

  async function run(route: string, query: Record<string, string>, signal: AbortSignal) {
    try {
      const response = await send('POST', route, {
        query,
        body: { settle_ms: settleMs, last: isLast },
        signal,
        isLong: true,
      })
      await readEvents(response, ({ name, data }) => receive(name, JSON.parse(data)))
    } catch (error) {
      if (!signal.aborted) problem = problemOf(error)
    }
  }

  function receive(name: string, data: unknown) {
    if (name === 'subscriber') {
      const subscriber = data as DrainingSubscriber
      const newest = new Map(subscribers).set(subscriber.connection, subscriber)
      if (subscriber.state === 'reconnected') newest.delete(subscriber.connection)
      subscribers = newest
    } else if (name === 'settling') until = (data as Settling).until
    else if (name === 'done') result = data as DrainResult
    else if (name === 'end') problem = data as Problem
  }

  async function putBack() {
    const { namespace, group, name } = service
    try {
      await send('PATCH', path`v1/services/${name}/instances/${address}`, {
        query: { namespace, group, cluster: instance.cluster },
        body: { enabled: true },
      })
      close()
    } catch (error) {
      problem = problemOf(error)
    }
  }
</script>

<div class="drain" role="status">
  <h3>
    {#if result?.drained}{t('drain.safe', { address })}
    {:else if result}{t('drain.unsafe', { address })}
    {:else if until}{t('drain.settling', { span: span(Date.parse(until) - clock.now) })}
    {:else if waiting.length === 0}{t('drain.nodes')}
    {:else}{t('drain.waits', { n: waiting.length })}{/if}
  </h3>
  {#if subscribers.size > 0}
    <div class="cells">
      {#each subscribers.values() as { connection, state } (connection)}<i
          class={{ on: state === 'confirmed', late: state === 'gone' }}
        ></i>{/each}
    </div>
  {/if}
  {#if waiting.length > 0}
    <p>
      {#each waiting.slice(0, NAMED) as { application, address }, at}{at > 0 ? ', ' : ''}{application}
        <code>{address}</code>{/each}{waiting.length > NAMED ? ' …' : ''}
    </p>
  {/if}
  {#if isLast}<p class="warn">{t('drain.last')}</p>{/if}
  {#if result?.unlisted}<p class="warn">{t('drain.unlisted', { n: result.unlisted })}</p>{/if}
  {#if result?.behind.length}<p class="warn">
      <Say text="drain.behind" values={{ nodes: { nodes: result.behind } }} />
    </p>{/if}
  {#if result?.drained}
    <p class="quiet">
      {subscribers.size === 0 ? t('drain.no_subscribers') : t('drain.safe_why', { n: subscribers.size })}
    </p>
    <p class={settleMs > 0 ? 'quiet' : 'warn'}>
      {settleMs > 0 ? t('drain.settled', { span: span(settleMs) }) : t('drain.not_settled')}
    </p>
  {:else}<p class="quiet">{t('drain.waits_why')}</p>{/if}
  {#if problem}<ProblemView {problem} />{/if}
  <button class="button" onclick={putBack}>{t('drain.back')}</button>
</div>

<style>
  .drain {
    display: grid;
    gap: var(--s2);
    justify-items: start;
    align-content: start;
  }
</style>
