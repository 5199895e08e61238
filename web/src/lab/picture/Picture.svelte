<!-- A story with logs as one SVG: the still picture of each step, shown one after the other by `picture.css`. -->
<script lang="ts">
  import Stage from '../components/Stage.svelte'
  import { layoutOf } from '../layout'
  import { wrap } from '../measure'
  import type { Recording } from '../recording'
  import { captionParts, local, seconds, t } from '../text'
  import PictureLogs, { ROW } from './PictureLogs.svelte'

  const WIDTH = 800
  const PADDING = 24
  const INNER = WIDTH - 2 * PADDING
  const CAPTION = { size: 17, line: 24, linesMax: 4 }

  let { recording }: { recording: Recording } = $props()

  const { trace } = $derived(recording)
  const layout = $derived(layoutOf(recording, INNER))
  const moments = $derived(trace.steps.map((_, step) => recording.stateAt(step)))
  // A value in quotes stays on one line. `wrap` measures text of 12 px.
  const captions = $derived(
    trace.steps.map(({ say }) =>
      wrap(
        local(say).replace(/`[^`]+`/g, (value) => value.replaceAll(' ', '\u00a0')),
        (INNER * 12) / CAPTION.size,
        CAPTION.linesMax,
      ),
    ),
  )
  const stageTop = $derived(50 + CAPTION.line * Math.max(...captions.map((lines) => lines.length)))
  const logsTop = $derived(stageTop + layout.height + 6)
  const height = $derived(logsTop + ROW * (trace.nodes.length + 1) + 16)
  /** The step for readers who have turned motion off: the last one with a partition. */
  const still = $derived(
    Math.max(
      0,
      moments.findLastIndex(({ sides }) => sides.length > 0),
    ),
  )
</script>

<svg
  xmlns="http://www.w3.org/2000/svg"
  class="drawing"
  width={WIDTH}
  {height}
  viewBox="0 0 {WIDTH} {height}"
  role="img"
>
  <title>{local(trace.title)}</title>
  <desc>{trace.steps.map(({ say }) => local(say)).join(' ')}</desc>
  <rect class="sheet" x="0.5" y="0.5" width={WIDTH - 1} height={height - 1} rx="8" />
  <text class="first" x={PADDING} y="28">{local(trace.title)}</text>
  {#each moments as _, step}<circle
      class="pip"
      cx={WIDTH - PADDING - 4 - 12 * (moments.length - 1 - step)}
      cy="24"
      r="3"
    />{/each}
  {#each moments as moment, step}
    <g class={['step', { still: step === still }]} style:--step={step} transform="translate({PADDING} 0)">
      <circle class="pip current" cx={INNER - 4 - 12 * (moments.length - 1 - step)} cy="24" r="4" />
      <text class="end" x={INNER - 12 * moments.length - 10} y="28">
        {t('player.virtual')}
        {seconds(moment.now, 3)}
      </text>
      {#each captions[step] as line, row}
        <text class="caption" y={58 + CAPTION.line * row}>
          {#each captionParts(line) as part, at}
            {#if at % 2 === 0}{part}{:else if part.startsWith('`')}<tspan class="value">
                {part.slice(1, -1)}
              </tspan>{:else}<tspan class="who {recording.hue(part)}">{part}</tspan>{/if}
          {/each}
        </text>
      {/each}
      <g transform="translate(0 {stageTop})"><Stage {recording} {moment} {layout} withRoutine={false} /></g>
      <g transform="translate(0 {logsTop})"><PictureLogs {recording} {moment} width={INNER} /></g>
    </g>
  {/each}
</svg>
