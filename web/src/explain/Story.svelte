<script lang="ts">
  import type { History } from '../api/types'
  import { clock } from '../lib/clock.svelte'
  import { cluster } from '../lib/cluster.svelte'
  import { describeEvent, describeSource, toneOf } from '../lib/event_text'
  import { span, time } from '../lib/format'
  import { joinEvents, mainEvents } from '../lib/journal'
  import { clip } from '../lib/picture'
  import { type Arrow, CLIENT_LANE, isPause, storyArrows, storyLanes, storyRows, triggerLane } from './story'
  import { t } from '../lib/text'

  const SHOWN = 60
  const TOP_PX = 34
  const NARROW_PX = 700

  let { history }: { history: History } = $props()

  let width = $state(innerWidth)
  let shown = $state(SHOWN)
  let isComplete = $state(false)

  const isNarrow = $derived(width < NARROW_PX)
  const lanePx = $derived(isNarrow ? 27 : 62)
  const rowPx = $derived(isNarrow ? 66 : 44)
  const main = $derived(mainEvents(history.events))
  const complete = $derived(joinEvents(history.events))
  const all = $derived(storyRows(isComplete ? complete : joinEvents(main), complete))
  const rows = $derived(all.slice(-shown))
  const lanes = $derived(storyLanes(rows, cluster.nodes))
  const height = $derived(TOP_PX + rows.length * rowPx + 8)

  const x = (lane: number) => lanePx / 2 + lane * lanePx
  const y = (row: number) => TOP_PX + (row + 0.5) * rowPx
  /** Goes down in the lane of the cause, then over to that of the event. */
  function arrowPath({ fromLane, toLane, fromRow }: Arrow, at: number): string {
    const [start, end] = [x(fromLane), x(toLane)]
    const side = Math.sign(end - start)
    if (side === 0) return `M${start} ${y(fromRow)}V${y(at) - 8}`
    if (fromRow === at) return `M${start} ${y(at)}H${end - side * 9}`
    return `M${start} ${y(fromRow)}V${y(at) - 9}q0 9 ${side * 9} 9H${end - side * 9}`
  }
  const name = (lane: string) =>
    lane === CLIENT_LANE ? (isNarrow ? '' : t('story.client')) : clip(lane, isNarrow ? 6 : 9)
  /** Name of the subject, unless the event is about the explained subject itself, a node or a connection. */
  const other = (subject: string) =>
    subject === history.subject || /^(node|connection)\b/.test(subject) ? '' : subject.replace(/^.*(\/|@@)/, '')
</script>

<svelte:window bind:innerWidth={width} />

