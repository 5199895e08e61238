<!-- The lab has a frame of its own, because it needs no node: `trine lab serve` has none. -->
<script lang="ts">
  import { session } from './api/session.svelte'
  import App from './App.svelte'
  import ReloadNotice from './components/ReloadNotice.svelte'
  import { preferences } from './lib/preferences.svelte'
  import { router } from './lib/router.svelte'

  const isLab = $derived(router.route.page === 'lab' && !session.isRefused)

  $effect(preferences.apply)
</script>

{#if isLab}
  {#await import('./lab/Lab.svelte') then { default: Lab }}<Lab />{:catch}<ReloadNotice />{/await}
{:else}<App />{/if}
