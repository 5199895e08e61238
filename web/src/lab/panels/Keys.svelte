<!-- The same names in the registry and in the cache of each machine. -->
<script lang="ts">
  import { distinct } from '../geometry'
  import type { NodeState, Recording, State } from '../recording'
  import { t } from '../text'
  import NodeTable from './NodeTable.svelte'
  import Panel from './Panel.svelte'

  let { recording, moment }: { recording: Recording; moment: State } = $props()

  /** Each system tells whether a node writes a name, only copies it, or lacks it. */
  const SYSTEMS = {
    distro({ id, records }: NodeState, name: string) {
      const record = records.get(name)
      if (record?.state === 'listed') return record.owner === id ? 'owner' : 'copy'
    },
    cache({ keys, role }: NodeState, name: string) {
      if (keys.includes(name)) return role?.role === 'primary' ? 'primary' : 'replica'
    },
  }
  const LOOKS = { owner: 'solid', primary: 'solid', copy: 'outlined', replica: 'outlined' }

  const namesUntil = (until: number) => ({
    distro: recording
      .events('record')
      .filter(({ at }) => at <= until)
      .map(({ key }) => key),
    cache: recording
      .events('keys')
      .filter(({ at }) => at <= until)
      .flatMap(({ names }) => names),
  })
  const names = $derived(distinct(Object.values(namesUntil(Infinity)).flat()))
  const written = $derived(namesUntil(moment.now))
  const running = $derived(moment.nodes.filter(({ process }) => process !== 'stopped'))
</script>

<Panel
  title="records.title"
  key={[
    ['solid', 'keys.writes'],
    ['outlined', 'keys.holds'],
  ]}
>
  <div class="systems">
    {#each ['distro', 'cache'] as const as system}
      <div>
        <h3>{t(`keys.${system}`)}</h3>
        <NodeTable {recording} {moment} name={t(`keys.${system}`)} widthMin={26 + 100 * names.length}>
          {#snippet head()}
            {#each names as name}
              {const n = $derived(running.filter((node) => SYSTEMS[system](node, name)).length)}
              <th scope="col">
                <b>{name}</b>
                {#if written[system].includes(name)}<span class={{ bad: n === 0 }}>{t('keys.copies', { n })}</span>{/if}
              </th>
            {/each}
          {/snippet}
          {#snippet cells(node)}
            {#each names as name}
              {const part = $derived(running.includes(node) && SYSTEMS[system](node, name))}
              {const writer = $derived(system === 'distro' ? node.records.get(name)?.owner : node.id)}
              <td>
                {#if part}<span class="cell {recording.hue(writer)} {LOOKS[part]}">
                    {t(`keys.${part}`)}
                  </span>{:else}<span class="cell vacant"></span>{/if}
              </td>
            {/each}
          {/snippet}
        </NodeTable>
      </div>
    {/each}
  </div>
</Panel>

<style>
  .systems {
    display: grid;
    grid-template-columns: repeat(auto-fit, minmax(min(100%, 340px), 1fr));
    gap: var(--s3) var(--s6);
    --node-row: 26px;
  }
  h3 {
    margin-top: var(--s1);
    font: var(--t-row);
    font-weight: 600;
  }
  b {
    color: var(--ink);
  }
</style>
