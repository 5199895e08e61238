<!-- The newest entries of the Raft log, and how many of them each node lacks. -->
<script lang="ts">
  import { cluster } from '../lib/cluster.svelte'
  import { count } from '../lib/format'
  import { t } from '../lib/text'
  import NodeName from '../components/NodeName.svelte'

  const CELLS = 24

  const newest = $derived(Math.max(0, ...cluster.perspectives.map(({ commit_index }) => commit_index)))
</script>

{#if cluster.perspectives.length > 0}
  <section>
    <h2>{t('log.title')}</h2>
    <p class="quiet">{t('log.why', { index: count(newest), term: cluster.status?.raft.term ?? 0 })}</p>
    {#each cluster.nodes as node (node)}
      {const known = $derived(cluster.perspectives.find((one) => one.node === node))}
      {const behind = $derived(known ? Math.max(0, newest - known.applied_index) : CELLS)}
      <div>
        <NodeName {node} />
        <span class="cells">
          {#each { length: CELLS } as _, at}<i class={{ on: at < CELLS - behind }}></i>{/each}
        </span>
        <small>
          {!known ? t('reach.unknown') : behind === 0 ? t('log.complete') : t('log.behind', { n: count(behind) })}
        </small>
      </div>
    {/each}
  </section>
{/if}

<style>
  section {
    display: grid;
    gap: var(--s2);
    align-content: start;
  }
  p {
    font: var(--t-row);
    margin-bottom: var(--s1);
  }
  div {
    display: grid;
    grid-template-columns: 64px minmax(0, 1fr) 84px;
    align-items: center;
    gap: var(--s2);
  }
  .cells {
    flex-wrap: nowrap;
  }
  .cells i {
    flex: 1;
    height: 14px;
    min-width: 3px;
  }
</style>
