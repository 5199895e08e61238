<!-- A curve with its values, beside a dashed ideal one. Positions `at` are from 0 to 1. -->
<script lang="ts">
  import { line } from '../geometry'
  import { Room } from '../shapes'

  interface Value {
    at: number
    value: number
  }
  interface Props {
    title: string
    values: Value[]
    ideal: Value[]
    idealName?: string
    ticks: { at: number; text: string }[]
    top: number
    height?: number
  }
  let { title, values, ideal, idealName, ticks, top, height = 142 }: Props = $props()

  /** Room for the labels above and below the curve. */
  const MARGIN = 22

  let width = $state(0)
  const axis = $derived(height - MARGIN)
  const x = (at: number) => 14 + at * (width - 38)
  const point = ({ at, value }: Value) => ({ x: x(at), y: axis - ((axis - MARGIN) * value) / top })
  const labels = $derived.by(() => {
    const room = new Room(width, height)
    for (const { at, text } of [ticks[ticks.length - 1], ...ticks]) room.place(text, '', [{ x: x(at), y: axis + 12 }])
    for (const value of values.toReversed())
      room.place(String(value.value), 'first', [{ ...point(value), y: point(value).y - 13 }])
    const end = point(ideal.at(-1)!)
    if (idealName) room.place(idealName, '', [{ x: end.x - 16, y: end.y + 18 }])
    return room.tags
  })
</script>

<figure bind:clientWidth={width}>
  <figcaption>{title}</figcaption>
  <svg
    class="drawing"
    {height}
    role="img"
    aria-label="{title}: {values.map(({ value }, at) => `${ticks[at].text}: ${value}`).join(', ')}"
  >
    <path d="M6 {axis}H{width - 6}" />
    <path class="ideal" d={line(...ideal.map(point))} />
    <path class="curve" d={line(...values.map(point))} />
    {#each values.map(point) as { x, y }}<circle cx={x} cy={y} r="3.5" />{/each}
    {#each labels as { text, look, x, y }}<text class="label {look}" {x} y={y + 4}>{text}</text>{/each}
  </svg>
</figure>

<style>
  figcaption {
    font: var(--t-small);
    color: var(--ink-2);
  }
  svg {
    display: block;
    width: 100%;
  }
  circle {
    fill: var(--ink);
  }
  path {
    fill: none;
    stroke: var(--edge);
  }
  .curve {
    stroke: var(--ink);
    stroke-width: 1.8;
  }
  .ideal {
    stroke-dasharray: 4 3;
    stroke-width: 1.5;
  }
</style>
