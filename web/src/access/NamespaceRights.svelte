<!-- Each namespace in which these roles allow something. -->
<script lang="ts">
  import { live } from '../api/live.svelte'
  import type { Role } from '../api/types'
  import { ADMIN_ROLE, namespaceRights } from '../lib/roles'
  import { t } from '../lib/text'
  import Rights from './Rights.svelte'

  const COLLAPSED_MAX = 8

  let { roles, isExpanded }: { roles: Role[]; isExpanded: boolean } = $props()

  const all = $derived(
    live.namespaces
      .map(({ id }) => ({ id, ...namespaceRights(roles, id) }))
      .filter(({ whole, hasPartial }) => whole || hasPartial),
  )
  const shown = $derived(isExpanded ? all : all.slice(0, COLLAPSED_MAX))
</script>

<span class="all">
  {#if roles.some(({ name }) => name === ADMIN_ROLE)}<span>{t('roles.all_namespaces')} <Rights action="rw" /></span>
  {:else}
    {#each shown as { id, whole, hasPartial } (id)}<span>
        {id}
        <Rights action={whole} {hasPartial} />
      </span>{:else}<Rights action="" />{/each}
    {#if shown.length < all.length}<span class="quiet">
        {t('roles.more_namespaces', { n: all.length - shown.length })}
      </span>{/if}
  {/if}
</span>

<style>
  .all {
    display: flex;
    flex-wrap: wrap;
    gap: 2px var(--s4);
    padding-block: var(--s1);
    white-space: normal;
    overflow-wrap: anywhere;
  }
</style>
