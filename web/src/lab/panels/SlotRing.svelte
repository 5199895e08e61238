<!-- The slots, in the colours of the nodes that may write them now. -->
<script lang="ts">
  import { coordinates, distinct, line } from '../geometry'
  import { type Recording, type State, timeLeft } from '../recording'
  import { shorten } from '../measure'
  import { t } from '../text'
  import { SLOTS } from '../trace'

  /** A shorter range has no room for a name. */
  const NAMED_SLOTS_MIN = 1400

  let { recording, moment }: { recording: Recording; moment: State } = $props()

  const key = $derived(recording.trace.key)
  const point = (slot: number, radius: number) => ({
    x: 130 + radius * Math.sin((slot / SLOTS) * 2 * Math.PI),
    y: 92 - radius * Math.cos((slot / SLOTS) * 2 * Math.PI),
  })

  const arcs = $derived.by(() => {
    const ends = distinct([
      0,
      SLOTS,
      ...moment.nodes.flatMap(({ ranges }) => ranges.flatMap(([first, last]) => [first, last + 1])),
    ]).sort((a, b) => a - b)
    const able = moment.nodes.filter((node) => node.process === 'up' && timeLeft(node, moment.now) > 0)
    return ends.slice(1).map((end, at) => {
      const first = ends[at]
      const writers = able
        .filter(({ ranges }) => ranges.some(([from, to]) => from <= first && first <= to))
        .map(({ id }) => id)
      const middle = (first + end) / 2
      const half = Math.max(40, (end - first) / 2 - 70)
      const path = `M${coordinates(point(middle - half, 62))}A62 62 0 ${half > SLOTS / 4 ? 1 : 0} 1 ${coordinates(point(middle + half, 62))}`
      return {
        first,
        end,
        path,
        label: point(middle, 77),
        name: writers.join(' ') || t('slots.nobody'),
        look: writers[0] ? recording.hue(writers[0]) : 'nobody',
      }
    })
  })
</script>

<svg
  class="drawing"
  width="260"
  height="184"
  role="img"
  aria-label={t('slots.ring', {
    writers: arcs.map(({ first, end, name }) => `${first}–${end - 1} ${name}`).join(', '),
  })}
>
  {#each arcs as { first, end, path, label, name, look }}
    <g class={look}>
      <path class="arc" d={path} />
      {#if end - first >= NAMED_SLOTS_MIN}
        <text
          class="owner"
          x={label.x}
          y={label.y + (label.y > 150 ? 8 : 0)}
          text-anchor={Math.abs(label.x - 130) < 30 ? 'middle' : label.x > 130 ? 'start' : 'end'}
        >
          {name}
        </text>
      {/if}
    </g>
  {/each}
  {#if key}
    <path class="pointer" d={line(point(key.slot, 46), point(key.slot, 70))} />
    <text class="asked label" x="130" y="88">{shorten(key.name, 84, 'code')}</text>
    <text class="label" x="130" y="106">{t('slots.slot', { slot: key.slot })}</text>
  {/if}
</svg>

<style>
  svg {
    margin: auto;
  }
  .arc {
    fill: none;
    stroke: var(--who);
    stroke-width: 12;
  }
  .nobody {
    --who: var(--bad);
  }
  .nobody .arc {
    stroke-dasharray: 2 4;
  }
  g .owner {
    fill: var(--who);
    font-weight: 650;
  }
  .pointer {
    stroke: var(--ink);
    stroke-width: 2;
  }
</style>
