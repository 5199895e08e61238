<!-- The nodes, and the links between them. -->
<script lang="ts">
  import { ALWAYS, Loader } from '../api/load.svelte'
  import { cluster, type LinkState } from '../lib/cluster.svelte'
  import { DEV_STATES, devCluster, FAULTS_INTERVAL_MS, linkInDev, readFaults } from '../lib/faults.svelte'
  import { count, roundTrip } from '../lib/format'
  import { pairs } from '../lib/circle'
  import { clip, hasLinkLabels, HEIGHT, LINE, SEAT, seats, WIDTH } from '../lib/picture'
  import { t } from '../lib/text'

  const LINK_TEXTS = { cut: 'picture.link_cut', unknown: 'picture.link_unknown' } as const

  let { clients }: { clients: Record<string, number | undefined> } = $props()

  const isPartial = $derived(cluster.apart.length > 0)
  /** `trine dev` also sees the nodes that the answering node cannot reach. */
  const dev = new Loader(
    (signal) => (devCluster.exists && isPartial ? readFaults(signal) : undefined),
    FAULTS_INTERVAL_MS,
    ALWAYS,
  )
  const faults = $derived(isPartial && !dev.problem ? dev.data : undefined)
  const devState = (name: string) => faults?.nodes.find(({ node }) => node === name)?.state

  const nodes = $derived(cluster.nodes)
  const places = $derived(seats(nodes.length))
  const links = $derived(
    pairs(nodes.map((node, at) => ({ node, ...places[at] }))).map(([a, b]) => ({
      a,
      b,
      state: linkState(a.node, b.node),
    })),
  )
  const cutOff = $derived(
    isPartial ? cluster.apart : nodes.filter((node) => nodes.some((other) => !cluster.isLinked(node, other))),
  )
  const description = $derived(
    cutOff.length > 0 ? t('picture.cut', { names: cutOff.join(', ') }) : t('picture.whole', { n: nodes.length }),
  )
  /** States that the legend explains, if the links have no room for labels. */
  const legend = $derived(
    hasLinkLabels(nodes.length)
      ? []
      : (['cut', 'unknown'] as const).filter((state) => links.some((link) => link.state === state)),
  )

  function linkState(a: string, b: string): LinkState {
    const state = cluster.link(a, b)
    return state === 'unknown' && faults ? linkInDev(faults, [a, b]) : state
  }

  function linkLabel({ a, b, state }: (typeof links)[number]): string {
    if (state !== 'linked') return t(LINK_TEXTS[state])
    const time = cluster.opinion(a.node, b.node)?.round_trip_us
    return time === undefined ? '' : roundTrip(time)
  }

  /** Second line of a label. */
  function detail(node: string): string {
    if (cluster.leader === node) return 'Leader'
    if (cluster.apart.includes(node)) {
      const state = devState(node)
      return t(state ? DEV_STATES[state] : 'member.apart')
    }
    const n = clients[node]
    return n === undefined ? '' : t('picture.clients', { n: count(n) })
  }
</script>

<figure class="cluster-picture">
  <svg viewBox="0 0 {WIDTH} {HEIGHT}" role="img" aria-label={description}>
    {#each links as link, turn}
      {const { a, b, state } = $derived(link)}
      {const line = $derived(`M${a.x} ${a.y}L${b.x} ${b.y}`)}
      <path class={['link', state]} d={line}><title>{a.node} – {b.node}</title></path>
      {#if state === 'linked'}<circle
          class="message"
          r="2.2"
          style:offset-path="path('{line}')"
          style:animation-delay="{turn * 1.3}s"
        />{/if}
      {#if hasLinkLabels(nodes.length)}
        <text class={['time', state]} x={(a.x + b.x) / 2} y={(a.y + b.y) / 2 + 4}>{linkLabel(link)}</text>
      {/if}
    {/each}
    {#each nodes as node, at (node)}
      {const { x, y, label } = $derived(places[at])}
      {const colour = $derived(cluster.colour(node))}
      {const isHollow = $derived(cluster.apart.includes(node) && devState(node) !== 'running')}
      {#if cluster.leader === node}<circle class="leader {colour}" cx={x} cy={y} r={SEAT} />{/if}
      <circle class={['seat', colour, { apart: isHollow }]} cx={x} cy={y} r="10" />
      <text x={label.x} y={label.y} text-anchor={label.anchor}><title>{node}</title>{clip(node)}</text>
      <text class="role" x={label.x} y={label.y + LINE} text-anchor={label.anchor}>{detail(node)}</text>
    {/each}
  </svg>
  {#if legend.length > 0}
    <figcaption>
      {#each legend as state (state)}
        <small>
          <svg width="28" height="4" aria-hidden="true"><path class={['link', state]} d="M1 2H28" /></svg>
          {t(LINK_TEXTS[state])}
        </small>
      {/each}
    </figcaption>
  {/if}
</figure>

<style>
  .cluster-picture {
    width: 100%;
  }
  .cluster-picture > svg {
    display: block;
  }
  figcaption,
  small {
    display: flex;
    align-items: center;
    justify-content: center;
    gap: var(--s2);
  }
  figcaption {
    gap: var(--s4);
    margin-top: var(--s2);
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
  .link.unknown {
    stroke-dasharray: 6 4;
    stroke-width: 1;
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
