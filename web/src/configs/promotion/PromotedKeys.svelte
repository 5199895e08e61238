<!-- The keys of one config in the preview of a promotion, each with its choice. -->
<script lang="ts">
  import type { PromotedConfig, PromotedKey } from '../../api/types'
  import { t } from '../../lib/environment_text'
  import type { Selection } from '../../lib/selection.svelte'
  import KeyName from '../../components/KeyName.svelte'
  import KeyTable from '../../components/KeyTable.svelte'

  interface Props {
    config: PromotedConfig
    from: string
    to: string
    selection: Selection
  }
  let { config, from, to, selection }: Props = $props()

  /** Keys that are expected to differ come last. */
  const rank = ({ own, secret }: PromotedKey) => (own ? 2 : secret ? 1 : 0)
  const keys = $derived([...config.keys].sort((a, b) => rank(a) - rank(b)))

  /** A click shows at once, before the server has answered. */
  function isSelected({ key, selected }: PromotedKey) {
    const choice = selection.choiceOf(config, key)
    return choice ? choice === 'take' : selected
  }
</script>

<KeyTable {keys} before={t('promote.now', { to })} after={t('promote.from', { from })} isApplied={isSelected}>
  {#snippet name(change)}
    {const { key, kind, own, secret } = $derived(change)}
    {const isKept = $derived(selection.choiceOf(config, key) === 'keep')}
    <label class="check">
      <input
        type="checkbox"
        bind:checked={() => isSelected(change), (isOn) => selection.choose(config, key, isOn ? 'take' : 'postpone')}
      />
      <KeyName {key} {own} />
    </label>
    <div class="outcome">
      {#if isSelected(change)}
        {#if kind === 'removed'}<span class="warn">{t('promote.removes', { to })}</span>{/if}
      {:else if selection.all}
        {#if kind !== 'changed'}<span class="warn">{t(`promote.not_${kind}`, { to })}</span>
        {:else if secret}<span class="warn">{t('promote.secret')}</span>{/if}
      {/if}
      {#if !own}
        <label class="check mark-key">
          <input
            type="checkbox"
            bind:checked={() => isKept, (isOn) => selection.choose(config, key, isOn ? 'keep' : 'postpone')}
          />
          {t('promote.mark', { to })}
        </label>
      {/if}
    </div>
  {/snippet}
</KeyTable>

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
