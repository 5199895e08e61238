<!-- The running rollout of a config, or how the last one ended. -->
<script lang="ts">
  import { type Query } from '../../api/client'
  import type { ConfigListener, Rollout } from '../../api/types'
  import { clock } from '../../lib/clock.svelte'
  import { span, time } from '../../lib/format'
  import { countListeners } from './listeners'
  import { rights } from '../../lib/me.svelte'
  import { isRunning, nextPercent } from '../../lib/rollout'
  import { router } from '../../lib/router.svelte'
  import { Seen } from '../../lib/seen'
  import { rolloutSubject } from '../../lib/subjects'
  import { t, type TextKey } from '../../lib/text'
  import { write } from '../../lib/write'
  import Dialog from '../../components/Dialog.svelte'
  import Say from '../../components/Say.svelte'

  const NAMED = 10
  const ENDS: Partial<Record<Rollout['state'], TextKey>> = {
    published: 'rollout.published',
    'guard-failed': 'rollout.guard_failed',
    stopped: 'rollout.stopped',
    replaced: 'rollout.replaced',
  }

  interface Props {
    rollout: Rollout
    listeners?: ConfigListener[]
    route: string
    query: Query
    changed: () => void
  }
  let { rollout, listeners, route, query, changed }: Props = $props()

  let stopped = $state.raw<Seen<Rollout>>()

  const next = $derived(nextPercent(rollout))
  const left = $derived(span(Date.parse(rollout.next_at ?? '') - clock.now))
  const counts = $derived(countListeners(listeners ?? []))
  const unhealthy = $derived(rollout.unhealthy ?? [])
  const end = $derived(ENDS[rollout.state])

  async function stop() {
    await write('DELETE', `${route}/rollout`, { query, condition: stopped!.condition, isDone: stopped!.isGone })
    changed()
  }
</script>

<section class={{ failed: rollout.state === 'guard-failed', ended: !isRunning(rollout) }}>
  {#if isRunning(rollout)}
    <div class="tools">
      <h2>{rollout.state === 'pending' ? t('rollout.pending') : t('rollout.running', { percent: rollout.percent })}</h2>
      <span class="grow"></span>
      {#if rights.mayChangeConfig(rollout.group, rollout.data_id)}<button
          class="button"
          onclick={() => (stopped = new Seen(rolloutSubject(rollout), rollout))}
        >
          {t('rollout.stop')}
        </button>{/if}
    </div>
    <ol aria-label={t('rollout.steps')}>
      {#each rollout.steps as step (step)}
        <li class={{ done: step <= rollout.percent }} aria-current={step === rollout.percent ? 'step' : undefined}>
          {step}%
        </li>
      {/each}
      <li>{t('rollout.last_step')}</li>
    </ol>
    <p>
      {#if listeners}{t('rollout.reached', { n: counts.rollout, of: counts.all })}{/if}
      {#if rollout.state === 'pending'}{t('rollout.pending_why')}{:else if next === undefined}{t('rollout.final', {
          span: left,
        })}{:else}{t('rollout.next', { percent: next, span: left })}{/if}
    </p>
    {#if rollout.guard}
      <p>
        <Say
          text={rollout.guard.max_unhealthy === 0 ? 'rollout.guard_any' : 'rollout.guard'}
          values={{ n: rollout.guard.max_unhealthy, service: { bold: rollout.guard.service } }}
        />
      </p>
    {:else if rights.isAdmin}<p>{t('rollout.no_guard')}</p>{/if}
  {:else if end}
    <p>{t(end, { time: time(rollout.changed_at, clock.now), by: rollout.changed_by || t('conflict.somebody') })}</p>
  {/if}
  {#if unhealthy.length > 0}
    <p class="warn">
      {t('rollout.unhealthy', {
        n: unhealthy.length,
        instances: unhealthy.slice(0, NAMED).join(', '),
      })}{unhealthy.length > NAMED ? ' …' : ''}
    </p>
  {/if}
</section>

{#if stopped}
  <Dialog
    namespace={router.namespace}
    title={t('rollout.stop')}
    action={t('rollout.stop')}
    isDangerous
    submit={stop}
    close={() => (stopped = undefined)}
  >
    <p>{t('rollout.stop_why')}</p>
  </Dialog>
{/if}

<style>
  section {
    display: grid;
    gap: var(--s2);
    padding: var(--s3) var(--s4);
    border: 1px solid var(--edge);
    border-radius: var(--round);
    font: var(--t-row);
    overflow-wrap: anywhere;
  }
  .ended {
    padding: 0;
    border: 0;
    color: var(--ink-3);
  }
  .failed {
    padding: var(--s2) var(--s4);
    background: var(--warn-wash);
    color: var(--warn);
  }
  ol {
    display: flex;
    flex-wrap: wrap;
    gap: var(--s1);
  }
  li {
    padding: 1px 10px;
    border-radius: var(--round);
    box-shadow: inset 0 0 0 1px var(--edge);
  }
  .done {
    background: var(--pick);
    box-shadow: none;
  }
  [aria-current] {
    font-weight: 600;
  }
</style>
