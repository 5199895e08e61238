<script lang="ts">
  import { coordinates } from '../geometry'
  import { CARD, type Layout } from '../layout'
  import type { Recording, State } from '../recording'
  import { stageOf } from '../stage'
  import Marks from './Marks.svelte'

  let {
    recording,
    moment,
    layout,
    withRoutine,
  }: { recording: Recording; moment: State; layout: Layout; withRoutine: boolean } = $props()

  const stage = $derived(stageOf(recording, moment, layout, withRoutine))
  const radius = $derived(layout.radius)
</script>

{#each stage.links as { path, isCut, gap }}
  <path class={['link', { cut: isCut, broken: gap }]} d={path} />
  {#if gap}<g class="gap" transform="translate({coordinates(gap)})">
      <circle r="9" /><path d="M-4 -4 4 4M-4 4 4 -4" />
    </g>{/if}
{/each}
{#if stage.wall}<path class="wall" d={stage.wall} />{/if}
{#each stage.cards as card}
  {#if card.wire}<path class={['wire', { active: card.isActive }]} d={card.wire} />{/if}
  <g class="client" transform="translate({coordinates(card)})">
    <rect width={card.width} height={card.height} rx="6" />
    <text class="first" x={CARD.padding} y="19">{card.name} <tspan class="via">{card.via}</tspan></text>
    {#each card.rows as { text, look, y }}<text class={look} x={CARD.padding} {y}>{text}</text>{/each}
  </g>
{/each}
<Marks arrows={stage.arrows} tags={stage.tags} />
{#each stage.discs as disc}
  <g class={['disc', disc.look, { small: layout.isCrowd }]} transform="translate({coordinates(disc)})">
    {#if disc.timer !== undefined}
      <circle class="track" r={radius + 6} />
      <circle
        class="timer"
        r={radius + 6}
        pathLength="1"
        stroke-dasharray="{disc.timer.toFixed(3)} 1"
        transform="rotate(-90)"
      />
    {/if}
    {#if disc.hasNews}<circle class="news" r={radius + 4} />{/if}
    <circle class="body" r={radius} /><text y="4">{disc.id}</text>
  </g>
{/each}
{#each stage.labels as { text, x, y, isFirst }}<text
    class={['label', { first: isFirst }]}
    x={x.toFixed(1)}
    y={y.toFixed(1)}
  >
    {text}
  </text>{/each}
