<!-- The webhooks of the settings files, and whether their events are delivered. -->
<script lang="ts">
  import { get } from '../api/client'
  import { ALWAYS, Loader } from '../api/load.svelte'
  import type { Webhooks } from '../api/types'
  import { count } from '../lib/format'
  import { rights } from '../lib/me.svelte'
  import { t } from './webhook_text'
  import ProblemView from '../components/ProblemView.svelte'
  import Row from '../components/Row.svelte'
  import Table from '../components/Table.svelte'

  const INTERVAL_MS = 10_000

  const webhooks = new Loader(
    (signal) => (rights.isAdmin ? get<Webhooks>('v1/webhooks', { node: undefined }, signal) : undefined),
    INTERVAL_MS,
    ALWAYS,
  )
</script>

{#if webhooks.data?.items.length}
  <h2>{t('webhooks.title')}</h2>
  {#if webhooks.problem}<ProblemView problem={webhooks.problem} retry={webhooks.reload} />{/if}
  <Table
    kind="webhooks"
    label={t('webhooks.title')}
    columns={[
      { text: t('webhooks.name') },
      { text: t('webhooks.state') },
      { text: t('webhooks.pending'), isEnd: true },
      { text: t('webhooks.dropped'), isEnd: true },
    ]}
  >
    {#each webhooks.data.items as webhook (webhook.name)}
      <Row>
        {#snippet name()}<span>{webhook.name}</span>{/snippet}
        <span role="cell" class={['reason', webhook.failure || !webhook.active ? 'warn' : 'quiet']}>
          {webhook.failure
            ? t('webhooks.failing', { reason: webhook.failure })
            : t(webhook.active ? 'webhooks.ok' : 'webhooks.inactive')}
        </span>
        <span role="cell" class="end">{count(webhook.pending)}</span>
        <span role="cell" class={['end', { warn: webhook.dropped > 0 }]}>{count(webhook.dropped)}</span>
      </Row>
    {/each}
  </Table>
{/if}

<style>
  :global(.webhooks .line) {
    grid-template-columns: minmax(0, 1fr) minmax(0, 3fr) 60px 60px;
  }
  span.reason {
    white-space: normal;
    overflow-wrap: anywhere;
  }
</style>
