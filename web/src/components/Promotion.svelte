<!-- The preview of a promotion. It publishes exactly the changes of the preview that it shows. -->
<script lang="ts">
  import type { SvelteSet } from 'svelte/reactivity'
  import { problemOf, send } from '../api/client'
  import { Loader } from '../api/load.svelte'
  import type { Problem, PromotionPlan, SelectedConfig } from '../api/types'
  import { t } from '../lib/environment_text'
  import { rights } from '../lib/me.svelte'
  import { notify } from '../lib/notice.svelte'
  import { needsReview, sendChange } from '../lib/review'
  import { t as reviewText } from '../lib/review_text'
  import { t as common } from '../lib/text'
  import NoteField from './NoteField.svelte'
  import ProblemView from './ProblemView.svelte'
  import PromotedConfig from './PromotedConfig.svelte'
  import Skeleton from './Skeleton.svelte'

  let {
    from,
    to,
    configs,
    skip,
    done,
    back,
  }: {
    from: string
    to: string
    configs: SelectedConfig[]
    skip: SvelteSet<string>
    done: () => void
    back: () => void
  } = $props()

  let note = $state('')
  let isBusy = $state(false)
  let problem = $state.raw<Problem>()

  const plan = new Loader(async (signal) => {
    const response = await send('POST', 'v1/config-promotion', { body: { from, to, configs, skip: [...skip] }, signal })
    return (await response.json()) as PromotionPlan
  })
  const changes = $derived(plan.data?.changes ?? [])
  /** False until the server has answered the last click on a block. */
  const isCurrent = $derived(
    !plan.problem &&
      plan.data?.configs.every(({ blocks }) => blocks.every(({ id, skipped }) => skipped === skip.has(id))),
  )
  const mayPublish = $derived(changes.every(({ group, data_id }) => rights.mayChangeConfig(group!, data_id, to)))
  const shown = $derived(plan.problem ?? problem)

  async function publish() {
    isBusy = true
    problem = undefined
    try {
      if (!(await sendChange(to, 'POST', 'v1/configs', { query: { note: note || undefined }, body: changes }))) return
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
    // A block that was left out no longer exists.
    if (plan.problem?.status === 409) skip.clear()
    problem = undefined
    plan.data = undefined
    plan.reload()
  }
</script>

<h2>{t('promote.title', { from, to })}</h2>
<p class="lead">{t('promote.why', { to })}</p>
{#each plan.data?.configs ?? [] as config}<PromotedConfig {config} {to} {skip} />{:else}{#if !shown}<Skeleton
    />{/if}{/each}
{#if shown?.status === 409 || shown?.status === 412}<p class="notice" role="alert">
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
  {:else if plan.data}<span class="quiet">{t('promote.nothing')}</span>{/if}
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
