<!-- Names everyone whom the change of a role affects. It reads them anew, because the page may be old. -->
<script lang="ts">
  import { allItems } from '../api/lists'
  import { Loader } from '../api/load.svelte'
  import type { Role } from '../api/types'
  import { t } from '../lib/text'
  import ProblemView from '../components/ProblemView.svelte'
  import Say from '../components/Say.svelte'

  let { role }: { role: string } = $props()

  const roles = new Loader((signal) => allItems<Role>('v1/roles', signal))
  const users = $derived(roles.data?.find(({ name }) => name === role)?.users ?? [])
</script>

{#if roles.problem}<ProblemView problem={roles.problem} retry={roles.reload} />
{:else if users.length > 0}<p><Say text="roles.affected" values={{ names: { bold: users.join(', ') } }} /></p>
{:else if roles.data}<p>{t('roles.nobody')}</p>{/if}

<style>
  p {
    overflow-wrap: anywhere;
  }
</style>
