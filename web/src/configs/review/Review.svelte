<script lang="ts">
  import { get, path } from '../../api/client'
  import { ALWAYS, Loader } from '../../api/load.svelte'
  import { session } from '../../api/session.svelte'
  import type { ChangeRequest } from '../../api/types'
  import Approvers from './Approvers.svelte'
  import Dialog from '../../components/Dialog.svelte'
  import Page from '../../components/Page.svelte'
  import ProblemView from '../../components/ProblemView.svelte'
  import RequestedChange from './RequestedChange.svelte'
  import Say from '../../components/Say.svelte'
  import Skeleton from '../../components/Skeleton.svelte'
  import { clock } from '../../lib/clock.svelte'
  import { curl, showCommand, trine } from '../../lib/command.svelte'
  import { ago, span } from '../../lib/format'
  import { t } from '../../lib/review_text'
  import { link, router } from '../../lib/router.svelte'
  import { readLatest } from '../../lib/subjects'
  import { t as commonText } from '../../lib/text'
  import { write } from '../../lib/write'

  const INTERVAL_MS = 10_000
  const STATES = { approve: 'approved', reject: 'rejected', withdraw: 'withdrawn' } as const

  const [id = ''] = router.route.parts
  const route = path`v1/change-requests/${id}`
  const loader = new Loader((signal) => get<ChangeRequest>(route, {}, signal), INTERVAL_MS, ALWAYS)
  const request = $derived(loader.data)

  let verdict = $state<'approve' | 'reject' | 'withdraw'>()

  async function isDone() {
    const now = await readLatest<ChangeRequest>(route)
    return now?.state === STATES[verdict!] && now.decision?.user === session.user
  }

  const decide = (comment: string) =>
    write('POST', `${route}/${verdict}`, {
      body: { comment },
      condition: { checkedBy: 'the id in the path: a request never changes, and is decided once' },
      isDone,
    }).finally(loader.reload)

  // A typed address need not name the namespace, which the frame shows.
  $effect(() => {
    if (request && request.namespace !== router.namespace) router.update({ namespace: request.namespace })
  })

  showCommand(() => ({ cli: trine('review show', [id]), curl: curl(route) }))
</script>

<Page title={t('review.title', { id })} up={{ href: link('reviews'), text: commonText('nav.reviews') }}>
  {#if loader.problem}<ProblemView problem={loader.problem} retry={loader.reload} />
  {:else if request}
    {const { decision, rollout } = $derived(request)}
    <div class="tools">
      <h2>{request.note}</h2>
      <span class="grow"></span>
      <div class="acts">
        {#if request.may_review}
          <button class="button strong" disabled={request.outdated} onclick={() => (verdict = 'approve')}>
            {t('review.approve')}
          </button>
          <button class="button" onclick={() => (verdict = 'reject')}>{t('review.reject')}</button>
        {/if}
        {#if request.state === 'approved' && decision?.revision && !rollout}
          <a class="button" href={link('change', [String(decision.revision)])}>{t('review.to_change')}</a>
        {/if}
        {#if request.may_withdraw}<button class="button" onclick={() => (verdict = 'withdraw')}>
            {t('review.withdraw')}
          </button>{/if}
      </div>
    </div>
    <dl class="facts">
      <div>
        <dt>{t('review.state')}</dt>
        <dd>
          <b>{t(request.outdated ? 'review.outdated' : `review.${request.state}`)}</b>
          {#if decision}· {decision.user}
            <span class="quiet" title={decision.at}>{ago(decision.at, clock.now)}</span>{/if}
        </dd>
      </div>
      {#if decision?.comment}<div>
          <dt>{t('review.comment')}</dt>
          <dd>{decision.comment}</dd>
        </div>{/if}
      <div>
        <dt>{commonText('frame.namespace')}</dt>
        <dd class="mono">{request.namespace}</dd>
      </div>
      <div>
        <dt>{t('review.author')}</dt>
        <dd>
          {request.author}
          {#if request.token}({request.token}){/if}
          <span class="quiet" title={request.created_at}>{ago(request.created_at, clock.now)}</span>
        </dd>
      </div>
      {#if request.approvers && !request.outdated}<Approvers names={request.approvers} />{/if}
      {#if rollout}
        <div>
          <dt>{t('review.rollout')}</dt>
          <dd>
            {t('review.rollout_plan', {
              steps: rollout.steps.map((step) => `${step}%`).join(' → '),
              interval: span(rollout.interval_ms),
            })}
            {#if rollout.guard}{t('review.rollout_guard', {
                n: rollout.guard.max_unhealthy,
                service: rollout.guard.service,
              })}{/if}
          </dd>
        </div>
      {/if}
    </dl>
    {#if request.outdated}<p class="notice">{t('review.outdated_why')}</p>
    {:else if request.state === 'pending' && !request.may_review}<p class="lead">
        {t(request.may_withdraw ? 'review.waits' : 'review.not_reviewer')}
      </p>{/if}
    {#if request.silent?.length}
      <p class="warn"><Say text="subscribers.silent" values={{ nodes: { nodes: request.silent } }} /></p>
    {/if}
    {#each request.changes as change}<RequestedChange {request} {change} />
    {:else}<p class="lead">{t('review.purged_why')} {request.configs.join(', ')}</p>{/each}
  {:else}<Skeleton />{/if}
</Page>

{#if verdict && request}
  {let comment = $state('')}
  <Dialog
    title={t(`review.${verdict}_title`, { id, namespace: request.namespace })}
    action={t(`review.${verdict}`)}
    submit={() => decide(comment)}
    close={() => (verdict = undefined)}
  >
    {#if verdict === 'approve'}
      <p>{t(request.rollout ? 'review.approve_rollout' : 'review.approve_why')}</p>
      {#each request.changes as change}<div class="change">
          <RequestedChange {request} {change} revealsChanges />
        </div>{/each}
    {/if}
    <label>{t('review.comment')}<input bind:value={comment} maxlength="512" /></label>
  </Dialog>
{/if}

<style>
  :global(dialog.form):has(.change) {
    width: min(960px, calc(100vw - 24px));
    max-height: 80vh;
  }
  h2 {
    overflow-wrap: anywhere;
  }
</style>
