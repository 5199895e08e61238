<!-- What an operator should look at. -->
<script lang="ts">
  import type { ServiceSummary, Warnings } from '../api/types'
  import { clock } from '../lib/clock.svelte'
  import { cluster } from '../lib/cluster.svelte'
  import { ago } from '../lib/format'
  import { partlyHealthy, withStopped } from '../lib/overview'
  import { link } from '../lib/router.svelte'
  import { t } from '../lib/text'
  import { isOfCache, isRisk } from '../lib/warnings'
  import Say from './Say.svelte'
  import WarningText from './WarningText.svelte'

  let { warnings, services }: { warnings: Warnings; services: ServiceSummary[] } = $props()
  const shown = $derived(withStopped(warnings.items, cluster.stopped))
  const partly = $derived(partlyHealthy(services))
</script>

<section class="events">
  <h2>{t('warning.title')}</h2>
  {#if shown.length + partly.length === 0}<p class="quiet">{t('warning.none')}</p>{/if}
  <ul>
    {#each shown as warning}
      {const { service, command } = $derived(warning)}
      <li>
        <a href={service ? link('service', [service.group, service.name], { namespace: service.namespace }) : link(isOfCache(warning) ? 'cache' : 'cluster')}>
          <i class={['mark', { bad: !isRisk(warning) }]}></i>
          <span>
            <WarningText {warning} />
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
