<!-- A string or an element of any length. It says how much of it is shown. -->
<script lang="ts">
  import { problemOf, type Query } from '../../api/client'
  import type { CacheKey, Problem } from '../../api/types'
  import ProblemView from '../../components/ProblemView.svelte'
  import { download } from '../../lib/download'
  import { keepFocus } from '../../lib/focus'
  import { bytes } from '../../lib/format'
  import { t } from '../cache_text'
  import { show } from './notation'
  import { firstPart, type KeyName, readRest } from './requests'

  /** A browser needs long to lay out much more text. */
  const STEP_BYTES = 2 ** 20

  interface Props {
    name: KeyName
    /** The response with the first part. */
    first: CacheKey
    /** Position of the element in its collection. */
    element?: Query
  }
  let { name, first, element }: Props = $props()

  let value = $derived(firstPart(first))
  let problem = $state.raw<Problem>()
  let isBusy = $state(false)
  let box = $state<HTMLElement>()
  const shown = $derived(show(value.bytes))

  async function run(action: () => Promise<void>) {
    if (isBusy) return
    isBusy = true
    problem = undefined
    await action().catch((error) => (problem = problemOf(error)))
    isBusy = false
  }

  async function showMore() {
    value = await readRest(name, value, element, value.bytes.length + STEP_BYTES)
    await keepFocus(box)
  }

  async function save() {
    const whole = await readRest(name, value, element)
    download(`${name.key.replace(/[^\p{L}\p{N}]+/gu, '_').slice(0, 100)}.bin`, new Blob([whole.bytes]))
  }
</script>

<div>
  {#if value.bytes.length === 0}<p class="quiet">{t('value.empty')}</p>
  {:else}
    <!-- svelte-ignore a11y_no_noninteractive_tabindex -->
    <pre class="mono" tabindex="0" bind:this={box}>{shown.text}</pre>
    <p class="acts">
      {#if value.last.next_start !== undefined}
        {const sizes = $derived({ shown: bytes(value.bytes.length), of: bytes(first.length) })}
        <span class="warn">{t(element ? 'value.beginning' : 'value.beginning_of', sizes)}</span>
        <button class="button" aria-disabled={isBusy} onclick={() => run(showMore)}>{t('value.more')}</button>
      {/if}
      <button class="button" aria-disabled={isBusy} onclick={() => run(save)}>{t('value.download')}</button>
      {#if shown.isEscaped}<span class="quiet">{t('value.escaped')}</span>{/if}
    </p>
  {/if}
  {#if problem}<ProblemView {problem} />{/if}
</div>

<style>
  div {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--s2);
    font: var(--t-row);
    white-space: normal;
  }
  pre {
    max-height: 50vh;
    margin: 0;
    padding: var(--s2) var(--s3);
    border: 1px solid var(--line);
    border-radius: var(--round);
    background: var(--sheet);
    overflow-y: auto;
    white-space: pre-wrap;
    overflow-wrap: anywhere;
  }
</style>
