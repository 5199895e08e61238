<script lang="ts">
  import AnonymousClients from '../components/AnonymousClients.svelte'
  import NamespaceList from '../components/NamespaceList.svelte'
  import OwnLogin from '../components/OwnLogin.svelte'
  import Page from '../components/Page.svelte'
  import UserList from '../components/UserList.svelte'
  import { curl, showCommand } from '../lib/command.svelte'
  import { rights } from '../lib/me.svelte'
  import { t } from '../lib/text'

  showCommand(() => ({ cli: 'trine ns list', curl: curl('v1/namespaces') }))
</script>

<Page title={t('nav.access')}>
  <OwnLogin />
  {#if rights.isAdmin}<AnonymousClients /><UserList />{/if}
  <NamespaceList />
</Page>
