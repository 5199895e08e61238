<!-- The worst state of registry, config center and cache in one sentence, and what it means. -->
<script lang="ts">
  import { live } from '../api/live.svelte'
  import type { Warning } from '../api/types'
  import { agreement } from '../lib/agreement.svelte'
  import { clock } from '../lib/clock.svelte'
  import { cluster } from '../lib/cluster.svelte'
  import { count, span, time } from '../lib/format'
  import { link } from '../lib/router.svelte'
  import { t } from '../lib/text'
  import { anyFault, cacheLink, cacheOutage, worstRisk } from './warnings'
  import BrokenLinks from '../components/BrokenLinks.svelte'
  import Say from '../components/Say.svelte'
  import WarningText from './WarningText.svelte'

  /** Shorter differences are normal while changes spread. */
  const SHORT_MS = 1000

  /** `warnings` is `undefined` while they are unknown. */
  let { warnings }: { warnings: Warning[] | undefined } = $props()

  const outage = $derived(cacheOutage(warnings ?? []))
  const fault = $derived(anyFault(warnings ?? []))
  const risk = $derived(worstRisk(warnings ?? []))
  const others = $derived(cluster.nodes.filter((node) => !cluster.apart.includes(node)))
  const counts = $derived({
    services: count(cluster.status?.counts.services ?? 0),
    configs: count(cluster.status?.counts.configs ?? 0),
  })
  const last = $derived(agreement.spans.findLast(({ from, to }) => to !== undefined && to - from >= SHORT_MS))
  const isCalm = $derived(
    cluster.apart.length + cluster.stopped.length + cluster.brokenLinks.length === 0 &&
      agreement.differing.length === 0 &&
      !fault,
  )
</script>

<div class="headline">
  {#if live.lostAt !== undefined}
    <h1>{t('headline.lost')}</h1>
    <p class="because">{t('headline.lost_why', { time: time(live.lostAt, clock.now) })}</p>
  {:else if !cluster.leader}
    {#if cluster.isolatedFrom.length > 0}
      <h1><Say text="headline.isolated" values={{ nodes: { nodes: cluster.isolatedFrom } }} /></h1>
      <p class="because">{t('headline.isolated_why')}</p>
    {:else}
      <h1>{t('headline.no_leader')}</h1>
      <p class="because">{t('headline.no_leader_why')}</p>
    {/if}
    {#if outage}<p class="because"><WarningText warning={outage} /></p>{/if}
  {:else if outage}
    <h1>{t('headline.cache_down')}</h1>
    <p class="because"><WarningText warning={outage} /></p>
  {:else if cluster.brokenLinks.length > 0}
    <h1><BrokenLinks /></h1>
    <p class="because">{t('headline.link_down_why')}</p>
  {:else if cluster.apart.length > 0}
    <h1><Say text="headline.cut" values={{ nodes: { nodes: cluster.apart } }} /></h1>
    <p class="because">
      <Say text="headline.cut_why" values={{ others: { nodes: others }, nodes: { nodes: cluster.apart } }} />
    </p>
  {:else if cluster.stopped.length > 0}
    <h1><Say text="headline.stopped" values={{ nodes: { nodes: cluster.stopped } }} /></h1>
    <p class="because">
      <Say text="headline.stopped_why" values={{ others: { nodes: others }, nodes: { nodes: cluster.stopped } }} />
    </p>
  {:else if agreement.differing.length > 0}
    <h1><Say text="headline.differs" values={{ nodes: { nodes: agreement.differing } }} /></h1>
    <p class="because">{t('headline.differs_why')}</p>
  {:else if fault}
    <h1>{t('headline.fault')}</h1>
    <p class="because"><WarningText warning={fault} /></p>
  {:else if !warnings || !agreement.data?.agree}
    <h1>{t('headline.unknown')}</h1>
    <p class="because">{t('headline.unknown_why')}</p>
  {:else if cluster.nodes.length === 1}
    <h1>{t('headline.single')}</h1>
    <p class="because">{t('headline.single_why', counts)}</p>
  {:else}
    <h1>{cluster.nodes.length === 2 ? t('headline.agree_two') : t('headline.agree', { n: cluster.nodes.length })}</h1>
    <p class="because"><Say text="headline.agree_why" values={{ ...counts, nodes: { nodes: cluster.nodes } }} /></p>
  {/if}
  {#if live.lostAt !== undefined}<!-- Nothing else is known. -->
  {:else if outage}
    <p class="then"><a class="button" href={cacheLink(outage)}>{t('headline.cache_details')}</a></p>
  {:else if !isCalm}
    <p class="then"><a class="button" href={link('cluster')}>{t('headline.details')}</a></p>
  {:else if risk}
    <p class="then warn"><WarningText warning={risk} /></p>
  {:else if last?.to}
    <p class="then">
      <Say
        text="headline.last"
        values={{ node: { node: last.node }, time: time(last.from, clock.now), span: span(last.to - last.from) }}
      />
    </p>
  {/if}
</div>

<style>
  h1 {
    font: var(--t-headline);
    letter-spacing: -0.022em;
  }
  :global(:lang(zh)) h1 {
    letter-spacing: 0;
  }
  .because {
    max-width: 62ch;
    text-wrap: pretty;
    margin-top: var(--s2);
    color: var(--ink-2);
    font-size: 15px;
    line-height: 24px;
  }
  .then {
    margin-top: var(--s4);
    color: var(--ink-3);
    font: var(--t-row);
  }
  .then.warn {
    color: var(--warn);
  }
</style>
