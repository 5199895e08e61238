<!-- The nodes, and the links between them. -->
<script lang="ts">
  import type { Member } from '../api/types'
  import { cluster } from '../lib/cluster.svelte'
  import { count, roundTrip } from '../lib/format'
  import { pairs } from '../lib/circle'
  import { clip, hasLinkLabels, HEIGHT, LINE, SEAT, seats, WIDTH } from '../lib/picture'
  import { t } from '../lib/text'

  let { clients }: { clients: Record<string, number | undefined> } = $props()

  const members = $derived(cluster.members)
  const places = $derived(seats(members.length))
  const points = $derived(places.map(({ x, y }) => [x, y]))
  const links = $derived(pairs(members.map((_, at) => at)))
  const isApart = (member: Member) => cluster.apart.includes(member.node)
  const cutOff = $derived(
    cluster.apart.length > 0
      ? cluster.apart
      : cluster.nodes.filter((node) => cluster.nodes.some((other) => !cluster.isLinked(node, other))),
  )
  const description = $derived(
    cutOff.length > 0 ? t('picture.cut', { names: cutOff.join(', ') }) : t('picture.whole', { n: members.length }),
  )

  /** Second line of a label. */
  function detail(node: string): string {
    const n = clients[node]
    if (cluster.leader === node) return 'Leader'
    return n === undefined ? '' : t('picture.clients', { n: count(n) })
  }
</script>

<svg class="cluster-picture" viewBox="0 0 {WIDTH} {HEIGHT}" role="img" aria-label={description}>
  {#each links as [a, b], turn}
    {const line = $derived(`M${points[a].join(' ')}L${points[b].join(' ')}`)}
    {const isCut = $derived(!cluster.isLinked(members[a].node, members[b].node))}
    <path class={['link', { cut: isCut }]} d={line} />
    {const time = $derived(cluster.opinion(members[a].node, members[b].node)?.round_trip_us)}
    {#if !isCut}<circle
        class="message"
        r="2.2"
        style:offset-path="path('{line}')"
        style:animation-delay="{turn * 1.3}s"
      />{/if}
    {#if hasLinkLabels(members.length) && (isCut || time !== undefined)}
      <text
        class={['time', { cut: isCut }]}
        x={(points[a][0] + points[b][0]) / 2}
        y={(points[a][1] + points[b][1]) / 2 + 4}
      >
        {isCut ? t('picture.no_link') : roundTrip(time!)}
      </text>
    {/if}
  {/each}
  {#each members as member, at (member.node)}
    {const { x, y, label } = $derived(places[at])}
    {const colour = $derived(cluster.colour(member.node))}
    {#if cluster.leader === member.node}<circle class="leader {colour}" cx={x} cy={y} r={SEAT} />{/if}
    <circle class={['seat', colour, { apart: isApart(member) }]} cx={x} cy={y} r="10" />
    <text x={label.x} y={label.y} text-anchor={label.anchor}><title>{member.node}</title>{clip(member.node)}</text>
    <text class="role" x={label.x} y={label.y + LINE} text-anchor={label.anchor}>{detail(member.node)}</text>
  {/each}
</svg>

<style>
  .cluster-picture {
    width: 100%;
  }
  .link {
    stroke: var(--edge);
    stroke-width: 1.5;
  }
  .link.cut {
    stroke: var(--warn-fill);
    stroke-dasharray: 2 7;
    stroke-linecap: round;
    stroke-width: 2;
  }
  .seat {
    fill: var(--who);
  }
  .seat.apart {
    fill: var(--sheet);
    stroke: var(--who);
    stroke-width: 4;
  }
  .leader {
    fill: none;
    stroke: var(--who);
    stroke-width: 1.5;
  }
  text {
    font: 600 13px var(--sans);
    fill: var(--ink);
  }
  .role {
    font-weight: 400;
    font-size: 12px;
    fill: var(--ink-3);
  }
  .time {
    font: 12px var(--sans);
    fill: var(--ink-3);
    text-anchor: middle;
    paint-order: stroke;
    stroke: var(--sheet);
    stroke-width: 9px;
  }
  .time.cut {
    fill: var(--warn);
  }
  .message {
    fill: var(--ink);
    offset-rotate: 0deg;
    animation: message 5.2s linear infinite;
    opacity: 0;
  }
  @keyframes message {
    0% {
      offset-distance: 8%;
      opacity: 0;
    }
    3% {
      opacity: 0.7;
    }
    15% {
      opacity: 0.7;
    }
    18%,
    100% {
      offset-distance: 92%;
      opacity: 0;
    }
  }
  @media (max-width: 760px) {
    .cluster-picture {
      max-width: 400px;
      justify-self: center;
    }
  }
</style>
