<!-- The keys of one config in the preview of a promotion, each with its choice. -->
<script lang="ts">
  import type { PromotedConfig, PromotedKey } from '../api/types'
  import { t } from '../lib/environment_text'
  import type { Selection } from '../lib/selection.svelte'
  import Fold from './Fold.svelte'
  import KeyName from './KeyName.svelte'
  import KeyTable from './KeyTable.svelte'

  interface Props {
    config: PromotedConfig
    from: string
    to: string
    selection: Selection
  }
  let { config, from, to, selection }: Props = $props()

  const isFolded = ({ own, secret, kind }: PromotedKey) => (own || secret) && kind !== 'added'
  const isMarkable = (change: PromotedKey) => change.kind !== 'added' && !isFolded(change)

  const waiting = $derived(config.keys.filter((change) => !isFolded(change)))
  const folded = $derived(config.keys.filter(isFolded))
  const taken = $derived(folded.filter(isSelected).length)

  /** A click shows at once, before the server has answered. */
  function isSelected({ key, selected }: PromotedKey) {
    const choice = selection.choiceOf(config, key)
    return choice ? choice === 'take' : selected
  }

  function leaveOut({ key }: PromotedKey, marks: boolean) {
    selection.choose(config, key, marks ? 'keep' : 'postpone')
  }

  function select(change: PromotedKey, isOn: boolean) {
    if (isOn) selection.choose(config, change.key, 'take')
    else leaveOut(change, isMarkable(change))
  }
</script>

{#snippet name(change: PromotedKey)}
  <label class="check">
    <input type="checkbox" bind:checked={() => isSelected(change), (isOn) => select(change, isOn)} />
    <KeyName key={change.key} own={change.own} />
  </label>
  <div class="outcome">
    {#if isSelected(change)}
      {#if change.kind === 'removed'}<span class="warn">{t('promote.removes', { to })}</span>{/if}
    {:else if change.kind === 'added'}<span class="warn">{t('promote.stays_missing', { to })}</span>
    {:else if isMarkable(change)}
      <label class="check mark-key">
        <input
          type="checkbox"
          bind:checked={() => selection.choiceOf(config, change.key) === 'keep', (isOn) => leaveOut(change, isOn)}
        />
        {t('promote.mark', { to })}
      </label>
    {/if}
  </div>
{/snippet}

{#snippet table(keys: PromotedKey[])}
  <KeyTable
    {keys}
    before={t('promote.now', { to })}
    after={t('promote.from', { from })}
    isApplied={isSelected}
    {name}
  />
{/snippet}

{#if waiting.length > 0}{@render table(waiting)}{/if}
{#if folded.length > 0}
  <Fold title={t(taken > 0 ? 'promote.own_taken' : 'promote.own', { n: folded.length, taken, to })}>
    {@render table(folded)}
  </Fold>
{/if}

<style>
  .outcome {
    padding-left: 21px;
    color: var(--ink-2);
    font: var(--t-small);
  }
  .mark-key {
    margin-top: var(--s1);
  }
  .mark-key input {
    accent-color: var(--ink-3);
  }
</style>
