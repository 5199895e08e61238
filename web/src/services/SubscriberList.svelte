<script lang="ts">
  import type { Subscriber } from '../api/types'
  import { t } from '../lib/text'
  import Empty from '../components/Empty.svelte'
  import NodeName from '../components/NodeName.svelte'
  import Row from '../components/Row.svelte'
  import Say from '../components/Say.svelte'
  import Table from '../components/Table.svelte'

  let { subscribers, silent }: { subscribers: Subscriber[]; silent: string[] } = $props()
</script>

{#if silent.length > 0}<p class="notice">
    <span><Say text="subscribers.silent" values={{ nodes: { nodes: silent } }} /></span>
  </p>{/if}
{#if subscribers.length === 0}
  <Empty title={t('subscribers.none')} why={t('subscribers.none_why')} />
{:else}
  <Table
    kind="subscribers"
    label={t('service.subscribers')}
    columns={[
      { text: t('head.address') },
      { text: t('head.application') },
      { text: t('head.sdk') },
      { text: t('head.connected') },
      { text: t('head.holds') },
    ]}
  >
    {#each subscribers as { application, address, sdk, node, connection, current } (connection)}
      <Row>
        {#snippet name()}<span class="mono">{address}</span>{/snippet}
        <span role="cell">{application || '–'}</span><span role="cell" class="quiet">{sdk}</span><span role="cell">
          <NodeName {node} />
        </span>
        <span role="cell" class={current ? 'quiet' : 'warn'}>
          {t(current ? 'subscribers.current' : 'subscribers.older')}
        </span>
      </Row>
    {/each}
  </Table>
{/if}

<style>
  :global(.subscribers .line) {
    grid-template-columns: minmax(0, 1fr) minmax(0, 1fr) minmax(0, 1fr) 110px 130px;
  }
  @media (max-width: 760px) {
    :global(.subscribers .line) {
      grid-template-columns: minmax(0, 1fr) 60px 110px;
    }
    :global(.subscribers .line > :is(:nth-child(2), :nth-child(3))) {
      display: none;
    }
  }
</style>
