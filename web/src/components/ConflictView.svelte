<!-- What has changed since the user saw an object, with the button that goes on nevertheless. -->
<script lang="ts">
  import { type Conflict, rowsOf } from '../lib/seen'
  import { t } from '../lib/write_text'
  import ReloadNotice from './ReloadNotice.svelte'

  interface Props {
    conflict: Conflict
    /** Text of the button whose write has failed. */
    action: string
    retry: () => void
  }
  let { conflict, action, retry }: Props = $props()

  const { name, before, now, replacement, isRepeat, accept } = $derived(conflict.describe())
  const kind = $derived(before ? (now ? 'changed' : 'gone') : 'exists')
  const isReplacing = $derived(replacement !== undefined && now !== undefined)

  const rows = $derived(rowsOf(conflict.describe()))

  function goOn() {
    accept!()
    retry()
  }
</script>

<section role="alert">
  <h2>{t(`conflict.${kind}`, { name })}</h2>
  <p>{t(isRepeat ? 'conflict.repeated' : 'conflict.nothing_changed')}</p>
  {#if kind === 'changed' && rows.length === 0}<p>{t('conflict.unlisted')}</p>{/if}
  <dl class="facts">
    {#each rows.filter(({ config }) => !config) as { label, from, to } (label)}
      <div>
        <dt>{label}</dt>
        <dd>
          {#if from !== undefined}{`${from || t('conflict.none')} → `}{/if}<b>{to || t('conflict.none')}</b>
        </dd>
      </div>
    {/each}
  </dl>
  {#each rows as { label, config, from = '', to = '' } (label)}
    {#if config}
      <p>{isReplacing ? t('conflict.replacement') : label}</p>
      {#await import('./Diff.svelte') then { default: Diff }}<div class="content">
          <Diff {config} before={from} after={to} />
        </div>{:catch}<ReloadNotice />{/await}
    {/if}
  {/each}
  {#if accept}<button class="button danger" type="button" onclick={goOn}>
      {isReplacing ? t('conflict.replace') : t('conflict.anyway', { action })}
    </button>{/if}
</section>

<style>
  section {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--s2);
    padding: var(--s3) var(--s4);
    border-radius: var(--round);
    background: var(--warn-wash);
    overflow-wrap: anywhere;
  }
  h2 {
    color: var(--warn);
  }
  dl:not(:has(div)) {
    display: none;
  }
  dt {
    color: var(--ink-2);
  }
  .content {
    padding: var(--s2);
    border-radius: var(--round);
    background: var(--sheet);
  }
  button {
    justify-self: start;
  }
</style>
