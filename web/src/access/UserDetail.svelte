<!-- The roles of a user, what each role allows, and the changes that an administrator can make. -->
<script lang="ts">
  import { path } from '../api/client'
  import type { RevocationResult, Role, User } from '../api/types'
  import { Seen } from '../lib/seen'
  import { userSubject } from '../lib/subjects'
  import { t } from '../lib/text'
  import { write } from '../lib/write'
  import Dialog from '../components/Dialog.svelte'
  import RevokeDialog from './RevokeDialog.svelte'
  import RolePermissions from './RolePermissions.svelte'

  let { user, roles, changed }: { user: User; roles: Role[]; changed: () => void } = $props()

  let dialog = $state<'role' | 'password' | 'delete'>()

  /** The user at the time when the dialog opened. */
  let seen: Seen<User>
  const route = $derived(path`v1/users/${user.name}`)

  function show(name: typeof dialog) {
    seen = new Seen(userSubject(user.name), user)
    dialog = name
  }

  const grant = (role: string) =>
    write('PUT', path`v1/roles/${role}/users/${user.name}`, {
      condition: { unconditional: 'It adds one holder, and replaces nothing' },
      isDone: async () => (await seen.subject.read())?.roles.includes(role) ?? false,
    })
  const setPassword = (password: string) =>
    write<RevocationResult>('PUT', route, { body: { password }, condition: seen.condition })
  const remove = () => write<RevocationResult>('DELETE', route, { condition: seen.condition, isDone: seen.isGone })

  const close = () => {
    dialog = undefined
    changed()
  }
</script>

<div class="detail" role="row">
  <div role="cell">
    {#if user.provider}<p class="quiet">{t('users.external', { provider: user.provider.toUpperCase() })}</p>{/if}
    {#each user.roles as name (name)}
      <RolePermissions {name} {roles} holder={user.provider ? undefined : user.name} {changed} />
    {:else}<p class="quiet">{t('roles.none')}</p>{/each}
    <p class="acts">
      {#if !user.provider}
        <button class="button" onclick={() => show('role')}>{t('roles.grant')}</button>
        <button class="button" onclick={() => show('password')}>{t('users.set_password')}</button>
      {/if}
      <button class="button" onclick={() => show('delete')}>{t('act.delete')}</button>
    </p>
  </div>
</div>

{#if dialog === 'role'}
  {let role = $state('')}
  <Dialog title={t('roles.grant')} action={t('act.save')} submit={() => grant(role)} {close}>
    <p>{t('roles.grant_why')}</p>
    <label>{t('roles.name')}<input bind:value={role} required list="roles" spellcheck="false" /></label>
    <datalist id="roles">
      {#each roles as { name } (name)}
        <option value={name}></option>
      {/each}
    </datalist>
  </Dialog>
{:else if dialog === 'password'}
  {let password = $state('')}
  <RevokeDialog
    title={t('users.set_password')}
    action={t('act.save')}
    revoked={{ user: user.name }}
    submit={() => setPassword(password)}
    {close}
  >
    <label>
      {t('access.new_password')}<input type="password" bind:value={password} required autocomplete="new-password" />
    </label>
  </RevokeDialog>
{:else if dialog === 'delete'}
  <RevokeDialog
    title={t('config.delete', { name: user.name })}
    action={t('act.delete')}
    revoked={{ user: user.name }}
    submit={remove}
    {close}
  >
    <p>{t(user.provider ? 'users.delete_external_why' : 'users.delete_why')}</p>
  </RevokeDialog>
{/if}

<style>
  .detail {
    padding: var(--s4) var(--s2);
    border-bottom: 1px solid var(--line);
    background: var(--paper);
  }
  .detail > div {
    display: grid;
    gap: var(--s4);
  }
</style>
