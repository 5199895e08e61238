<!-- A row for each fault, a column for each protocol. Each side has a line for writes and one for reads, all on one time axis. -->
<script lang="ts">
  import { router } from '../../lib/router.svelte'
  import { compareLink } from '../links'
  import { local, milliseconds, t } from '../text'
  import type { Comparison, Fault, Trouble } from '../trace'
  import Bar from './Bar.svelte'
  import Sketch from './Sketch.svelte'

  const OPERATIONS = ['write', 'read'] as const

  let { comparison, current, advised }: { comparison: Comparison; current: Fault; advised: string } = $props()

  const slowest = $derived(Math.max(...comparison.protocols.map(({ latency }) => latency.median)))
  const percent = (seconds: number) => `${(100 * seconds) / comparison.length}%`
  const inWords = (troubles: Trouble[]) =>
    troubles
      .map(([from, until, state]) => `${t(`compare.${state}`)} ${from.toFixed(1)}–${until.toFixed(1)} s`)
      .join(', ') || t('compare.accepted')
</script>

{#snippet laneNames({ sides }: Fault, look: string)}
  <div class="lanes {look}" aria-hidden="true">
    {#each sides as side}<div>
        <b>{local(side)}</b><span>{t('compare.write')}</span><span>{t('compare.read')}</span>
      </div>{/each}
  </div>
{/snippet}

<table class="matrix">
  <thead>
    <tr>
      <th scope="col" class="faults"><span class="unseen">{t('compare.fault')}</span></th>
      {#each comparison.protocols as { id, name, detail }}<th scope="col" class={{ advised: id === advised }}>
          {local(name)}<small>{local(detail)}</small>
        </th>{/each}
    </tr>
  </thead>
  <tbody>
    <tr class="latency">
      <th scope="row">{t('compare.latency')}<small>{t('compare.about_latency')}</small></th>
      {#each comparison.protocols as { id, name, latency }}
        <td class={{ advised: id === advised }}>
          <b class="protocol">{local(name)}</b><Bar
            text={milliseconds(latency.median)}
            share={latency.median / slowest}
          />
        </td>
      {/each}
    </tr>
    {#each comparison.faults as fault}
      <tr class={{ current: fault === current }}>
        <th scope="row">
          <div class="fault">
            <button aria-pressed={fault === current} onclick={() => router.update({ fault: fault.id })}>
              <Sketch {fault} nodes={comparison.nodes} /><span>
                {local(fault.name)}<small>{local(fault.detail)}</small>
              </span>
            </button>
            {@render laneNames(fault, 'shared')}
          </div>
        </th>
        {#each comparison.protocols as { id, name }}
          {const run = $derived(fault.runs[id])}
          <td class={{ advised: id === advised }}>
            <b class="protocol">{local(name)}</b>
            {#if run}
              {const [availability, ...anomalies] = $derived(local(run.say).split(/; |；/))}
              {@render laneNames(fault, 'own')}
              <div class="strips" style:--from={percent(comparison.from)} style:--until={percent(comparison.until)}>
                {#each run.sides as side, at}
                  <div>
                    {#each OPERATIONS as operation}
                      {const words = $derived(
                        `${local(fault.sides[at])}, ${t(`compare.${operation}`)}: ${inWords(side[operation])}`,
                      )}
                      <span class="strip accepted" role="img" aria-label={words} title={words}>
                        {#each side[operation] as [from, until, state]}<i
                            class={state}
                            style:left={percent(from)}
                            style:width={percent(until - from)}
                          ></i>{/each}
                      </span>
                    {/each}
                  </div>
                {/each}
              </div>
              <p>
                <a href={compareLink(comparison, fault.id, id)}>{availability}</a>{#each anomalies as anomaly}<b
                    class="anomaly"
                  >
                    {anomaly}
                  </b>{/each}
              </p>
            {:else}<p>{t('compare.none')}</p>{/if}
          </td>
        {/each}
      </tr>
    {/each}
  </tbody>
</table>

<style>
  .faults {
    width: 260px;
  }
  thead th {
    padding: var(--s1) 0 var(--s1) var(--s2);
    font-weight: 600;
    vertical-align: top;
    white-space: normal;
    overflow-wrap: anywhere;
  }
  small {
    display: block;
    line-height: 15px;
    font-weight: 400;
  }
  tbody tr {
    border-top: 1px solid var(--line);
  }
  tbody :is(td, th) {
    position: relative;
    padding: 10px var(--s2) 6px;
    vertical-align: top;
  }
  .advised {
    background: var(--hover);
  }
  .current th {
    box-shadow: inset 2px 0 var(--ink);
  }
  .latency th {
    font-weight: 600;
  }
  .fault {
    display: flex;
    align-items: start;
    gap: var(--s2);
  }
  button {
    display: flex;
    flex: 1;
    gap: var(--s2);
    font-weight: 600;
  }
  button:hover,
  a:hover {
    color: var(--ink);
    text-decoration: underline;
  }
  p {
    margin-top: 2px;
    font: var(--t-small);
    color: var(--ink-2);
  }
  a {
    text-decoration-color: var(--edge);
    text-underline-offset: 3px;
  }
  .anomaly {
    display: block;
    font-weight: 400;
    color: var(--bad);
  }
  a::after {
    content: '';
    position: absolute;
    inset: 0;
  }
  .protocol,
  .lanes.own {
    display: none;
  }
  .lanes,
  .strips {
    display: grid;
    gap: 6px;
  }
  .lanes div {
    display: grid;
    grid-template-columns: 1fr auto;
    column-gap: var(--s2);
    font: 11px/13px var(--sans);
    color: var(--ink-3);
    text-align: end;
  }
  .lanes b {
    grid-row: span 2;
    align-self: center;
    max-width: 100px;
    font-weight: 500;
    color: var(--ink);
  }
  .strips {
    background: linear-gradient(90deg, transparent var(--from), var(--pick) 0 var(--until), transparent 0);
  }
  .strip {
    position: relative;
    display: block;
    height: 13px;
    overflow: hidden;
  }
  i {
    position: absolute;
    top: 2px;
    height: 9px;
    min-width: 1px;
  }
  @media (max-width: 900px) {
    thead,
    .lanes.shared,
    tr:not(.current, .latency) td {
      display: none;
    }
    .matrix,
    tbody,
    tr,
    tbody th {
      display: block;
    }
    .current td,
    .latency td {
      display: grid;
      grid-template-columns: 120px minmax(0, 1fr);
      gap: var(--s1) var(--s2);
    }
    .protocol {
      display: block;
      font-weight: 600;
    }
    p {
      grid-area: 1 / 2;
    }
    .lanes.own {
      display: grid;
    }
  }
</style>
