<script lang="ts">
  import { get } from '../api/client'
  import { Loader } from '../api/load.svelte'
  import type { List, Role } from '../api/types'
  import AnonymousClients from '../components/AnonymousClients.svelte'
  import NamespaceList from '../components/NamespaceList.svelte'
  import OwnLogin from '../components/OwnLogin.svelte'
  import Page from '../components/Page.svelte'
  import TokenList from '../components/TokenList.svelte'
  import UserList from '../components/UserList.svelte'
  import { t as auditText } from '../lib/audit_text'
  import { curl, showCommand } from '../lib/command.svelte'
  import { rights } from '../lib/me.svelte'
  import { link } from '../lib/router.svelte'
  import { t } from '../lib/text'

  const roleList = new Loader((signal) => (rights.isAdmin ? get<List<Role>>('v1/roles', { limit: 1000 }, signal) : undefined))
  const roles = $derived(roleList.data?.items ?? [])

  showCommand(() => ({ cli: 'trine ns list', curl: curl('v1/namespaces') }))
</script>

<Page title={t('nav.access')}>
  {#if rights.isAdmin}<div class="tools"><a class="button" href={link('audit')}>{auditText('audit.title')}</a></div>{/if}
  <OwnLogin />
  {#if rights.isAdmin}
    <AnonymousClients />
    <UserList {roles} changed={roleList.reload} />
    <TokenList {roles} changed={roleList.reload} />
  {/if}
  <NamespaceList />
</Page>
