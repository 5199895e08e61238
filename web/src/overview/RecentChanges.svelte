<script lang="ts">
  import type { ConfigSummary, List, ServiceSummary } from '../api/types'
  import { clock } from '../lib/clock.svelte'
  import { shorten, time } from '../lib/format'
  import { newestChanges } from './overview'
  import { link, router } from '../lib/router.svelte'
  import { t } from '../lib/text'
  import Say from '../components/Say.svelte'

  let { services, configs }: { services: List<ServiceSummary>; configs: List<ConfigSummary> } = $props()
  const changes = $derived(newestChanges(services, configs))
  /** Of a Java class, the package is left out. */
  const short = (name: string) => (shorten(name).isClass ? shorten(name).end : name)
</script>

{#if changes}
  <section class="events">
    <h2>{t('lately.title', { namespace: router.namespace })}</h2>
    {#if changes.length === 0}<p class="quiet">{t('lately.nothing')}</p>{/if}
    <ul>
      {#each changes as { at, kind, group, name, by } (`${kind}/${group}/${name}`)}
        <li>
          <a href={link(kind, [group, name])} title={name}>
            <time datetime={at} title={at}>{time(at, clock.now)}</time>
            <span>
              <Say
                text={kind === 'service' ? 'lately.service' : by ? 'lately.config_by' : 'lately.config'}
                values={{ name: { bold: short(name) }, by }}
              />
            </span>
          </a>
        </li>
      {/each}
    </ul>
  </section>
{/if}
