<!-- In `trine dev`: the way to the lab's port, when the node of this page does not answer. -->
<script lang="ts">
  import { live } from '../api/live.svelte'
  import { devCluster } from '../lib/faults.svelte'
  import { t } from '../lib/text'
</script>

{#if live.lostAt !== undefined && devCluster.ownNode}
  <p class="notice">
    <span>{t('faults.own_node_down', { node: devCluster.ownNode })}</span>
    <button onclick={() => location.assign(devCluster.pageAtLab)}>{t('faults.continue')}</button>
  </p>
{/if}

<style>
  p {
    border-radius: 0;
    padding-inline: var(--s6);
  }
  @media (max-width: 760px) {
    p {
      padding-inline: var(--s4);
    }
  }
</style>
