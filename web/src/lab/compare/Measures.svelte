<script lang="ts">
  import { figure, local, milliseconds, size, t } from '../text'
  import type { Comparison, Fault, Protocol, Run, Spread } from '../trace'

  interface Row {
    name: string
    read: (run: Run, protocol: Protocol) => Spread | null
    format: (value: number) => string
    /** Whether a value above 0 is a loss. The row then shows the worst run, which a median could hide. */
    isLoss?: boolean
    /** The warning for a run without a value. */
    absent?: string
  }

  let { comparison, fault, advised }: { comparison: Comparison; fault: Fault; advised: string } = $props()

  const number = (value: number) => String(figure(value))
  const percent = (share: number) => `${Math.round(100 * share)}\u00a0%`
  const seconds = (value: number) => `${+value.toFixed(value < 1 ? 2 : 1)}\u00a0s`
  const FORMATS = {
    writes: percent,
    pause: seconds,
    latency: milliseconds,
    reads: percent,
    stale: percent,
    staleness: seconds,
  }

  const rows = $derived<Row[]>([
    ...(['writes', 'pause', 'latency', 'reads', 'stale', 'staleness'] as const).flatMap((measure) =>
      fault.sides.map((side, at): Row => ({
        name: t(`measure.${measure}`, { side: local(side) }),
        read: (run) => run.sides[at][measure],
        format: FORMATS[measure],
      })),
    ),
    { name: t('measure.lost'), read: (run) => run.lost, format: number, isLoss: true },
    { name: t('measure.agree'), read: (run) => run.agree, format: seconds, absent: t('measure.never') },
    { name: t('measure.messages'), read: (_, protocol) => protocol.messages, format: number },
    { name: t('measure.bytes'), read: (_, protocol) => protocol.bytes, format: size },
    { name: t('measure.fsyncs'), read: (_, protocol) => protocol.fsyncs, format: number },
  ])

  /** The range of the seeds, with its unit once. Empty if all have the same value. */
  function rangeText({ min, max }: Spread, format: Row['format']): string {
    const [low, high] = [min, max].map((value) => format(value).split('\u00a0'))
    return format(min) === format(max) ? '' : `${low[1] === high[1] ? low[0] : format(min)}–${format(max)}`
  }
</script>

<section>
  <h2>{t('measure.title', { fault: local(fault.name) })}</h2>
  {#if fault.note}<p class="lesson">{local(fault.note)}</p>{/if}
  <table class="measures">
    <thead>
      <tr>
        <th scope="col" class="names"><span class="unseen">{t('measure.name')}</span></th>
        {#each comparison.protocols as { id, name }}<th scope="col" class={{ advised: id === advised }}>
            {local(name)}
          </th>{/each}
      </tr>
    </thead>
    <tbody>
      {#each rows as { name, read, format, isLoss, absent }}
        <tr>
          <th scope="row">{name}</th>
          {#each comparison.protocols as protocol}
            {const run = $derived(fault.runs[protocol.id])}
            {const spread = $derived(run && read(run, protocol))}
            <td class={{ advised: protocol.id === advised }}>
              {#if spread}<span class={{ bad: isLoss && spread.max > 0 }}>
                  {format(isLoss ? spread.max : spread.median)}
                </span><small>{rangeText(spread, format)}</small>
              {:else if run && absent}<span class="bad">{absent}</span>
              {:else}–{/if}
            </td>
          {/each}
        </tr>
      {/each}
    </tbody>
  </table>
  <p>{t('measure.seeds', { n: comparison.seeds.length })} {t('measure.limits')}</p>
</section>

<style>
  .names {
    width: 32%;
  }
  td,
  th {
    padding: 2px var(--s2);
    text-align: end;
    vertical-align: baseline;
  }
  thead th {
    font: var(--t-small);
    color: var(--ink-2);
  }
  tbody th {
    padding-left: 0;
    text-align: start;
    color: var(--ink-2);
  }
  tbody tr {
    border-top: 1px solid var(--line);
  }
  .advised {
    background: var(--hover);
  }
  .bad {
    font-weight: 600;
  }
  small:not(:empty) {
    display: block;
    font-size: 11px;
    line-height: 14px;
  }
  p {
    margin-top: var(--s1);
    font: var(--t-small);
    color: var(--ink-3);
  }
  .lesson {
    margin-bottom: var(--s2);
    font: var(--t-row);
    color: var(--ink);
  }
  @media (max-width: 760px) {
    .measures,
    thead,
    tbody {
      display: block;
    }
    tr {
      display: flex;
      flex-wrap: wrap;
    }
    td,
    th {
      flex: 1;
      min-width: 0;
      padding-inline: 2px;
      font-size: 11px;
    }
    thead th {
      font-size: 11px;
      overflow-wrap: anywhere;
    }
    .names,
    tbody th {
      flex-basis: 100%;
      font-size: 12px;
    }
  }
</style>
