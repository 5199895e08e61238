<!-- What a role allows, and the changes that an administrator can make. -->
<script lang="ts">
  import { path, problemOf, send } from '../api/client'
  import type { Problem, Role } from '../api/types'
  import { ADMIN_ROLE, permissionText } from '../lib/roles'
  import { t } from '../lib/text'
  import AddPermission from './AddPermission.svelte'
  import ProblemView from './ProblemView.svelte'
  import Rights from './Rights.svelte'

  interface Props {
    name: string
    roles: Role[]
    /** Local user from whom the role can be taken away. */
    holder?: string
    changed: () => void
  }
  let { name, roles, holder, changed }: Props = $props()

  let isAdding = $state(false)
  let problem = $state.raw<Problem>()

  const permissions = $derived(roles.find((role) => role.name === name)?.permissions ?? [])

  async function attempt(action: () => Promise<unknown>) {
    problem = undefined
    try {
      await action()
      changed()
    } catch (error) {
      problem = problemOf(error)
    }
  }
</script>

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
    {#if name !== ADMIN_ROLE}<button onclick={() => (isAdding = true)}>{t('roles.add_permission')}</button>{/if}
    {#if holder}<button onclick={() => attempt(() => send('DELETE', path`v1/roles/${name}/users/${holder}`))}>{t('roles.revoke')}</button>{/if}
  </p>
</section>
{#if problem}<ProblemView {problem} />{/if}
{#if isAdding}<AddPermission role={name} close={() => { isAdding = false; changed() }} />{/if}

<style>
  section { display: grid; gap: 2px; font: var(--t-row); }
  p { display: flex; flex-wrap: wrap; align-items: center; gap: var(--s3); min-height: 26px; }
  button { min-height: 24px; color: var(--ink-2); text-decoration: underline; text-underline-offset: 3px; }
</style>
