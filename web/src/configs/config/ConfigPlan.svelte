<!-- Beside a changed text: what publishing it changes, and who receives it. -->
<script lang="ts">
  import type { Snippet } from 'svelte'
  import { send } from '../../api/client'
  import { Loader } from '../../api/load.svelte'
  import type { ConfigPlan, Problem } from '../../api/types'
  import type { DraftState } from '../draft.svelte'
  import { needsReview } from '../review'
  import { t as reviewText } from '../../lib/review_text'
  import { t } from '../../lib/text'
  import ChangeReach from '../ChangeReach.svelte'
  import DiffRemarks from '../../components/DiffRemarks.svelte'
  import InNamespace from '../../components/InNamespace.svelte'
  import KeyName from '../../components/KeyName.svelte'
  import KeyValue from '../../components/KeyValue.svelte'
  import NoteField from '../NoteField.svelte'
  import ProblemView from '../../components/ProblemView.svelte'
  import Say from '../../components/Say.svelte'

  const TYPING_MS = 300
  const KEYS_MAX = 30

  interface Props {
    config: { namespace: string; group: string; data_id: string; type: string }
    draft: DraftState
    note: string
    problem?: Problem
    isPublishing: boolean
    publish: () => void
    publishGray: () => void
    discard: () => void
    compare: () => void
    /** Further changes, below those of the text. */
    children: Snippet
  }
  let {
    config,
    draft,
    note = $bindable(),
    problem,
    isPublishing,
    publish,
    publishGray,
    discard,
    compare,
    children,
  }: Props = $props()

  const plan = new Loader(async (signal) => {
    const body = [{ ...config, content: draft.text }]
    await new Promise((resolve) => setTimeout(resolve, TYPING_MS))
    if (signal.aborted) throw new DOMException('', 'AbortError')
    return (await (await send('POST', 'v1/configs/plan', { body, signal })).json()) as ConfigPlan
  })
  const change = $derived(plan.data?.changes[0])
  const shown = $derived(problem ?? plan.problem ?? plan.data?.refusal)
  const isReviewed = $derived(needsReview(config.namespace))
</script>

<h2>{t('plan.title')}</h2>
<InNamespace id={config.namespace} />
<!-- An invalid text has no keys, and its unmasked lines would only push the error out of sight. -->
{#if change && !change.syntax}
  <ul>
    {#each change.keys.slice(0, KEYS_MAX) as entry}
      <li>
        <KeyName key={change.compared_by === 'lines' ? t('plan.line', { n: entry.key }) : entry.key} />
        <p>
          {#if entry.kind !== 'added'}<KeyValue change={entry} side="before" />{/if}
          {#if entry.kind === 'changed'}<span class="quiet">→</span>{/if}
          {#if entry.kind === 'removed'}<small>{t('plan.removed')}</small>{:else}<KeyValue
              change={entry}
              side="after"
            />{/if}
        </p>
      </li>
    {/each}
  </ul>
  {#if change.keys.length + change.more_keys > KEYS_MAX}<p class="quiet">
      {t('plan.more_keys', { n: change.keys.length + change.more_keys - KEYS_MAX })}
    </p>{/if}
  {#if draft.text !== draft.base.content}<DiffRemarks diff={change} />{/if}
{/if}
{@render children()}
{#if change}
  <ChangeReach effect={change} />
  {#if plan.data!.silent.length > 0}<p class="warn">
      <Say text="subscribers.silent" values={{ nodes: { nodes: plan.data!.silent } }} />
    </p>{/if}
{/if}
{#if shown}<ProblemView problem={shown} />{/if}
{#if !isReviewed}<NoteField bind:value={note} />{/if}
<div class="acts">
  <!-- A disabled button would lose the focus. -->
  <button class="button strong" aria-disabled={isPublishing} onclick={publish}>
    {isReviewed ? reviewText('review.request') : t('plan.publish')}
  </button>
  {#if draft.base.md5}<button class="button" onclick={publishGray}>
      {isReviewed ? reviewText('review.rollout_request') : t('plan.some')}
    </button>{/if}
  <button class="button" onclick={compare}>{t('plan.compare')}</button>
  <button class="button" onclick={discard}>{t('plan.discard')}</button>
</div>

<style>
  ul {
    display: grid;
    gap: var(--s2);
  }
</style>
