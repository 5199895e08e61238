<!-- A fault as a small picture: the links that still work, the leader filled, and a slow disk in amber. -->
<script lang="ts">
  import { between, line, type Point, range } from '../geometry'
  import type { Fault } from '../trace'

  let { fault, nodes }: { fault: Fault; nodes: number } = $props()

  const { cut, dead = [], slow = [] } = $derived(fault)
  const places = $derived(
    range(nodes)
      .map((at) => Math.PI + ((0.5 - at) * 2 * Math.PI) / nodes)
      .map((angle) => ({ x: 22 + 18 * Math.cos(angle), y: 22 + 18 * Math.sin(angle) })),
  )
  const works = (link: number[]) =>
    !link.some((node) => dead.includes(node)) && !cut.some(([a, b]) => link.includes(a) && link.includes(b))
  const links = $derived(
    range(nodes)
      .flatMap((b) => range(b).map((a) => [a, b]))
      .filter(works),
  )
  const cross = ({ x, y }: Point) => `M${x - 3} ${y - 3}l6 6m0 -6l-6 6`
</script>

<svg width="44" height="44" aria-hidden="true">
  {#each links as [a, b]}<path d={line(places[a], places[b])} />{/each}
  {#if cut.length === 1}<path class="dead" d={cross(between(places[cut[0][0]], places[cut[0][1]], 0.5))} />{/if}
  {#each places as place, node}
    {#if dead.includes(node)}<path class="dead" d={cross(place)} />
    {:else}<circle
        class={{ leads: node === 0, slow: slow.includes(node) }}
        cx={place.x}
        cy={place.y}
        r={slow.includes(node) ? 4 : 3}
      />{/if}
  {/each}
</svg>

<style>
  svg {
    flex: none;
    stroke: var(--edge);
    overflow: visible;
  }
  circle {
    fill: var(--sheet);
    stroke: var(--ink);
  }
  .leads {
    fill: var(--ink);
  }
  .slow {
    stroke: var(--warn-fill);
    stroke-width: 3;
  }
  .dead {
    stroke: var(--bad);
    stroke-width: 1.6;
  }
</style>
