<!-- Clients that a required login would refuse. Nothing is shown without any. -->
<script lang="ts">
  import { get } from '../api/client'
  import { Loader } from '../api/load.svelte'
  import type { AnonymousClients } from '../api/types'
  import { clock } from '../lib/clock.svelte'
  import { ago } from '../lib/format'
  import { t } from '../lib/text'
  import Row from '../components/Row.svelte'
  import Table from '../components/Table.svelte'

  const clients = new Loader((signal) => get<AnonymousClients>('v1/anonymous-clients', {}, signal))
</script>

{#if clients.data?.items.length}
  <h2>{t('anonymous.title')}</h2>
  <p class="quiet">{t('anonymous.why')}</p>
  <Table
    kind="anonymous"
    label={t('anonymous.title')}
    columns={[
      { text: t('anonymous.address') },
      { text: 'SDK' },
      { text: t('anonymous.uses') },
      { text: t('anonymous.last') },
    ]}
  >
    {#each clients.data.items as client (client.address + client.agent)}
      <Row>
        {#snippet name()}<span class="mono">{client.address}</span>{/snippet}
        <span role="cell">{client.agent || '–'}</span>
        <span role="cell">{client.uses.join(', ')}</span>
        <span role="cell" title={client.last}>{ago(client.last, clock.now)}</span>
      </Row>
    {/each}
  </Table>
{/if}

<style>
  :global(.anonymous .line) {
    grid-template-columns: minmax(0, 1fr) minmax(0, 1fr) minmax(0, 2fr) 130px;
  }
</style>
