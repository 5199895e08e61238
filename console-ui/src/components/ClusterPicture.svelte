<!-- The nodes, and the links between them. -->
<script lang="ts">
  import type { Member } from '../api/types'
  import { cluster } from '../lib/cluster.svelte'
  import { count, roundTrip } from '../lib/format'
  import { pairs, pointsOnCircle } from '../lib/circle'
  import { t } from '../lib/text'

  let { clients }: { clients: Record<string, number | undefined> } = $props()

  const members = $derived(cluster.members)
  const points = $derived(pointsOnCircle(members.length, [150, members.length === 3 ? 118 : 104], members.length > 3 ? 76 : 88))
  const links = $derived(pairs(members.map((_, at) => at)))
  const isApart = (member: Member) => cluster.apart.includes(member.node)
  const isBelow = (y: number) => y > 90 || members.length === 1
  const label = $derived(cluster.apart.length > 0 ? t('picture.cut', { names: cluster.apart.map(cluster.name).join(', ') }) : t('picture.whole', { n: members.length }))
</script>

<svg class="cluster-picture" viewBox="0 0 300 216" role="img" aria-label={label}>
  {#each links as [a, b], turn}
    {const line = $derived(`M${points[a].join(' ')}L${points[b].join(' ')}`)}
    {const isCut = $derived(!cluster.isLinked(members[a].node, members[b].node))}
    <path class={['link', { cut: isCut }]} d={line} />
    {const time = $derived(cluster.opinion(members[a].node, members[b].node)?.round_trip_us)}
    {#if !isCut}<circle class="message" r="2.2" style:offset-path="path('{line}')" style:animation-delay="{turn * 1.3}s" />{/if}
    {#if isCut || time !== undefined}
      <text class={['time', { cut: isCut }]} x={(points[a][0] + points[b][0]) / 2} y={(points[a][1] + points[b][1]) / 2 + 4}>{isCut ? t('picture.no_link') : roundTrip(time!)}</text>
    {/if}
  {/each}
  {#each members as member, at (member.node)}
    {const [x, y] = $derived(points[at])}
    {const below = $derived(isBelow(y))}
    {const colour = $derived(cluster.colour(member.node))}
    {#if cluster.leader === member.node}<circle class="leader {colour}" cx={x} cy={y} r="14.5" />{/if}
    <circle class={['seat', colour, { apart: isApart(member) }]} cx={x} cy={y} r="10" />
    <text x={x + (below ? 0 : 23)} y={below ? y + 29 : y} text-anchor={below ? 'middle' : 'start'}>
      {cluster.name(member.node)}{#if cluster.leader === member.node}<tspan class="role" dx="6">Leader</tspan>{/if}
    </text>
    {#if clients[member.node] !== undefined}
      <text class="role" x={x + (below ? 0 : 23)} y={below ? y + 46 : y + 17} text-anchor={below ? 'middle' : 'start'}>
        {t('picture.clients', { n: count(clients[member.node]!) })}
      </text>
    {/if}
  {/each}
</svg>

<style>
  .cluster-picture { width: 100%; }
  .link { stroke: var(--edge); stroke-width: 1.5; }
  .link.cut { stroke: var(--warn-fill); stroke-dasharray: 2 7; stroke-linecap: round; stroke-width: 2; }
  .seat { fill: var(--who); }
  .seat.apart { fill: var(--sheet); stroke: var(--who); stroke-width: 4; }
  .leader { fill: none; stroke: var(--who); stroke-width: 1.5; }
  text { font: 600 13px var(--sans); fill: var(--ink); }
  .role { font-weight: 400; font-size: 12px; fill: var(--ink-3); }
  .time { font: 12px var(--sans); fill: var(--ink-3); text-anchor: middle; paint-order: stroke; stroke: var(--sheet); stroke-width: 9px; }
  .time.cut { fill: var(--warn); }
  .message { fill: var(--ink); offset-rotate: 0deg; animation: message 5.2s linear infinite; opacity: 0; }
  @keyframes message { 0% { offset-distance: 8%; opacity: 0; } 3% { opacity: 0.7; } 15% { opacity: 0.7; } 18%, 100% { offset-distance: 92%; opacity: 0; } }
  @media (max-width: 760px) { .cluster-picture { max-width: 300px; justify-self: center; } }
</style>
