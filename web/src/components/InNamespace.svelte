<!-- Names the namespace in which a change takes effect. -->
<script lang="ts">
  import { live } from '../api/live.svelte'
  import { t } from '../lib/text'

  let { id }: { id: string } = $props()
  /** Ids from Nacos are often UUIDs. */
  const name = $derived(live.namespaces.find((namespace) => namespace.id === id)?.name ?? id)
</script>

<p>{t('frame.namespace')} <b>{name === id ? id : `${name} (${id})`}</b></p>

<style>
  b {
    padding: 2px 6px;
    border-radius: 3px;
    background: var(--pick);
    color: var(--ink);
    overflow-wrap: anywhere;
  }
</style>
