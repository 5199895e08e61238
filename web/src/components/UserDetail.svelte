<!-- The roles of a user, what each role allows, and the changes that an administrator can make. -->
<script lang="ts">
  import { path, problemOf, send } from '../api/client'
  import type { Problem, Role, User } from '../api/types'
  import { ADMIN_ROLE, permissionText } from '../lib/roles'
  import { t } from '../lib/text'
  import AddPermission from './AddPermission.svelte'
  import Dialog from './Dialog.svelte'
  import ProblemView from './ProblemView.svelte'
  import Rights from './Rights.svelte'

  let { user, roles, changed }: { user: User; roles: Role[]; changed: () => void } = $props()

  let dialog = $state<'role' | 'password' | 'delete'>()
  let role = $state('')
  let password = $state('')
  let permitted = $state('')
  let problem = $state.raw<Problem>()

  const own = $derived(user.roles.map((name) => roles.find((role) => role.name === name) ?? { name, users: [], permissions: [] }))

  async function attempt(action: () => Promise<unknown>) {
    problem = undefined
    try {
      await action()
      changed()
    } catch (error) {
      problem = problemOf(error)
    }
  }
  const close = () => {
    dialog = undefined
    permitted = ''
    changed()
  }
</script>

<div class="detail" role="row">
  <div role="cell">
    {#each own as { name, permissions } (name)}
      <section>
        <h3>{name}</h3>
        {#if name === ADMIN_ROLE}<p>{t('roles.admin')}</p>{/if}
        {#each permissions as permission (permissionText(permission))}
          <p>
            <code>{permission.resource}</code><Rights action={permission.action} />
            <button onclick={() => attempt(() => send('DELETE', path`v1/roles/${name}/permissions`, { query: { ...permission } }))}>{t('act.remove')}</button>
          </p>
        {/each}
        <p class="acts">
          {#if name !== ADMIN_ROLE}<button onclick={() => (permitted = name)}>{t('roles.add_permission')}</button>{/if}
          <button onclick={() => attempt(() => send('DELETE', path`v1/roles/${name}/users/${user.name}`))}>{t('roles.revoke')}</button>
        </p>
      </section>
    {:else}<p class="quiet">{t('roles.none')}</p>{/each}
    {#if problem}<ProblemView {problem} />{/if}
    <p class="acts">
      <button class="button" onclick={() => (dialog = 'role')}>{t('roles.grant')}</button>
      <button class="button" onclick={() => (dialog = 'password')}>{t('users.set_password')}</button>
      <button class="button" onclick={() => (dialog = 'delete')}>{t('act.delete')}</button>
    </p>
  </div>
</div>

{#if permitted}<AddPermission role={permitted} {close} />{/if}
{#if dialog === 'role'}
  <Dialog title={t('roles.grant')} action={t('act.save')} submit={() => send('PUT', path`v1/roles/${role}/users/${user.name}`)} {close}>
    <p>{t('roles.grant_why')}</p>
    <label>{t('roles.name')}<input bind:value={role} required list="roles" spellcheck="false"></label>
    <datalist id="roles">{#each roles as { name } (name)}<option value={name}></option>{/each}</datalist>
  </Dialog>
{:else if dialog === 'password'}
  <Dialog title={t('users.set_password')} action={t('act.save')} submit={() => send('PUT', path`v1/users/${user.name}`, { body: { password } })} {close}>
    <label>{t('access.new_password')}<input type="password" bind:value={password} required autocomplete="new-password"></label>
  </Dialog>
{:else if dialog === 'delete'}
  <Dialog title={t('config.delete', { name: user.name })} action={t('act.delete')} isDangerous submit={() => send('DELETE', path`v1/users/${user.name}`)} {close}>
    <p>{t('users.delete_why')}</p>
  </Dialog>
{/if}

<style>
  .detail { padding: var(--s4) var(--s2); border-bottom: 1px solid var(--line); background: var(--paper); }
  .detail > div { display: grid; gap: var(--s4); }
  section { display: grid; gap: 2px; font: var(--t-row); }
  section p { display: flex; flex-wrap: wrap; align-items: center; gap: var(--s3); min-height: 26px; }
  section button { min-height: 24px; color: var(--ink-2); text-decoration: underline; text-underline-offset: 3px; }
</style>
