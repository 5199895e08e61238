<!-- A session updates its address without an event. Any other change of the address opens a new session. -->
<script lang="ts">
  import { t } from '../text'
  import Workbench from './Workbench.svelte'

  let visits = $state(0)
</script>

<svelte:head><title>{t('frame.sandbox')} · Trine</title></svelte:head>
<svelte:window onhashchange={() => visits++} />

{#key visits}<Workbench />{/key}
