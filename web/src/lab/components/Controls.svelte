<!-- In the place of the console's ribbon. Each node has a line, thick while it leads; amber marks cut links. -->
<script lang="ts">
  import Icon from '../../components/Icon.svelte'
  import type { Player } from '../player.svelte'
  import { seconds, t } from '../text'

  const POSITIONS_PER_STEP = 100
  /** The slider rests on a step that is nearer than this share of a step. */
  const SNAP = 0.08
  const NUMBER_WIDTH = 20
  /** More nodes share one line. */
  const LINES_MAX = 14

  let { player }: { player: Player } = $props()

  let width = $state(0)
  const recording = $derived(player.recording)
  const steps = $derived(recording.trace.steps)
  const lines = $derived(recording.trace.nodes.length > LINES_MAX ? [''] : recording.trace.nodes.map(({ id }) => id))
  const numberEvery = $derived(Math.ceil((NUMBER_WIDTH * steps.length) / (width || 1)))
  const position = $derived(
    player.now === steps[player.step].at ? (player.step + 1) / steps.length : recording.pace.share(player.now),
  )
  const percent = (share: number) => `${(100 * share).toFixed(2)}%`
  const x = (time: number) => percent(recording.pace.share(time))

  function slide(value: number) {
    const passed = value / POSITIONS_PER_STEP
    const nearest = Math.round(passed)
    if (nearest > 0 && Math.abs(passed - nearest) < SNAP) player.jump(nearest - 1)
    else player.seek(recording.pace.timeOfShare(passed / steps.length))
  }
</script>

<div class="player" role="group" aria-label={t('player.name')}>
  <span class="acts">
    <button class="button" onclick={player.back} aria-label={t('player.back')}><Icon name="back" /></button>
    <button class="button" onclick={player.toggle} aria-label={t(player.isPlaying ? 'player.pause' : 'player.play')}>
      <Icon name={player.isPlaying ? 'pause' : 'play'} />
    </button>
    <button class="button strong" onclick={player.next} aria-label={t('player.next')}>
      <span>{t('player.next')}</span><Icon name="next" />
    </button>
  </span>
  <div class="timeline" bind:clientWidth={width}>
    <svg aria-hidden="true">
      {#each recording.cuts(recording.end) as { at, until }}
        <rect x={x(at)} width={percent(recording.pace.share(until) - recording.pace.share(at))} height="30" />
      {/each}
      {#each lines as id, row}
        {const y = $derived(15 + (row - (lines.length - 1) / 2) * Math.min(4.4, 28 / lines.length))}
        <g class={[recording.hue(id), { dense: lines.length > 7 }]}>
          <line x2="100%" y1={y} y2={y} />
          {#each recording.leads(id, recording.end) as { at, until }}<line
              class="leads"
              x1={x(at)}
              x2={x(until)}
              y1={y}
              y2={y}
            />{/each}
        </g>
      {/each}
      {#each steps as _, step}
        {const at = $derived(percent((step + 1) / steps.length))}
        <line class="tick" x1={at} x2={at} y1="29" y2="34" />
        {#if (step + 1) % numberEvery === 0}<text x={at} y="45">{step + 1}</text>{/if}
      {/each}
    </svg>
    <i style:left={percent(position)}></i>
    <input
      type="range"
      max={steps.length * POSITIONS_PER_STEP}
      value={position * steps.length * POSITIONS_PER_STEP}
      oninput={(event) => slide(event.currentTarget.valueAsNumber)}
      aria-label={t('player.time')}
      aria-valuetext={t('player.step', { step: player.step + 1, steps: steps.length })}
    />
  </div>
  <p class="clock"><b>{seconds(player.now, 3)}</b><span>{t('player.virtual')}</span></p>
</div>

<style>
  .player {
    display: flex;
    align-items: center;
    gap: var(--s5);
    height: 58px;
    padding: 0 var(--s5) 0 var(--s6);
    border-bottom: 1px solid var(--line);
    flex: none;
  }
  .acts {
    gap: var(--s1);
    flex: none;
  }
  .button {
    width: 34px;
    padding: 0;
    justify-content: center;
  }
  .strong {
    width: auto;
    gap: 2px;
    padding: 0 6px 0 12px;
  }
  .clock {
    width: 92px;
    white-space: nowrap;
  }
  .timeline {
    position: relative;
    flex: 1;
    min-width: 0;
    height: 46px;
    margin-top: 4px;
  }
  .timeline:has(:focus-visible) {
    outline: 2px solid var(--ink);
    outline-offset: 3px;
    border-radius: 4px;
  }
  svg {
    display: block;
    width: 100%;
    height: 100%;
    overflow: visible;
  }
  line {
    stroke: var(--who);
    opacity: 0.55;
  }
  .leads {
    stroke-width: 3.4;
    opacity: 1;
  }
  .dense .leads {
    stroke-width: 2;
  }
  .tick {
    stroke: var(--edge);
    opacity: 1;
  }
  rect {
    fill: var(--warn-fill);
    opacity: 0.25;
  }
  text {
    font-size: 11px;
    fill: var(--ink-3);
    text-anchor: middle;
  }
  i {
    position: absolute;
    top: -2px;
    width: 3px;
    height: 36px;
    margin-left: -1.5px;
    border-radius: 2px;
    background: var(--ink);
    box-shadow: 0 0 0 2px var(--sheet);
  }
  input {
    position: absolute;
    inset: 0 -8px;
    width: calc(100% + 16px);
    height: 100%;
    margin: 0;
    opacity: 0;
    cursor: ew-resize;
  }
  @media (max-width: 760px) {
    .player {
      order: 1;
      gap: var(--s3);
      padding: 0 var(--s2) 0 var(--s4);
      border-top: 1px solid var(--line);
      border-bottom: 0;
    }
    .button {
      width: 36px;
      height: 40px;
      padding: 0;
    }
    .timeline {
      height: 34px;
    }
    .clock {
      width: 70px;
      padding: 0;
    }
    text,
    .clock span,
    .strong span {
      display: none;
    }
  }
</style>
