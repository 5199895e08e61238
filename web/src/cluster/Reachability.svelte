<script lang="ts">
  import { cluster } from '../lib/cluster.svelte'
  import { roundTrip } from '../lib/format'
  import { t } from '../lib/text'
  import NodeName from '../components/NodeName.svelte'

  function cell(by: string, about: string): [tone: string, text: string] {
    if (by === about) return ['self', '']
    const member = cluster.opinion(by, about)
    if (!member) return ['unsure', t('reach.unknown')]
    if (member.state === 'suspect') return ['warn', t('member.suspect')]
    if (!member.linked || member.state !== 'alive') return ['bad', t('member.apart')]
    return ['', member.round_trip_us === undefined ? t('reach.linked') : roundTrip(member.round_trip_us)]
  }
</script>

{#if cluster.nodes.length > 1}
  <section>
    <h2>{t('reach.title')}</h2>
    <p class="quiet">{t('reach.why')}</p>
    <table>
      <thead>
        <tr>
          <td></td>{#each cluster.nodes as node (node)}<th scope="col"><NodeName {node} /></th>{/each}
        </tr>
      </thead>
      <tbody>
        {#each cluster.nodes as by (by)}
          <tr>
            <th scope="row"><NodeName node={by} /></th>
            {#each cluster.nodes as about (about)}{const [tone, text] = $derived(cell(by, about))}<td class={tone}>
                {text}
              </td>{/each}
          </tr>
        {/each}
      </tbody>
    </table>
  </section>
{/if}

<style>
  p {
    font: var(--t-row);
  }
  table {
    border-collapse: separate;
    border-spacing: 3px;
    margin: var(--s3) 0 0 -3px;
    font: var(--t-row);
    width: 100%;
    table-layout: fixed;
  }
  th {
    font-weight: 400;
    text-align: start;
    padding: 2px 0;
  }
  thead th,
  td {
    text-align: center;
  }
  thead td {
    width: 56px;
  }
  tbody td {
    height: 38px;
    border-radius: 4px;
    background: var(--paper);
    color: var(--ink-2);
    overflow: hidden;
    text-overflow: ellipsis;
  }
  .self {
    background: none;
    box-shadow: inset 0 0 0 1px var(--line);
  }
  .unsure {
    background: var(--warn-wash);
    color: var(--warn);
  }
  .warn {
    background: var(--warn-fill);
    color: #14181a;
    font-weight: 600;
  }
  .bad {
    background: var(--bad-fill);
    color: var(--on-bad);
    font-weight: 600;
  }
</style>
