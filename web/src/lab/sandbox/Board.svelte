<!-- The stage of the stories, with dots in place of its arrows. -->
<script lang="ts">
  import Marks from '../components/Marks.svelte'
  import SpaceTime from '../components/SpaceTime.svelte'
  import Stage from '../components/Stage.svelte'
  import StopSign from '../components/StopSign.svelte'
  import { coordinates, line } from '../geometry'
  import { layoutOf } from '../layout'
  import { legendOf, Recording, type State } from '../recording'
  import { messageName } from '../shapes'
  import { stageInWords } from '../stage'
  import { t as labText } from '../text'
  import { messageKey, type Selection } from './actions'
  import { packetsOf, tagsOf } from './packets'
  import { t } from './texts'

  interface Props {
    recording: Recording
    moment: State
    isStage: boolean
    withRoutine: boolean
    selection: Selection
    select: (selection: Selection) => void
  }
  let { recording, moment, isStage, withRoutine, selection, select }: Props = $props()

  let width = $state(0)
  // Without events, so that no action moves the nodes.
  const layout = $derived(layoutOf(new Recording({ ...recording.trace, events: [] }), width))
  const packets = $derived(packetsOf(recording, moment, layout, withRoutine))
  const legend = $derived.by(() => {
    const panel = legendOf(recording.trace)
    if (panel === 'logs' || panel === 'members') return t(`board.${panel}`)
    return panel === 'records' ? '' : labText(`legend.${panel}`)
  })
  const isChosen = (other: Selection) => JSON.stringify(other) === JSON.stringify(selection)

  function press(event: KeyboardEvent, chosen: Selection) {
    if (event.key === 'Enter') select(chosen)
  }
</script>

<figure bind:clientWidth={width}>
  {#if width > 0}
    <svg
      class="drawing"
      height={layout.height}
      role="group"
      aria-label={labText(isStage ? 'view.stage' : 'view.spacetime')}
    >
      {#if isStage}
        <g aria-hidden="true">
          <Stage {recording} moment={{ ...moment, messages: [], calls: [] }} {layout} {withRoutine} />
          <Marks arrows={[]} tags={tagsOf(recording, packets, layout)} />
        </g>
        <!-- With the keyboard, a link is cut by typing the action. -->
        {#each layout.links as link}
          <path
            class={['span', { chosen: isChosen({ link }) }]}
            aria-hidden="true"
            d={line(...link.map((id) => layout.places[id]))}
            onclick={() => select({ link })}
          />
        {/each}
        {#each Object.entries(layout.places) as [node, { x, y }] (node)}
          <circle
            class={['target', { chosen: isChosen({ node }) }]}
            cx={x}
            cy={y}
            r={layout.radius + 10}
            tabindex="0"
            role="button"
            aria-label={labText('play.node', { node })}
            onclick={() => select({ node })}
            onkeydown={(event) => press(event, { node })}
          />
        {/each}
        {#each packets as packet (packet.message)}
          {const { from, to, reply, routine } = $derived(packet.message)}
          {const chosen = $derived({ message: messageKey(packet.message) })}
          <!-- A dot has moved on before a click ends. -->
          <g
            class={['packet', recording.hue(from), { reply, routine }]}
            transform="translate({coordinates(packet)}) rotate({packet.angle})"
            tabindex="0"
            role="button"
            onmousedown={() => select(chosen)}
            onkeydown={(event) => press(event, chosen)}
          >
            <title>{t('board.message', { name: messageName(packet.message), from, to })}</title>
            <circle class={['target', { chosen: isChosen(chosen) }]} r="12" />
            {#if packet.stop}<StopSign stop={packet.stop} transform="rotate({-packet.angle})" />
            {:else}<path class="drop" d="M10 0 3.6 4.8A6 6 0 1 1 3.6 -4.8Z" />{/if}
          </g>
        {/each}
      {:else}
        <g aria-hidden="true"><SpaceTime {recording} {moment} {layout} {withRoutine} /></g>
      {/if}
    </svg>
  {/if}
  <p class="unseen">{stageInWords(recording, moment)}</p>
  <figcaption>
    {#if isStage}{t('board.hint')}<br />{legend}{:else}{labText('legend.spacetime')}{/if}
  </figcaption>
</figure>

<style>
  svg {
    display: block;
    width: 100%;
    user-select: none;
  }
  figcaption {
    margin-block: var(--s1) var(--s2);
    font: var(--t-small);
    color: var(--ink-3);
    text-align: center;
  }
  .span {
    stroke: transparent;
    stroke-width: 10;
    cursor: pointer;
  }
  .span:is(:hover, .chosen) {
    stroke: var(--pick);
  }
  .target {
    fill: transparent;
    cursor: pointer;
  }
  .target:hover {
    fill: var(--pick);
  }
  .target.chosen {
    stroke: var(--ink);
    stroke-dasharray: 2 3;
  }
  [role='button']:focus:not(:focus-visible) {
    outline: 0;
  }
  .packet {
    cursor: pointer;
  }
  .drop {
    fill: var(--who);
    stroke: var(--who);
    stroke-width: 1.8;
    stroke-linejoin: round;
  }
  .reply .drop {
    fill: var(--sheet);
  }
  .routine path {
    scale: 0.6;
    opacity: 0.7;
  }
</style>
