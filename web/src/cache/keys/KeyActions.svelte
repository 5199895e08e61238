<!-- Edits a string, deletes a cache key, or changes its expiry. -->
<script lang="ts">
  import { problemOf } from '../../api/client'
  import type { CacheKey, Problem } from '../../api/types'
  import Dialog from '../../components/Dialog.svelte'
  import ProblemView from '../../components/ProblemView.svelte'
  import { bytes } from '../../lib/format'
  import { t as commonText } from '../../lib/text'
  import { write } from '../../lib/write'
  import { t } from '../cache_text'
  import EditString from './EditString.svelte'
  import type { KeyBrowser } from './key_browser.svelte'
  import { type KeyName, keyRoute, readString, type Value } from './requests'

  /** The default limit of a request's body. */
  const EDITED_BYTES_MAX = 2 ** 20
  const HOUR_MS = 3_600_000
  const UNITS = [
    ['key.seconds', 1000],
    ['key.minutes', 60_000],
    ['key.hours', HOUR_MS],
    ['key.days', 24 * HOUR_MS],
  ] as const

  const condition = { unconditional: 'Only the value of a string has a version' }

  let { browser, name, found }: { browser: KeyBrowser; name: KeyName; found: CacheKey } = $props()

  let dialog = $state<'expiry' | 'delete'>()
  let edited = $state.raw<Value>()
  let problem = $state.raw<Problem>()

  const route = $derived(keyRoute(name.key))
  const query = $derived({ cache: name.cache, db: name.db })
  const place = $derived(browser.place(name.db))
  const isTooLong = $derived(found.length > EDITED_BYTES_MAX)
  const close = () => (dialog = undefined)

  /** The form begins with the present value, and all of it. */
  async function edit() {
    if (isTooLong) return
    problem = undefined
    try {
      edited = await readString(name)
      if (!edited) browser.refresh()
    } catch (error) {
      problem = problemOf(error)
    }
  }

  function closeEditor() {
    edited = undefined
    browser.refresh()
  }

  async function saveExpiry(ttl_ms: number | undefined) {
    if (ttl_ms !== undefined) await write('PUT', `${route}/expiry`, { query, body: { ttl_ms }, condition })
    else await write('DELETE', `${route}/expiry`, { query, condition })
    browser.refresh()
  }

  async function remove() {
    await write('DELETE', route, { query, condition })
    browser.close()
    browser.refresh()
  }
</script>

<p class="acts">
  {#if found.type === 'string'}
    <button class="button" aria-disabled={isTooLong} onclick={edit}>{t('edit.open')}</button>
  {/if}
  <button class="button" onclick={() => (dialog = 'expiry')}>{t('key.expiry')}</button>
  <button class="button" onclick={() => (dialog = 'delete')}>{commonText('act.delete')}</button>
  {#if found.type === 'string' && isTooLong}
    <span class="quiet">{t('edit.too_long', { bytes: bytes(EDITED_BYTES_MAX) })}</span>
  {/if}
</p>
{#if problem}<ProblemView {problem} />{/if}
{#if edited}<EditString {name} {place} opened={edited} close={closeEditor} />{/if}
{#if dialog === 'expiry'}
  {let expires = $state(true)}
  {let amount = $state(1)}
  {let unitMs = $state(HOUR_MS)}
  <Dialog
    title={name.key}
    action={commonText('act.save')}
    submit={() => saveExpiry(expires ? amount * unitMs : undefined)}
    {close}
  >
    {#if place}<p>{place}</p>{/if}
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
    title={commonText('config.delete', { name: name.key })}
    action={commonText('act.delete')}
    isDangerous
    submit={remove}
    {close}
  >
    {#if place}<p>{place}</p>{/if}
    <p>{t('key.delete_why')}</p>
  </Dialog>
{/if}
