<!-- Gossip: the nodes that know after each round, the cost of that, and how both grow with the cluster. -->
<script lang="ts">
  import { range } from '../geometry'
  import type { Recording, State } from '../recording'
  import { size, t } from '../text'
  import Chart from './Chart.svelte'
  import Panel from './Panel.svelte'

  /** The list of messages follows the newest round. */
  const ROWS_MAX = 7

  let { recording, moment }: { recording: Recording; moment: State } = $props()

  const count = $derived(moment.nodes.length)
  const { fanout, sweep } = $derived(recording.trace.spread ?? { fanout: 1, sweep: [] })
  /** The time of the current news. */
  const began = $derived(recording.events('forget').findLast(({ at }) => at <= moment.now)?.at ?? 0)
  const replaced = $derived(recording.events('forget').find(({ at }) => at > began)?.at ?? Infinity)
  const isCurrent = ({ at, round }: { at: number; round?: number }) => round && at >= began && at < replaced
  const messages = $derived(recording.events('message').filter(isCurrent))
  const rounds = $derived(
    [...messages, ...recording.events('learn').filter(isCurrent)].reduce(
      (last, { round }) => Math.max(last, round!),
      1,
    ),
  )
  const ended = $derived(messages.filter(({ end }) => end <= moment.now))
  const reached = $derived(
    Math.max(ended.at(-1)?.round ?? 0, ...moment.nodes.map(({ learned }) => learned?.round ?? 0)),
  )
  const busiest = $derived(
    Math.max(1, ...range(rounds).map((at) => messages.filter(({ round }) => round === at + 1).length)),
  )
  const rows = $derived(
    range(Math.min(rounds, ROWS_MAX)).map((at) => {
      const round = Math.max(0, reached - ROWS_MAX) + at + 1
      const all = ended.filter((message) => message.round === round)
      const arrived = all.filter(({ fate }) => fate === 'arrived')
      const news = arrived.filter(({ duplicate }) => !duplicate).length
      return {
        round,
        news,
        all: all.length,
        parts: { solid: news, outlined: arrived.length - news, refused: all.length - arrived.length },
      }
    }),
  )

  const knowing = (round: number) => moment.nodes.filter(({ learned }) => learned && learned.round <= round).length
  const bySize = (nodes: number) => Math.log(nodes / sweep[0].nodes) / Math.log(sweep.at(-1)!.nodes / sweep[0].nodes)
  const idealRounds = (nodes: number) => Math.log(nodes) / Math.log(fanout + 1)
  const subscript = (value: number) => String(value).replace(/\d/g, (digit) => '₀₁₂₃₄₅₆₇₈₉'[Number(digit)])
</script>

<Panel
  title="spread.title"
  key={[
    ['solid', 'spread.new'],
    ['outlined', 'spread.duplicate'],
    ['refused', 'spread.lost'],
    ['ideal', 'spread.ideal'],
  ]}
>
  <div class="charts">
    <Chart
      title={t('spread.knowing')}
      top={count}
      values={range(reached + 1).map((round) => ({ at: round / rounds, value: knowing(round) }))}
      ideal={range(rounds + 1).map((round) => ({ at: round / rounds, value: Math.min(count, (fanout + 1) ** round) }))}
      ticks={range(rounds + 1).map((round) => ({ at: round / rounds, text: String(round) }))}
    />
    <figure>
      <figcaption>{t('spread.messages')}</figcaption>
      <ol>
        {#each rows as { round, news, all, parts }}
          <li>
            <small>{round}</small>
            <span>
              {#each Object.entries(parts).filter(([, part]) => part > 0) as [look, part]}<i
                  class={look}
                  style:width="{(100 * part) / busiest}%"
                ></i>{/each}
            </span>
            <small class="end">{all > 0 ? `${news} / ${all}` : ''}</small>
          </li>
        {/each}
      </ol>
    </figure>
    {#if sweep.length > 1}
      <Chart
        title={t('spread.sizes')}
        top={Math.max(idealRounds(sweep.at(-1)!.nodes), ...sweep.map(({ rounds }) => rounds))}
        idealName="log{subscript(fanout + 1)} N"
        values={sweep.map(({ nodes, rounds }) => ({ at: bySize(nodes), value: rounds }))}
        ideal={sweep.map(({ nodes }) => ({ at: bySize(nodes), value: idealRounds(nodes) }))}
        ticks={sweep.map(({ nodes }) => ({ at: bySize(nodes), text: String(nodes) }))}
      />
      <figure>
        <figcaption>{t('spread.bytes')}</figcaption>
        <table>
          <thead>
            <tr>
              <th scope="col">{t('spread.nodes')}</th><th scope="col">{t('spread.incremental')}</th><th scope="col">
                {t('spread.full')}
              </th>
            </tr>
          </thead>
          <tbody>
            {#each sweep as { nodes, bytes, bytesFull }}<tr>
                <th scope="row">{nodes}</th><td>{size(bytes)}</td><td>{size(bytesFull)}</td>
              </tr>{/each}
          </tbody>
        </table>
      </figure>
    {/if}
  </div>
</Panel>

<style>
  .charts {
    display: grid;
    grid-template-columns: repeat(auto-fit, minmax(220px, 1fr));
    gap: var(--s4) var(--s5);
    margin-top: var(--s2);
  }
  figcaption {
    font: var(--t-small);
    color: var(--ink-2);
  }
  ol,
  table {
    margin-top: var(--s2);
  }
  li {
    display: grid;
    grid-template-columns: 18px 1fr 56px;
    gap: var(--s1);
    align-items: center;
    height: 19px;
  }
  li span {
    display: flex;
    gap: 1px;
  }
  i {
    height: 9px;
    border-radius: 2px;
    --who: var(--ink);
  }
  .outlined {
    --who: var(--edge);
  }
  .charts table {
    table-layout: auto;
    font: var(--t-small);
  }
  td,
  th {
    text-align: end;
  }
  th {
    color: var(--ink-3);
  }
  th:first-child {
    text-align: start;
  }
  tbody tr {
    border-top: 1px solid var(--line);
  }
</style>
