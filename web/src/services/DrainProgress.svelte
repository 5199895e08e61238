<!-- Shows which subscribers have confirmed the list without an instance, and whether it can be stopped. -->
<script lang="ts">
  import { clock } from '../lib/clock.svelte'
  import type { Drain } from './drain.svelte'
  import { t } from './drain_text'
  import { span } from '../lib/format'
  import ProblemView from '../components/ProblemView.svelte'
  import Say from '../components/Say.svelte'

  const NAMED = 4

  let { drain, address, putBack }: { drain: Drain; address: string; putBack: () => void } = $props()

  const { subscribers, until, result, problem, settleMs, isLast } = $derived(drain)
  const waiting = $derived([...subscribers.values()].filter(({ state }) => state !== 'confirmed'))
</script>

<div class="drain" role="status">
  <h3>
    {#if result?.drained}{t('drain.safe', { address })}
    {:else if result || problem}{t('drain.unsafe', { address })}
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
