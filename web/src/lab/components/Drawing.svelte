<!-- The stage or the space-time diagram. On the stage, nodes and links open a menu. -->
<script lang="ts">
  import { line } from '../geometry'
  import { layoutOf } from '../layout'
  import type { Player } from '../player.svelte'
  import { stageInWords } from '../stage'
  import { legendOf } from '../recording'
  import { t } from '../text'
  import Menu from './Menu.svelte'
  import SpaceTime from './SpaceTime.svelte'
  import Stage from './Stage.svelte'

  /** Height of the rest of the page, with the longest caption and the highest panel. */
  const REST_HEIGHT = 500

  interface Props {
    player: Player
    isStage: boolean
    withRoutine: boolean
    canPlay: boolean
    /** Absent while a line cannot be added. */
    addLine?: (line: string) => void
  }
  let { player, isStage, withRoutine, canPlay, addLine }: Props = $props()

  let width = $state(0)
  let windowHeight = $state(Infinity)
  let menu = $state.raw<{ ids: string[]; target: SVGElement }>()
  const recording = $derived(player.recording)
  const layout = $derived(width > 0 ? layoutOf(recording, width, windowHeight - REST_HEIGHT) : undefined)
  const View = $derived(isStage ? Stage : SpaceTime)

  function open(event: Event, ids: string[]) {
    event.preventDefault()
    if (!addLine) return
    player.halt()
    menu = { ids, target: event.currentTarget as SVGElement }
  }
</script>

<svelte:window bind:innerHeight={windowHeight} />

<figure bind:clientWidth={width}>
  {#if layout}
    <svg height={layout.height} role="group" aria-label={t(isStage ? 'view.stage' : 'view.spacetime')}>
      <g class="drawing" aria-hidden="true"><View {recording} moment={player.state} {layout} {withRoutine} /></g>
      {#if isStage && canPlay}
        <!-- The keyboard reaches a link in the menu of its node. -->
        {#each layout.links as [a, b]}
          <path
            aria-hidden="true"
            data-link="{a} {b}"
            d={line(layout.places[a], layout.places[b])}
            onclick={(event) => open(event, [a, b])}
          />
        {/each}
        {#each Object.entries(layout.places) as [node, { x, y }] (node)}
          <circle
            cx={x}
            cy={y}
            r={layout.radius + 6}
            tabindex="0"
            role="button"
            aria-haspopup="dialog"
            aria-label={t('play.node', { node })}
            onclick={(event) => open(event, [node])}
            onkeydown={(event) => ['Enter', ' '].includes(event.key) && open(event, [node])}
          />
        {/each}
      {/if}
    </svg>
  {/if}
  <p class="unseen">{stageInWords(recording, player.state)}</p>
  <figcaption>
    {t(
      isStage
        ? `legend.${recording.isPaxos && !recording.isPlain ? 'paxos' : legendOf(recording.trace)}`
        : 'legend.spacetime',
    )}
    {#if recording.events('message').some(({ fate }) => fate !== 'arrived')}{t('legend.stops')}{/if}
  </figcaption>
</figure>
{#if menu && addLine}
  {#key menu}<Menu
      {recording}
      moment={player.state}
      ids={menu.ids}
      target={menu.target}
      {addLine}
      close={() => (menu = undefined)}
    />{/key}
{/if}

<style>
  svg {
    display: block;
    width: 100%;
  }
  figcaption {
    margin-block: var(--s1) var(--s2);
    font: var(--t-small);
    color: var(--ink-3);
    text-align: center;
  }
  path,
  circle {
    fill: transparent;
    cursor: pointer;
  }
  path {
    stroke: transparent;
    stroke-width: 16;
    stroke-linecap: round;
  }
  path:hover {
    stroke: var(--pick);
  }
  circle:hover {
    fill: var(--pick);
  }
</style>