{#if main.length < history.events.length}
  <label class="complete"><input type="checkbox" bind:checked={isComplete} /> {t('story.complete')}</label>
{/if}
{#if all.length > shown}<button class="button earlier" onclick={() => (shown *= 4)}>
    {t('story.earlier', { n: all.length - shown })}
  </button>{/if}
<section class="story" style:--lanes="{lanes.length * lanePx}px">
  <svg width={lanes.length * lanePx} {height} aria-hidden="true">
    <defs>
      <marker
        id="arrowhead"
        viewBox="0 0 8 8"
        refX="6"
        refY="4"
        markerWidth="7"
        markerHeight="7"
        markerUnits="userSpaceOnUse"
        orient="auto"
      >
        <path d="M0 .5 7 4 0 7.5Z" />
      </marker>
    </defs>
    {#each lanes as lane, at (lane)}
      <text class={cluster.colour(lane)} x={x(at)} y="14">{name(lane)}</text>
      <path
        class={['lane', cluster.colour(lane), { silent: history.silent.includes(lane) }]}
        d="M{x(at)} {TOP_PX - 10}V{height}"
      />
    {/each}
    {#each rows as row, at}
      {#if isPause(row)}
        <path
          class="pause"
          d="M0 {y(at) - rowPx / 3}V{y(at) + rowPx / 3}"
          style:stroke-width="{lanes.length * lanePx * 2}px"
        />
        {#each lanes as lane, index (lane)}<path
            class={['lane few', cluster.colour(lane)]}
            d="M{x(index)} {y(at) - rowPx / 3}V{y(at) + rowPx / 3}"
          />{/each}
      {:else}
        {const from = $derived(triggerLane(row))}
        {const arrows = $derived(storyArrows(rows, at, lanes))}
        {#each arrows as arrow}<path class="arrow" d={arrowPath(arrow, at)} marker-end="url(#arrowhead)" />{/each}
        {#if from && arrows.some(({ fromRow }) => fromRow === at)}<circle
            class={['event', cluster.colour(from)]}
            cx={x(lanes.indexOf(from))}
            cy={y(at)}
            r="3.5"
          />{/if}
        {#each row.nodes as node (node)}<circle
            class={['event', cluster.colour(node), toneOf(row.kind)]}
            cx={x(lanes.indexOf(node))}
            cy={y(at)}
            r="5.5"
          />{/each}
      {/if}
    {/each}
  </svg>
  <ol style:padding-top="{TOP_PX}px">
    {#each rows as row}
      <li style:height="{rowPx}px" class={{ quiet: isPause(row) }}>
        {#if isPause(row)}<span></span>
          <p>
            {row.hidden > 0
              ? t('story.hidden', { n: row.hidden, span: span(row.pause_ms) })
              : t('story.pause', { span: span(row.pause_ms) })}
          </p>
        {:else}<time datetime={row.at} title={row.at}>{time(row.at, clock.now)}</time>
          <p>
            {#if other(row.subject)}<span class="other">{other(row.subject)}</span>{/if}
            {describeEvent(row)} <small>{describeSource(row)}</small>
          </p>{/if}
      </li>
    {/each}
  </ol>
</section>

<style>
  .earlier {
    align-self: start;
  }
  .complete {
    align-self: start;
    font: var(--t-row);
    color: var(--ink-2);
    min-height: 24px;
  }
  .other {
    font-weight: 500;
  }
  .story {
    position: relative;
    border-top: 1px solid var(--line);
    padding-top: var(--s3);
  }
  svg {
    position: absolute;
    left: 132px;
    top: var(--s3);
    overflow: visible;
  }
  text {
    font: 600 12px var(--sans);
    text-anchor: middle;
    fill: var(--who, var(--ink-3));
  }
  .lane {
    stroke: var(--who, var(--edge));
    stroke-width: 1.5;
    opacity: 0.35;
  }
  .silent,
  .few {
    stroke-dasharray: 1.5 4;
    opacity: 0.8;
  }
  .pause {
    stroke: var(--sheet);
  }
  .arrow {
    fill: none;
    stroke: var(--ink-2);
    stroke-width: 1.6;
  }
  marker path {
    fill: var(--ink-2);
  }
  .event {
    fill: var(--who, var(--ink-3));
    stroke: var(--sheet);
    stroke-width: 2;
  }
  .event.warn,
  .event.bad {
    stroke: var(--warn-fill);
    fill: var(--sheet);
    stroke-width: 3;
  }
  .event.bad {
    stroke: var(--bad-fill);
  }
  li {
    display: grid;
    grid-template-columns: 120px minmax(0, 1fr);
    column-gap: calc(var(--lanes) + 28px);
    align-items: center;
  }
  li p {
    font: var(--t-text);
    overflow: hidden;
    text-overflow: ellipsis;
    display: -webkit-box;
    -webkit-line-clamp: 2;
    line-clamp: 2;
    -webkit-box-orient: vertical;
  }
  li.quiet p {
    font: var(--t-row);
    color: var(--ink-3);
  }
  small {
    margin-left: var(--s1);
  }
  @media (max-width: 760px) {
    svg {
      left: 0;
    }
    li {
      grid-template-columns: minmax(0, 1fr);
      padding-left: calc(var(--lanes) + 10px);
      align-content: center;
    }
    time {
      font: var(--t-small);
    }
    li.quiet span {
      display: none;
    }
  }
</style>
