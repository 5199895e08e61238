<!-- What a role allows. Under one of its users it is read-only, because a change affects all of them. -->
<script lang="ts">
  import { path } from '../api/client'
  import type { Permission, RevocationResult, Role } from '../api/types'
  import { ADMIN_ROLE, permissionText } from '../lib/roles'
  import { router } from '../lib/router.svelte'
  import { roleSubject } from '../lib/subjects'
  import { t } from '../lib/text'
  import { write } from '../lib/write'
  import AddPermission from './AddPermission.svelte'
  import RevokeDialog from './RevokeDialog.svelte'
  import Rights from './Rights.svelte'
  import RoleHolders from './RoleHolders.svelte'

  interface Props {
    name: string
    roles: Role[]
    /** Local user from whom the role can be taken away. */
    holder?: string
    isEditable?: boolean
    changed: () => void
  }
  let { name, roles, holder, isEditable = false, changed }: Props = $props()

  let isAdding = $state(false)
  let isRevoking = $state(false)
  let removed = $state.raw<Permission>()

  const permissions = $derived(roles.find((role) => role.name === name)?.permissions ?? [])

  const readRole = () => roleSubject(name).read()

  const removePermission = (permission: Permission) =>
    write<RevocationResult>('DELETE', path`v1/roles/${name}/permissions`, {
      query: { ...permission },
      condition: { unconditional: 'It names the one permission that it removes' },
      isDone: async () => !(await readRole())?.permissions.map(permissionText).includes(permissionText(permission)),
    })
  const revoke = (user: string) =>
    write<RevocationResult>('DELETE', path`v1/roles/${name}/users/${user}`, {
      condition: { unconditional: 'It names the one holder that it removes' },
      isDone: async () => !(await readRole())?.users.includes(user),
    })

  function close() {
    isAdding = isRevoking = false
    removed = undefined
    changed()
  }
</script>

<section>
  {#if !isEditable}<h3>{name}</h3>{/if}
  {#if name === ADMIN_ROLE}<p>{t('roles.admin')}</p>{/if}
  {#each permissions as permission (permissionText(permission))}
    <p>
      <code>{permission.resource}</code><Rights action={permission.action} />
      {#if isEditable}<button onclick={() => (removed = permission)}>{t('act.remove')}</button>{/if}
    </p>
  {/each}
  <p class="acts">
    {#if name !== ADMIN_ROLE}
      {#if isEditable}<button onclick={() => (isAdding = true)}>{t('roles.add_permission')}</button>
      {:else}<button onclick={() => router.update({ role: name })}>{t('roles.edit')}</button>{/if}
    {/if}
    {#if holder}<button onclick={() => (isRevoking = true)}>{t('roles.revoke')}</button>{/if}
  </p>
</section>
{#if isAdding}<AddPermission role={name} {close} />
{:else if removed}
  <RevokeDialog
    title={removed.resource}
    action={t('act.remove')}
    revoked={{ role: name, ...removed }}
    submit={() => removePermission(removed!)}
    {close}
  >
    <p>{t('roles.remove_why', { name })}</p>
    <RoleHolders role={name} />
  </RevokeDialog>
{:else if isRevoking && holder}
  <RevokeDialog
    title="{holder}: {name}"
    action={t('roles.revoke')}
    revoked={{ role: name, user: holder }}
    submit={() => revoke(holder)}
    {close}
  />
{/if}

<style>
  section {
    display: grid;
    gap: 2px;
    font: var(--t-row);
  }
  p {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: var(--s3);
    min-height: 26px;
  }
  button {
    min-height: 24px;
    color: var(--ink-2);
    text-decoration: underline;
    text-underline-offset: 3px;
  }
</style>
