<script lang="ts">
  import type { ProvidedInstance, Service } from '../api/types'
  import { clock } from '../lib/clock.svelte'
  import type { Drains } from './drain.svelte'
  import { ago } from '../lib/format'
  import { joinLists, stateOf, type ListedInstance } from '../lib/instances'
  import { t } from '../lib/text'
  import InstanceDetail from './InstanceDetail.svelte'
  import ListedBy from './ListedBy.svelte'
  import NodeName from '../components/NodeName.svelte'
  import Row from '../components/Row.svelte'
  import Table from '../components/Table.svelte'

  /** Rows that are shown at first. */
  const SHOWN = 200

  interface Props {
    service: Service
    provided: ProvidedInstance[]
    answered: string[]
    drains: Drains
    /** Key of the instance whose details are shown. */
    open: string
  }
  let { service, provided, answered, drains, open = $bindable() }: Props = $props()

  let shown = $state(SHOWN)
  const instances = $derived(joinLists(service, provided))

  const describe = (instance: ListedInstance) =>
    instance.isListed ? stateOf(instance) : (['warn', 'instance.is_missing'] as const)

  function signOfLife({ connection, last_beat_at, ephemeral }: ListedInstance): string {
    if (last_beat_at) return t('instance.beat', { ago: ago(last_beat_at, clock.now) })
    if (connection) return t('instance.connected')
    return ephemeral ? '' : t('instance.persistent')
  }
</script>

<Table
  kind="instances"
  label={t('service.instances')}
  columns={[
    { text: t('head.instance') },
    { text: t('head.state') },
    { text: t('head.life') },
    { text: t('head.listed') },
    { text: t('head.owner_node') },
    { text: t('head.version') },
    { text: t('head.weight'), isEnd: true },
  ]}
>
  {#each instances.slice(0, shown) as instance (instance.key)}
    {const [tone, state] = $derived(describe(instance))}
    <Row onclick={() => (open = open === instance.key ? '' : instance.key)} isOpen={open === instance.key}>
      {#snippet name()}<span class="mono">{instance.ip}:{instance.port}</span>{/snippet}
      <span role="cell" class={tone}>{t(state)}</span>
      <span role="cell" class="quiet">{signOfLife(instance)}</span>
      <span role="cell"><ListedBy listing={instance.listed_by} {answered} /></span>
      <span role="cell">
        {#if instance.owner}<NodeName node={instance.owner} />{:else}<span class="quiet">–</span>{/if}
      </span>
      <span role="cell" class="mono quiet">{instance.metadata.version ?? ''}</span>
      <span role="cell" class="end">{instance.weight}</span>
    </Row>
    {#if open === instance.key}<InstanceDetail {service} {instance} {drains} />{/if}
  {/each}
</Table>
{#if instances.length > shown}
  <button class="button more" onclick={() => (shown *= 5)}>{t('act.more', { n: instances.length - shown })}</button>
{/if}

<style>
  :global(.instances .line) {
    grid-template-columns: minmax(160px, 1.3fr) 110px 150px 90px 80px 90px 60px;
  }
  .more {
    align-self: start;
  }
  @media (max-width: 1080px) {
    :global(.instances .line) {
      grid-template-columns: minmax(150px, 1fr) 110px 90px 80px 60px;
    }
    :global(.instances .line > :is(:nth-child(3), :nth-child(6))) {
      display: none;
    }
  }
  @media (max-width: 760px) {
    :global(.instances .line) {
      grid-template-columns: minmax(0, 1fr) 80px 64px;
    }
    :global(.instances .line > :is(:nth-child(5), :nth-child(7))) {
      display: none;
    }
  }
</style>
