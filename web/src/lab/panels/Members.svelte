<!-- SWIM: each row is the member list of one node. -->
<script lang="ts">
  import type { Recording, State } from '../recording'
  import { t } from '../text'
  import NodeTable from './NodeTable.svelte'
  import Panel from './Panel.svelte'

  let { recording, moment }: { recording: Recording; moment: State } = $props()

  const HUES = { alive: 'n0', suspect: 'pfail', down: 'fail', left: 'fail' }
</script>

<Panel title="members.title" key={[['solid', 'members.changed']]}>
  <NodeTable {recording} {moment} name={t('members.title')} widthMin={26 + 66 * moment.nodes.length}>
    {#snippet head()}
      {#each moment.nodes as { id }}<th scope="col">{t('members.about', { node: id })}</th>{/each}
    {/snippet}
    {#snippet cells(node)}
      {#each moment.nodes as { id }}
        {const member = $derived(node.process === 'stopped' ? undefined : node.members[id])}
        <td>
          {#if member?.state}<span
              class="cell {HUES[member.state]} {member.at > Math.max(0, moment.since) ? 'solid' : 'tinted'}"
            >
              {t(`members.${member.state}`)}
            </span>
          {:else}<span class="cell vacant"></span>{/if}
        </td>
      {/each}
    {/snippet}
  </NodeTable>
</Panel>
