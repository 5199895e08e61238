<script lang="ts">
  import { path } from '../api/client'
  import { readCaches } from '../api/caches'
  import { live } from '../api/live.svelte'
  import { Loader } from '../api/load.svelte'
  import { t as reviewText } from '../lib/review_text'
  import { permissionText, resourceOf } from '../lib/roles'
  import { roleSubject } from '../lib/subjects'
  import { t } from '../lib/text'
  import { write } from '../lib/write'
  import Dialog from '../components/Dialog.svelte'
  import RoleHolders from './RoleHolders.svelte'

  let { role, close }: { role: string; close: () => void } = $props()

  let namespace = $state('public')
  let group = $state('*')
  let kind = $state<'*' | 'naming' | 'config' | 'cache' | 'lock'>('*')
  /** Cache keys and locks belong to no namespace. */
  let pattern = $state('*')
  /** Empty for all caches. A cache can be granted before it runs. */
  let cache = $state('')
  const caches = new Loader((signal) => (kind === 'cache' ? readCaches(signal) : undefined))
  let action = $state('r')
  /** The permissions of the review are prefixes of a pattern. */
  const isForReview = $derived(action.endsWith('/'))
  const resource = $derived(
    kind === 'cache' || kind === 'lock'
      ? `${kind === 'cache' && cache.trim() ? `cache@${cache.trim()}` : kind}/${pattern}`
      : (isForReview ? action : '') + resourceOf(namespace, group, kind),
  )
  const hasConfigs = $derived(kind === '*' || kind === 'config')

  $effect(() => {
    if (isForReview && !hasConfigs) action = 'r'
  })

  function submit() {
    const permission = { resource, action: isForReview ? 'w' : action }
    return write('PUT', path`v1/roles/${role}/permissions`, {
      query: permission,
      condition: { unconditional: 'It adds one permission, and replaces nothing' },
      isDone: async () =>
        (await roleSubject(role).read())?.permissions.map(permissionText).includes(permissionText(permission)) ?? false,
    })
  }
</script>

<Dialog title={t('roles.permit', { role })} action={t('act.save')} {submit} {close}>
  <label>
    {t('roles.what')}
    <select bind:value={kind}>
      <option value="*">{t('roles.services_and_configs')}</option>
      <option value="naming">{t('nav.services')}</option>
      <option value="config">{t('nav.configs')}</option>
      <option value="cache">{t('roles.cache_keys')}</option>
      <option value="lock">{t('nav.locks')}</option>
    </select>
  </label>
  {#if kind === 'cache'}
    <label>
      {t('nav.cache')}<input
        bind:value={cache}
        list="cache-names"
        pattern="[^\/*]*"
        placeholder={t('roles.all_caches')}
        spellcheck="false"
      />
    </label>
    <datalist id="cache-names">
      {#each caches.data ?? [] as { name } (name)}<option value={name}></option>{/each}
    </datalist>
  {/if}
  {#if kind === 'cache' || kind === 'lock'}
    <label>{t('roles.pattern')}<input bind:value={pattern} required spellcheck="false" /></label>
  {:else}
    <label>
      {t('frame.namespace')}
      <select bind:value={namespace}>
        <option value="*">{t('roles.all_namespaces')}</option>
        {#each live.namespaces as { id } (id)}
          <option>{id}</option>
        {/each}
      </select>
    </label>
    <label>{t('head.group')}<input bind:value={group} required spellcheck="false" /></label>
  {/if}
  <label>
    {t('roles.action')}
    <select bind:value={action}>
      <option value="r">{t('right.read')}</option>
      <option value="w">{t('right.write')}</option>
      <option value="rw">{t('roles.both')}</option>
      {#if hasConfigs}
        <option value="approve/">{reviewText('review.may_approve')}</option>
        <option value="direct/">{reviewText('review.may_write_directly')}</option>
      {/if}
    </select>
  </label>
  <p class="mono">{resource}</p>
  <RoleHolders {role} />
</Dialog>
