<script lang="ts">
  import { get, path } from '../api/client'
  import { Loader } from '../api/load.svelte'
  import type { List, Role, User } from '../api/types'
  import { Seen } from '../lib/seen'
  import { userSubject } from '../lib/subjects'
  import { t } from '../lib/text'
  import { write } from '../lib/write'
  import Dialog from '../components/Dialog.svelte'
  import FilterField from '../components/FilterField.svelte'
  import NamespaceRights from './NamespaceRights.svelte'
  import ProblemView from '../components/ProblemView.svelte'
  import Row from '../components/Row.svelte'
  import Skeleton from '../components/Skeleton.svelte'
  import Table from '../components/Table.svelte'
  import UserDetail from './UserDetail.svelte'

  const LIMIT = 200

  let { roles, changed }: { roles: Role[]; changed: () => void } = $props()

  let contains = $state('')
  let open = $state('')
  let isCreating = $state(false)

  const users = new Loader((signal) => {
    // The deletion of a role also changes this list.
    void roles
    return get<List<User>>('v1/users', { contains: contains || undefined, limit: LIMIT }, signal)
  })
  const rolesOf = (user: User) => roles.filter((role) => user.roles.includes(role.name))

  // No `isDone`: an existing user may have another password.
  const create = (name: string, password: string) =>
    write('PUT', path`v1/users/${name}`, { body: { password }, condition: new Seen(userSubject(name)).condition })

  function reload() {
    users.reload()
    changed()
  }
</script>

<div class="tools">
  <h2>{t('users.title')}</h2>
  <FilterField bind:value={contains} label={t('users.find')} />
  <span class="grow"></span>
  <button class="button" onclick={() => (isCreating = true)}>{t('users.new')}</button>
</div>
{#if users.problem}<ProblemView problem={users.problem} retry={reload} />{/if}
{#if users.data}
  <Table
    kind="users"
    label={t('users.title')}
    columns={[{ text: t('login.user') }, { text: t('roles.title') }, { text: t('namespaces.title') }]}
  >
    {#each users.data.items as user (user.name)}
      <Row onclick={() => (open = open === user.name ? '' : user.name)} isOpen={open === user.name}>
        {#snippet name()}<span>{user.name}</span>{#if user.provider}<span class="quiet">
              &nbsp;{user.provider.toUpperCase()}
            </span>{/if}{/snippet}
        <span role="cell" class="quiet">{user.roles.join(', ') || '–'}</span>
        <span role="cell" class="rights">
          <NamespaceRights roles={rolesOf(user)} isExpanded={open === user.name} />
        </span>
      </Row>
      {#if open === user.name}<UserDetail {user} {roles} changed={reload} />{/if}
    {/each}
  </Table>
  {#if users.data.count > LIMIT}<p class="quiet">{t('users.more', { n: LIMIT, of: users.data.count })}</p>{/if}
{:else if !users.problem}<Skeleton />{/if}

{#if isCreating}
  {let name = $state('')}
  {let password = $state('')}
  <Dialog
    title={t('users.new')}
    action={t('act.create')}
    submit={() => create(name, password)}
    close={() => {
      isCreating = false
      reload()
    }}
  >
    <label>{t('login.user')}<input bind:value={name} required autocomplete="off" spellcheck="false" /></label>
    <label>
      {t('login.password')}<input type="password" bind:value={password} required autocomplete="new-password" />
    </label>
    <p>{t('users.new_why')}</p>
  </Dialog>
{/if}

<style>
  :global(.users .line) {
    grid-template-columns: minmax(0, 2fr) minmax(0, 3fr);
    grid-auto-flow: column;
    grid-auto-columns: minmax(0, 9fr);
  }
  @media (max-width: 760px) {
    .rights,
    :global(.users .head > :nth-child(n + 3)) {
      display: none;
    }
  }
</style>
