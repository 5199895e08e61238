<!-- Beside a changed text: what publishing it changes, and who receives it. -->
<script lang="ts">
  import { send } from '../api/client'
  import { Loader } from '../api/load.svelte'
  import type { ConfigPlan, Problem } from '../api/types'
  import type { DraftState } from '../lib/draft.svelte'
  import { needsReview } from '../lib/review'
  import { t as reviewText } from '../lib/review_text'
  import { maskValue } from '../lib/secrets'
  import { t } from '../lib/text'
  import InNamespace from './InNamespace.svelte'
  import MaskedText from './MaskedText.svelte'
  import NoteField from './NoteField.svelte'
  import ProblemView from './ProblemView.svelte'
  import Say from './Say.svelte'

  const TYPING_MS = 300
  const KEYS_MAX = 30

  interface Props {
    config: { namespace: string; group: string; data_id: string; type: string }
    draft: DraftState
    note: string
    problem?: Problem
    publish: () => void
    publishGray: () => void
    discard: () => void
    compare: () => void
  }
  let { config, draft, note = $bindable(), problem, publish, publishGray, discard, compare }: Props = $props()

  const plan = new Loader(async (signal) => {
    const body = [{ ...config, content: draft.text }]
    await new Promise((resolve) => setTimeout(resolve, TYPING_MS))
    if (signal.aborted) throw new DOMException('', 'AbortError')
    return (await (await send('POST', 'v1/configs/plan', { body, signal })).json()) as ConfigPlan
  })
  const change = $derived(plan.data?.changes[0])
  const shown = $derived(problem ?? plan.problem ?? plan.data?.refusal)
  const gray = $derived(change?.gray.reduce((sum, { listeners }) => sum + listeners, 0) ?? 0)
  const isReviewed = $derived(needsReview(config.namespace))
</script>

<h2>{t('plan.title')}</h2>
<InNamespace id={config.namespace} />
{#if change}
  <ul>
    {#each change.keys.slice(0, KEYS_MAX) as { key, before, after }}
      <li>
        <code>{change.compared_by === 'lines' ? t('plan.line', { n: key }) : key}</code>
        <p>
          {#if before !== undefined}<del><MaskedText {...maskValue(key, before)} /></del>{/if}
          {#if after !== undefined}<ins><MaskedText {...maskValue(key, after)} /></ins>{/if}
        </p>
      </li>
    {/each}
  </ul>
  {#if change.keys.length + change.more_keys > KEYS_MAX}<p class="quiet">
      {t('plan.more_keys', { n: change.keys.length + change.more_keys - KEYS_MAX })}
    </p>{/if}
  <p>{change.listeners === 0 ? t('config.nobody') : t('plan.reach', { n: change.listeners })}</p>
  {#if change.ends_rollout}<p class="warn">{t('plan.ends_rollout')}</p>{/if}
  {#if gray > 0}<p class="quiet">{t('plan.gray', { n: gray })}</p>{/if}
  {#if plan.data!.silent.length > 0}<p class="warn">
      <Say text="subscribers.silent" values={{ nodes: { nodes: plan.data!.silent } }} />
    </p>{/if}
{/if}
{#if shown}<ProblemView problem={shown} />{/if}
{#if !isReviewed}<NoteField bind:value={note} />{/if}
<div class="acts">
  <button class="button strong" onclick={publish}>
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
  code {
    overflow-wrap: anywhere;
  }
  li p {
    display: flex;
    flex-wrap: wrap;
    gap: 6px;
  }
  del,
  ins {
    text-decoration: none;
    padding: 0 6px;
    border-radius: 3px;
    font: var(--t-code);
    overflow-wrap: anywhere;
  }
  del {
    background: var(--minus-wash);
    color: var(--minus);
  }
  ins {
    background: var(--plus-wash);
    color: var(--plus);
  }
</style>
