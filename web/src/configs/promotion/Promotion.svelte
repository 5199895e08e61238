<!-- The preview of a promotion. It publishes exactly the changes of the preview that it shows. -->
<script lang="ts">
  import { problemOf, send } from '../../api/client'
  import { Loader } from '../../api/load.svelte'
  import type { Problem, PromotionPlan } from '../../api/types'
  import { t } from '../../lib/environment_text'
  import { rights } from '../../lib/me.svelte'
  import { notify } from '../../lib/notice.svelte'
  import { needsReview, sendChange } from '../review'
  import { t as reviewText } from '../../lib/review_text'
  import { nameOf, type Selection } from '../../lib/selection.svelte'
  import { t as common } from '../../lib/text'
  import { REPEATED } from '../../lib/write'
  import InNamespace from '../../components/InNamespace.svelte'
  import NoteField from '../NoteField.svelte'
  import ProblemView from '../../components/ProblemView.svelte'
  import PromotedConfig from './PromotedConfig.svelte'
  import Skeleton from '../../components/Skeleton.svelte'

  interface Props {
    from: string
    to: string
    selection: Selection
    done: () => void
    back: () => void
  }
  let { from, to, selection, done, back }: Props = $props()

  let note = $state('')
  let isBusy = $state(false)
  let problem = $state.raw<Problem>()

  const request = $derived({ from, to, configs: selection.configs, all: selection.all, choices: selection.choices })
  const plan = new Loader(async (signal) => {
    const body = request
    const response = await send('POST', 'v1/config-promotion', { body, signal })
    return { ...((await response.json()) as PromotionPlan), request: body }
  })
  const changes = $derived(plan.data?.changes ?? [])
  /** False until the server has answered the last click. */
  const isCurrent = $derived(!plan.problem && plan.data?.request === request)
  const isBlocked = $derived(plan.data?.configs.some(({ obstacle }) => obstacle))
  const mayPublish = $derived(changes.every(({ group, data_id }) => rights.mayChangeConfig(group!, data_id, to)))
  const shown = $derived(plan.problem ?? problem)

  async function publish() {
    isBusy = true
    problem = undefined
    try {
      const options = {
        query: { note: note || undefined },
        body: changes,
        condition: { checkedBy: 'cas_md5 and cas_own_keys of each change' },
        remark: plan.data?.remark ?? undefined,
      }
      if (!(await sendChange(to, 'POST', 'v1/configs', () => ({ ...options })))) return
      notify(common('plan.done'))
      done()
    } catch (error) {
      // The preview shows syntax errors itself.
      if (!problemOf(error).syntax) problem = problemOf(error)
    } finally {
      isBusy = false
    }
  }

  function previewAgain() {
    // A key that was chosen no longer exists.
    if (plan.problem?.status === 409) selection.forgetChoices()
    problem = undefined
    plan.data = undefined
    plan.reload()
  }
</script>

<h2>{t('promote.title', { from, to })}</h2>
<InNamespace id={to} />
<p class="lead">{t('promote.why', { to })}</p>
{#if plan.data}
  {#if plan.data.configs.some(({ keys }) => keys.length > 0)}
    <div class="acts">
      <button class="button" onclick={() => selection.selectAll(!selection.all)}>
        {t(selection.all ? 'promote.none' : 'promote.all')}
      </button>
      <small>{t('promote.all_why')}</small>
    </div>
  {/if}
  {#each plan.data.configs as config (nameOf(config))}
    <PromotedConfig {config} plan={plan.data} {from} {to} {selection} />
  {/each}
{:else if !shown}<Skeleton />{/if}
{#if shown && [409, 412].includes(shown.status) && shown.code !== REPEATED}<p class="notice" role="alert">
    {t('promote.outdated')}<button onclick={previewAgain}>{t('promote.again')}</button>
  </p>
{:else if shown}<ProblemView problem={shown} retry={previewAgain} />{/if}
{#if mayPublish && !needsReview(to)}<div class="note"><NoteField bind:value={note} /></div>{/if}
<div class="acts">
  {#if !mayPublish}<span class="quiet">{t('promote.forbidden', { to })}</span>
  {:else if changes.length > 0}
    <button class="button strong" disabled={isBusy || !isCurrent} onclick={publish}>
      {needsReview(to) ? reviewText('review.request') : t('promote.publish', { n: changes.length, to })}
    </button>
  {:else if plan.data?.needs_choice}<span class="quiet">{t('promote.choose')}</span>
  {:else if plan.data}<span class="quiet">{t(isBlocked ? 'promote.blocked' : 'promote.nothing')}</span>{/if}
  <button class="button" onclick={back}>{t('promote.back')}</button>
</div>

<style>
  h2,
  p,
  span {
    overflow-wrap: anywhere;
  }
  .note {
    max-width: 560px;
    font: var(--t-row);
  }
  .strong {
    height: auto;
    min-height: 30px;
    white-space: normal;
    overflow-wrap: anywhere;
  }
</style>
