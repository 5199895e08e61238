<script lang="ts">
  import type { Layout } from '../layout'
  import type { Recording, State } from '../recording'
  import { spacetimeOf } from '../spacetime'
  import Marks from './Marks.svelte'

  let {
    recording,
    moment,
    layout,
    withRoutine,
  }: { recording: Recording; moment: State; layout: Layout; withRoutine: boolean } = $props()

  const diagram = $derived(spacetimeOf(recording, moment, layout, withRoutine))
</script>

<path class="wall" d={diagram.walls} />
<path class="rest" d={diagram.rests} />
{#each diagram.lanes as { hue, path, leads }}<path class="lane {hue}" d={path} /><path
    class="lane leads {hue}"
    d={leads}
  />{/each}
<path class="now" d={diagram.now} />
{#each diagram.dots as { x, y, look }}<circle class="dot {look}" cx={x} cy={y} r="3.5" />{/each}
<Marks arrows={diagram.arrows} tags={diagram.tags} />
<rect class="margin" width={diagram.left - 4} height={layout.height} />
{#each diagram.lanes as { name, hue, y }}<text class={['lane-name', hue, { small: layout.isCrowd }]} y={y + 4}>
    {name}
  </text>{/each}
