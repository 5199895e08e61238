<!-- Marks the keys of a config that belong to its environment. -->
<script lang="ts">
  import { SvelteMap } from 'svelte/reactivity'
  import { path } from '../../api/client'
  import { Loader } from '../../api/load.svelte'
  import type { Config } from '../../api/types'
  import { compareContents } from '../../lib/compare_contents'
  import { t } from '../../lib/key_text'
  import { needsReview, sendChange } from '../review'
  import { t as reviewText } from '../../lib/review_text'
  import { configSubject } from '../../lib/subjects'
  import { t as common } from '../../lib/text'
  import Dialog from '../../components/Dialog.svelte'
  import KeyName from '../../components/KeyName.svelte'
  import ProblemView from '../../components/ProblemView.svelte'
  import Skeleton from '../../components/Skeleton.svelte'

  /** The filter finds the others. */
  const ROWS_MAX = 300

  let { config, close }: { config: Config; close: () => void } = $props()

  const { namespace, group, data_id, own_keys = [] } = $derived(config)
  /** Only the user's edits, so that marks which somebody else changes meanwhile are kept. */
  const edits = new SvelteMap<string, boolean>()
  let filter = $state('')

  const present = new Loader(async (signal) => {
    const { compared_by, keys } = await compareContents(config, '', config.content, signal)
    return new Set(compared_by === 'keys' ? keys.map(({ key }) => key) : [])
  })
  const keys = $derived([...new Set([...own_keys, ...(present.data ?? [])])])
  const found = $derived(keys.filter((key) => key.toLowerCase().includes(filter.toLowerCase())))
  const isChanged = $derived([...edits].some(([key, isOn]) => isOn !== own_keys.includes(key)))

  const isOwn = (key: string) => edits.get(key) ?? own_keys.includes(key)

  function submit() {
    const body = { own_keys: keys.filter(isOwn), cas_own_keys: own_keys }
    const isDone = async () => {
      const stored = (await configSubject(config).read())?.own_keys ?? []
      return [...edits].every(([key, isOn]) => stored.includes(key) === isOn)
    }
    return sendChange(namespace, 'PUT', path`v1/configs/${data_id}/own-keys`, () => ({
      query: { namespace, group },
      body,
      condition: { checkedBy: 'cas_own_keys' },
      isDone,
    }))
  }
</script>

<Dialog
  {namespace}
  title={t('own.title')}
  action={needsReview(namespace) ? reviewText('review.continue') : common('act.save')}
  isDisabled={!isChanged}
  {submit}
  {close}
>
  <p>{t('own.why')}</p>
  <label>{t('own.find')}<input bind:value={filter} spellcheck="false" /></label>
  <div class="keys">
    {#if present.problem}<ProblemView problem={present.problem} />
    {:else if present.data}
      {#each found.slice(0, ROWS_MAX) as key (key)}
        <label class="check">
          <input type="checkbox" bind:checked={() => isOwn(key), (isOn) => edits.set(key, isOn)} />
          <KeyName {key} />
          {#if !present.data.has(key)}<small class="nowrap">{t('keys.absent')}</small>{/if}
        </label>
      {:else}<p>{t('own.no_keys')}</p>{/each}
      {#if found.length > ROWS_MAX}<p>{common('plan.more_keys', { n: found.length - ROWS_MAX })}</p>{/if}
    {:else}<Skeleton />{/if}
  </div>
</Dialog>

<style>
  .keys {
    height: min(280px, 35vh);
    padding: var(--s1) var(--s3);
    border: 1px solid var(--line);
    border-radius: var(--round);
    overflow: auto;
  }
  .check {
    padding: 3px 0;
    color: var(--ink);
  }
</style>
