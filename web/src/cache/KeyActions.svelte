<!-- Deletes a cache key, or changes its expiry. -->
<script lang="ts">
  import { path } from '../api/client'
  import { t } from './cache_text'
  import { t as commonText } from '../lib/text'
  import { write } from '../lib/write'
  import Dialog from '../components/Dialog.svelte'

  const HOUR_MS = 3_600_000
  const UNITS = [
    ['key.seconds', 1000],
    ['key.minutes', 60_000],
    ['key.hours', HOUR_MS],
    ['key.days', 24 * HOUR_MS],
  ] as const

  const condition = { unconditional: 'Cache keys have no version' }

  let { key, changed, deleted }: { key: string; changed: () => void; deleted: () => void } = $props()

  let dialog = $state<'expiry' | 'delete'>()

  const route = $derived(path`v1/cache/keys/${key}`)
  const close = () => (dialog = undefined)

  async function saveExpiry(ttl_ms: number | undefined) {
    if (ttl_ms !== undefined) await write('PUT', `${route}/expiry`, { body: { ttl_ms }, condition })
    else await write('DELETE', `${route}/expiry`, { condition })
    changed()
  }
</script>

<p class="acts">
  <button class="button" onclick={() => (dialog = 'expiry')}>{t('key.expiry')}</button>
  <button class="button" onclick={() => (dialog = 'delete')}>{commonText('act.delete')}</button>
</p>
{#if dialog === 'expiry'}
  {let expires = $state(true)}
  {let amount = $state(1)}
  {let unitMs = $state(HOUR_MS)}
  <Dialog
    title={key}
    action={commonText('act.save')}
    submit={() => saveExpiry(expires ? amount * unitMs : undefined)}
    {close}
  >
    <label><input type="radio" value={false} bind:group={expires} /> {t('key.persists')}</label>
    <label><input type="radio" value={true} bind:group={expires} /> {t('key.expires')}</label>
    {#if expires}
      <label>{t('key.time')}<input type="number" min="1" required bind:value={amount} /></label>
      <label>
        {t('key.unit')}<select bind:value={unitMs}>
          {#each UNITS as [name, ms] (name)}
            <option value={ms}>{t(name)}</option>
          {/each}
        </select>
      </label>
    {/if}
  </Dialog>
{:else if dialog === 'delete'}
  <Dialog
    title={commonText('config.delete', { name: key })}
    action={commonText('act.delete')}
    isDangerous
    submit={() => write('DELETE', route, { condition }).then(deleted)}
    {close}
  >
    <p>{t('key.delete_why')}</p>
  </Dialog>
{/if}

<style>
  .acts {
    margin-top: var(--s3);
  }
</style>
