<!-- One config in the preview of a promotion. -->
<script lang="ts">
  import type { PromotedConfig, PromotionPlan } from '../../api/types'
  import { t } from '../../lib/environment_text'
  import { t as keyText } from '../../lib/key_text'
  import { link } from '../../lib/router.svelte'
  import type { Selection } from '../../lib/selection.svelte'
  import { t as common } from '../../lib/text'
  import Fold from '../../components/Fold.svelte'
  import PromotedKeys from './PromotedKeys.svelte'
  import PromotionDiff from '../PromotionDiff.svelte'

  interface Props {
    config: PromotedConfig
    plan: PromotionPlan
    from: string
    to: string
    selection: Selection
  }
  let { config, plan, from, to, selection }: Props = $props()

  const { group, data_id, source, target, obstacle, syntax } = $derived(config)
  const change = $derived(plan.changes.find((it) => it.group === group && it.data_id === data_id))
</script>

{#snippet diff()}
  <PromotionDiff {from} {group} dataId={data_id} {target} result={change?.content ?? source} />
{/snippet}

<section aria-label="{group}/{data_id}">
  <h3>
    {data_id}
    <small>
      {group}{#if target === undefined}{' · '}{t('compare.missing', { to })}{/if}
    </small>
  </h3>
  {#if config.whole}
    {#if target !== undefined}
      <p class="notice">
        {t('promote.is_whole', { to })}<button onclick={() => selection.add(config)}>{t('promote.undo')}</button>
      </p>
    {/if}
    {#if !config.encrypted}{@render diff()}{/if}
  {:else if config.keys.length > 0}
    <PromotedKeys {config} {from} {to} {selection} />
    {#if change}<Fold title={t('promote.result', { to })}>{@render diff()}</Fold>{/if}
  {:else if !obstacle}<p class="quiet">{keyText('keys.same')}</p>
  {:else if !config.encrypted}{@render diff()}{/if}
  {#if obstacle}
    <div class="obstacle" role="alert">
      <p class="warn">{t(`promote.${obstacle.code}`)}</p>
      {#if obstacle.code === 'unreadable' || obstacle.code === 'not_editable'}<p>{obstacle.why}</p>{/if}
      <p class="acts">
        {#if !config.encrypted}
          <a class="button" href={link('config', [group, data_id], { namespace: to, source: from })}>
            {t('promote.edit')}
          </a>
        {/if}
        <button class="button" onclick={() => selection.add(config, { whole: true })}>{t('promote.whole')}</button>
        {#if selection.configs.length > 1}
          <button class="button" onclick={() => selection.remove(config)}>{t('promote.leave_out')}</button>
        {/if}
      </p>
    </div>
  {/if}
  {#if syntax}
    <p class="bad" role="alert">
      {common('config.invalid', { ...syntax })}<br />{common('config.invalid_at', { ...syntax })}
    </p>
  {/if}
</section>

<style>
  section,
  .obstacle {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--s2);
    font: var(--t-row);
    overflow-wrap: anywhere;
  }
  .obstacle {
    padding: var(--s3) var(--s4);
    border-radius: var(--round);
    background: var(--warn-wash);
  }
</style>
