<script lang="ts">
  import type { ConfigListeners } from '../../api/types'
  import { ROLLOUT } from './listeners'
  import { t } from '../../lib/text'
  import Empty from '../../components/Empty.svelte'
  import NodeName from '../../components/NodeName.svelte'
  import Row from '../../components/Row.svelte'
  import Say from '../../components/Say.svelte'
  import Table from '../../components/Table.svelte'

  let { listeners }: { listeners: ConfigListeners } = $props()
</script>

{#if listeners.silent.length > 0}<p class="notice">
    <span><Say text="subscribers.silent" values={{ nodes: { nodes: listeners.silent } }} /></span>
  </p>{/if}
{#if listeners.items.length === 0}
  <Empty title={t('config.nobody')} why={t('config.nobody_why')} />
{:else}
  <Table
    kind="listeners"
    label={t('config.listeners')}
    columns={[
      { text: t('head.address') },
      { text: t('head.application') },
      { text: t('head.sdk') },
      { text: t('head.connected') },
      { text: t('head.holds') },
    ]}
  >
    {#each listeners.items.toSorted((a, b) => Number(a.current) - Number(b.current)) as { address, application, sdk, node, current, md5, gray }}
      <Row>
        {#snippet name()}<span class="mono">{address}</span>{/snippet}
        <span role="cell">{application || '–'}</span><span role="cell" class="quiet">{sdk}</span><span role="cell">
          <NodeName {node} />
        </span>
        <span role="cell" class={current ? 'quiet' : 'warn'}>
          {!current
            ? t('config.holds_old', { md5: md5.slice(0, 8) })
            : gray === ROLLOUT
              ? t('config.holds_rollout')
              : gray
                ? t('config.holds_gray', { name: gray })
                : t('config.holds_current')}
        </span>
      </Row>
    {/each}
  </Table>
{/if}

<style>
  :global(.listeners .line) {
    grid-template-columns: minmax(0, 1fr) minmax(0, 1fr) minmax(0, 1fr) 110px 200px;
  }
  @media (max-width: 760px) {
    :global(.listeners .line) {
      grid-template-columns: minmax(0, 1fr) 170px;
    }
    :global(.listeners .line > :is(:nth-child(2), :nth-child(3), :nth-child(4))) {
      display: none;
    }
  }
</style>
