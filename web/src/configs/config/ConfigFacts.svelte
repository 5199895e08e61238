<!-- Beside an unchanged text: who has it, and who published it. -->
<script lang="ts">
  import type { Config, ConfigListener } from '../../api/types'
  import { clock } from '../../lib/clock.svelte'
  import { ago, bytes } from '../../lib/format'
  import { t as keyText } from '../../lib/key_text'
  import { countListeners } from './listeners'
  import { link } from '../../lib/router.svelte'
  import { t } from '../../lib/text'
  import Fold from '../../components/Fold.svelte'
  import KeyName from '../../components/KeyName.svelte'

  let { config, listeners }: { config: Config; listeners?: ConfigListener[] } = $props()

  const counts = $derived(countListeners(listeners ?? []))
</script>

{#if listeners}
  <h2>{t('config.who')}</h2>
  {#if listeners.length > 0}
    <div class="cells" role="img" aria-label={t('config.listeners_n', { n: listeners.length })}>
      {#each listeners as { address, application, current }}<i
          class={['on', { late: !current }]}
          title="{application} {address}"
        ></i>{/each}
    </div>
  {/if}
  <p>
    {#if listeners.length === 0}{t('config.nobody')}
    {:else if counts.formal === counts.all}{t('config.all_current', { n: counts.all })}
    {:else}
      {t('config.some_current', { n: counts.formal, of: counts.all })}
      {#if counts.rollout > 0}{t('config.some_rollout', { n: counts.rollout })}{/if}
      {#if counts.gray > 0}{t('config.some_gray', { n: counts.gray })}{/if}
      {#if counts.behind > 0}{t('config.some_old', { n: counts.behind })}{/if}
    {/if}
    <a href={link('explain', ['config', config.group, config.data_id])}>{t('act.explain')}</a>
  </p>
{/if}
<dl class="facts">
  <div>
    <dt>{t('head.revision')}</dt>
    <dd class="mono">{config.revision}</dd>
  </div>
  <div>
    <dt>{t('config.published')}</dt>
    <dd title={config.modified_at}>{config.modified_by} {ago(config.modified_at, clock.now)}</dd>
  </div>
  <div>
    <dt>{t('config.size')}</dt>
    <dd>{bytes(config.bytes)}</dd>
  </div>
  <div>
    <dt>{t('head.format')}</dt>
    <dd>{config.type}</dd>
  </div>
  <div>
    <dt>md5</dt>
    <dd class="mono">{config.md5}</dd>
  </div>
  {#if config.app}<div>
      <dt>{t('head.application')}</dt>
      <dd>{config.app}</dd>
    </div>{/if}
  {#if config.tags}<div>
      <dt>{t('config.tags')}</dt>
      <dd>{config.tags}</dd>
    </div>{/if}
  {#if config.description}<div>
      <dt>{t('config.description')}</dt>
      <dd>{config.description}</dd>
    </div>{/if}
</dl>
{#if config.own_keys?.length}
  <Fold title={keyText('own.count', { n: config.own_keys.length })}>
    <ul>
      {#each config.own_keys as key}<li><KeyName {key} /></li>{/each}
    </ul>
  </Fold>
{/if}

<style>
  p a {
    color: var(--ink-2);
  }
</style>
