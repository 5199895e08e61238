<!-- What an operator should look at. -->
<script lang="ts">
  import type { ServiceSummary, Warnings } from '../api/types'
  import { clock } from '../lib/clock.svelte'
  import { cluster } from '../lib/cluster.svelte'
  import { ago } from '../lib/format'
  import { partlyHealthy, withStopped } from '../lib/overview'
  import { link } from '../lib/router.svelte'
  import { t, type TextKey } from '../lib/text'
  import Say from './Say.svelte'

  const TEXTS: Record<string, TextKey> = {
    'no-leader': 'warning.no_leader',
    'node-down': 'warning.node_down',
    'node-stopped': 'warning.node_stopped',
    'link-down': 'warning.link_down',
    'registry-differs': 'warning.registry_differs',
    'disk-full': 'warning.disk_full',
    'service-unhealthy': 'warning.service_unhealthy',
    'service-disabled': 'warning.service_disabled',
  }
  const OF_CACHE = ['slots-unassigned', 'store-down', 'cache-down', 'replica-link-down']

  let { warnings, services }: { warnings: Warnings; services: ServiceSummary[] } = $props()
  const shown = $derived(withStopped(warnings.items, cluster.stopped))
  const partly = $derived(partlyHealthy(services))
</script>

<section class="events">
  <h2>{t('warning.title')}</h2>
  {#if shown.length + partly.length === 0}<p class="quiet">{t('warning.none')}</p>{/if}
  <ul>
    {#each shown as { kind, nodes = [], service, text, command }}
      {const key = $derived(TEXTS[kind])}
      <li>
        <a href={service ? link('service', [service.group, service.name], { namespace: service.namespace }) : link(OF_CACHE.includes(kind) ? 'cache' : 'cluster')}>
          <i class="mark bad"></i>
          <span>
            {#if key}<Say text={key} values={{ nodes: { nodes }, service: { bold: service?.name ?? '' } }} />{:else}{text}{/if}
            <small>{service ? `${service.namespace} · ${service.group}` : command}</small>
          </span>
        </a>
      </li>
    {/each}
    {#each partly as { group, name, instances, healthy, changed_at } (`${group}/${name}`)}
      <li>
        <a href={link('service', [group, name])}>
          <i class="mark"></i>
          <span>
            <Say text="warning.service_partly" values={{ service: { bold: name }, n: instances - healthy, of: instances }} />
            <small>{group} · {ago(changed_at, clock.now)}</small>
          </span>
        </a>
      </li>
    {/each}
  </ul>
</section>
