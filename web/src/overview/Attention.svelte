<!-- What an operator should look at. -->
<script lang="ts">
  import type { List, ServiceSummary, Warnings } from '../api/types'
  import { clock } from '../lib/clock.svelte'
  import { cluster } from '../lib/cluster.svelte'
  import { ago } from '../lib/format'
  import { rights } from '../lib/me.svelte'
  import { partlyHealthy, withStopped } from './overview'
  import { link } from '../lib/router.svelte'
  import { t } from '../lib/text'
  import { cacheLink, isOfCache, isRisk } from './warnings'
  import Say from '../components/Say.svelte'
  import WarningText from './WarningText.svelte'

  /** `unhealthy` has the services of all namespaces that have an unhealthy instance. */
  let { warnings, unhealthy }: { warnings: Warnings; unhealthy: List<ServiceSummary> } = $props()
  const shown = $derived(withStopped(warnings.items, cluster.stopped))
  const partly = $derived(partlyHealthy(unhealthy.items))
  const omitted = $derived(
    unhealthy.count - partly.length - shown.filter(({ kind }) => kind === 'service-unhealthy').length,
  )
</script>

<section class="events">
  <h2>{t('warning.title')}</h2>
  {#if shown.length + unhealthy.count === 0}<p class="quiet">
      {t(rights.isAdmin ? 'warning.none' : 'warning.none_readable')}
    </p>{/if}
  <ul>
    {#each shown as warning}
      {const { service, command } = $derived(warning)}
      <li>
        <a
          href={service
            ? link('service', [service.group, service.name], { namespace: service.namespace })
            : isOfCache(warning)
              ? cacheLink(warning)
              : link('cluster')}
        >
          <i class={['mark', { bad: !isRisk(warning) }]}></i>
          <span>
            <WarningText {warning} />
            <small>{service ? `${service.namespace} · ${service.group}` : command}</small>
          </span>
        </a>
      </li>
    {/each}
    {#each partly as { namespace, group, name, instances, healthy, changed_at } (`${namespace}/${group}/${name}`)}
      <li>
        <a href={link('service', [group, name], { namespace })}>
          <i class="mark"></i>
          <span>
            <Say
              text="warning.service_partly"
              values={{ service: { bold: name }, n: instances - healthy, of: instances }}
            />
            <small>{namespace} · {group} · {ago(changed_at, clock.now)}</small>
          </span>
        </a>
      </li>
    {/each}
  </ul>
  {#if omitted > 0}<p class="quiet">
      {t('warning.more_services', { n: omitted })} <code>trine service list -A --state unhealthy</code>
    </p>{/if}
</section>
