<!-- Distro: the hash of each instance's address with each node. -->
<script lang="ts">
  import type { Recording, State } from '../recording'
  import { t } from '../text'
  import NodeTable from './NodeTable.svelte'
  import Panel from './Panel.svelte'

  let { recording, moment }: { recording: Recording; moment: State } = $props()

  const hashes = $derived(recording.events('hash').filter(({ at }) => at <= moment.now))
  const addresses = $derived(new Map(recording.events('hash').map(({ key, address }) => [key, address])))
  const hashOf = (node: string, key: string) => hashes.find((each) => each.node === node && each.key === key)?.hash
  const highest = (key: string) =>
    Math.max(...moment.nodes.filter(({ process }) => process !== 'stopped').map(({ id }) => hashOf(id, key) ?? 0))
</script>

<Panel title="hashes.title" key={[['solid', 'hashes.key']]}>
  <NodeTable {recording} {moment} name={t('hashes.title')} widthMin={26 + 110 * addresses.size}>
    {#snippet head()}
      {#each addresses as [key, address]}<th scope="col">{key} · {address}</th>{/each}
    {/snippet}
    {#snippet cells({ id, process })}
      {#each addresses.keys() as key}
        {const hash = $derived(hashOf(id, key))}
        <td>
          {#if process === 'stopped'}<s class="cell vacant">{hash}</s>
          {:else if hash === highest(key)}<span class="cell solid {recording.hue(id)}">
              {hash} <small>{t('hashes.highest')}</small>
            </span>
          {:else}<span class="cell vacant">{hash}</span>{/if}
        </td>
      {/each}
    {/snippet}
  </NodeTable>
</Panel>
