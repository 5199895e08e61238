<!-- The roles with their users. The address names the open one. -->
<script lang="ts">
  import { path } from '../api/client'
  import type { Role } from '../api/types'
  import { ADMIN_ROLE } from '../lib/roles'
  import { router } from '../lib/router.svelte'
  import { Seen } from '../lib/seen'
  import { roleSubject } from '../lib/subjects'
  import { t } from '../lib/text'
  import { write } from '../lib/write'
  import FilterField from '../components/FilterField.svelte'
  import RevokeDialog from './RevokeDialog.svelte'
  import RoleHolders from './RoleHolders.svelte'
  import RolePermissions from './RolePermissions.svelte'
  import Row from '../components/Row.svelte'
  import Table from '../components/Table.svelte'

  const LIMIT = 200

  let { roles, changed }: { roles: Role[]; changed: () => void } = $props()

  let contains = $state('')
  let deleted = $state.raw<Seen<Role>>()
  let detail = $state<HTMLElement>()

  const open = $derived(router.route.query.get('role') ?? '')
  const found = $derived(
    roles.filter(({ name, users }) => name === open || [name, ...users].some((text) => text.includes(contains))),
  )
  const shown = $derived(found.filter(({ name }, index) => index < LIMIT || name === open))

  $effect(() => {
    if (router.route.query.has('role')) detail?.scrollIntoView({ block: 'nearest' })
  })

  function close() {
    deleted = undefined
    changed()
  }
</script>

<div class="tools">
  <h2>{t('roles.title')}</h2>
  <FilterField bind:value={contains} label={t('roles.find')} />
</div>
<Table
  kind="roles"
  label={t('roles.title')}
  columns={[{ text: t('roles.name') }, { text: t('roles.holders') }, { text: t('roles.permissions'), isEnd: true }]}
>
  {#each shown as role (role.name)}
    <Row onclick={() => router.update({ role: open === role.name ? '' : role.name })} isOpen={open === role.name}>
      {#snippet name()}<span>{role.name}</span>{/snippet}
      <span role="cell" class="quiet holders">{role.users.join(', ') || '–'}</span>
      <span role="cell" class="end quiet">
        {role.name === ADMIN_ROLE ? t('roles.everything') : role.permissions.length}
      </span>
    </Row>
    {#if open === role.name}
      <div class="detail" role="row" bind:this={detail}>
        <div role="cell">
          <RolePermissions name={role.name} {roles} isEditable {changed} />
          {#if role.name !== ADMIN_ROLE}<p class="acts">
              <button class="button" onclick={() => (deleted = new Seen(roleSubject(role.name), role))}>
                {t('act.delete')}
              </button>
            </p>{/if}
        </div>
      </div>
    {/if}
  {/each}
</Table>
{#if shown.length < found.length}<p class="quiet">{t('roles.more', { n: shown.length, of: found.length })}</p>{/if}

{#if deleted}
  <RevokeDialog
    title={t('config.delete', { name: open })}
    action={t('act.delete')}
    revoked={{ role: open }}
    submit={() => write('DELETE', path`v1/roles/${open}`, { condition: deleted!.condition, isDone: deleted!.isGone })}
    {close}
  >
    <RoleHolders role={open} />
  </RevokeDialog>
{/if}

<style>
  :global(.roles .line) {
    grid-template-columns: minmax(0, 1fr) minmax(0, 3fr) 90px;
  }
  span.holders {
    padding-block: var(--s1);
    white-space: normal;
    overflow-wrap: anywhere;
  }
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
