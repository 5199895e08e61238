<script lang="ts">
  import { allItems } from '../api/lists'
  import { Loader } from '../api/load.svelte'
  import type { Role } from '../api/types'
  import AnonymousClients from './AnonymousClients.svelte'
  import NamespaceList from './NamespaceList.svelte'
  import OwnLogin from './OwnLogin.svelte'
  import Page from '../components/Page.svelte'
  import ProblemView from '../components/ProblemView.svelte'
  import RoleList from './RoleList.svelte'
  import TokenList from './TokenList.svelte'
  import UserList from './UserList.svelte'
  import { t as auditText } from '../lib/audit_text'
  import { curl, showCommand } from '../lib/command.svelte'
  import { rights } from '../lib/me.svelte'
  import { link } from '../lib/router.svelte'
  import { t } from '../lib/text'

  const roleList = new Loader((signal) => (rights.isAdmin ? allItems<Role>('v1/roles', signal) : undefined))
  const roles = $derived(roleList.data ?? [])

  showCommand(() => ({ cli: 'trine ns list', curl: curl('v1/namespaces') }))
</script>

<Page title={t('nav.access')}>
  {#if rights.isAdmin}<div class="tools">
      <a class="button" href={link('audit')}>{auditText('audit.title')}</a>
    </div>{/if}
  <OwnLogin />
  {#if rights.isAdmin}
    <AnonymousClients />
    {#if roleList.problem}<ProblemView problem={roleList.problem} retry={roleList.reload} />{/if}
    <UserList {roles} changed={roleList.reload} />
    <RoleList {roles} changed={roleList.reload} />
    <TokenList {roles} changed={roleList.reload} />
  {/if}
  <NamespaceList />
</Page>
