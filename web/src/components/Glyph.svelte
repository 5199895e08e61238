<!-- The logo. It shows the real nodes, and the links that work. -->
<script lang="ts">
  import { cluster } from '../lib/cluster.svelte'
  import { pairs, pointsOnCircle } from '../lib/circle'

  let { size, isPlain = false }: { size: number; isPlain?: boolean } = $props()

  const nodes = $derived(isPlain || cluster.nodes.length === 0 ? ['', ' ', '  '] : cluster.nodes)
  const points = $derived(
    pointsOnCircle(nodes.length, [16, nodes.length === 3 ? 18.5 : 16], nodes.length > 3 ? 11.8 : 11.5),
  )
  const links = $derived(pairs(nodes.map((_, at) => at)).filter(([a, b]) => cluster.isLinked(nodes[a], nodes[b])))
  const colour = (at: number) => cluster.colour(nodes[at]) || `n${at + 1}`
</script>

<svg class={['glyph', { plain: isPlain }]} width={size} height={size} viewBox="0 0 32 32" aria-hidden="true">
  {#each links as [a, b]}<path pathLength="1" d="M{points[a].join(' ')}L{points[b].join(' ')}" />{/each}
  {#each points as [x, y], at}
    <circle
      class={[colour(at), { apart: cluster.apart.includes(nodes[at]) }]}
      cx={x}
      cy={y}
      r={nodes.length > 3 ? 3.9 : 4.6}
    />
  {/each}
</svg>

<style>
  path {
    stroke: var(--ink-3);
    stroke-width: 1.5;
  }
  circle {
    fill: var(--who);
    transition: fill var(--quick);
  }
  .apart {
    fill: var(--sheet);
    stroke: var(--warn-fill);
    stroke-width: 2.4;
  }
  .plain circle {
    fill: var(--sheet);
    stroke: var(--edge);
    stroke-width: 1.5;
  }
</style>
