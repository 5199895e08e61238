<script lang="ts">
  import { onDestroy, untrack } from 'svelte'
  import Icon from '../../components/Icon.svelte'
  import { preferences } from '../../lib/preferences.svelte'
  import { router } from '../../lib/router.svelte'
  import { readingLink } from '../links'
  import type { Reach } from '../markdown'
  import Hashes from '../panels/Hashes.svelte'
  import Keys from '../panels/Keys.svelte'
  import Logs from '../panels/Logs.svelte'
  import Members from '../panels/Members.svelte'
  import Records from '../panels/Records.svelte'
  import Shards from '../panels/Shards.svelte'
  import SlotMaps from '../panels/SlotMaps.svelte'
  import Slots from '../panels/Slots.svelte'
  import Spread from '../panels/Spread.svelte'
  import Values from '../panels/Values.svelte'
  import { Player } from '../player.svelte'
  import { Recording } from '../recording'
  import { type Source, SourceError } from '../source'
  import { local, t, type TextKey } from '../text'
  import type { Trace } from '../trace'
  import Caption from './Caption.svelte'
  import Controls from './Controls.svelte'
  import Drawing from './Drawing.svelte'
  import Failure from './Failure.svelte'
  import Reading from './Reading.svelte'
  import Script from './Script.svelte'
  import Waiting from './Waiting.svelte'

  const PANELS = {
    values: Values,
    logs: Logs,
    records: Records,
    spread: Spread,
    members: Members,
    slots: Slots,
    keys: Keys,
    maps: SlotMaps,
    shards: Shards,
  }

  interface Props {
    trace: Trace
    source: Source
    reach: Reach
    /** Whether the program knows the story by its name. */
    isBuiltIn?: boolean
    /** Link to the comparison that contains this run. */
    up?: string
  }
  let { trace: original, source, reach, isBuiltIn = false, up }: Props = $props()

  const linkedStep = $derived((Math.floor(Number(router.route.query.get('step'))) || 1) - 1)
  const player = untrack(() => new Player(new Recording(original), linkedStep))
  let withRoutine = $state(false)
  let isScriptOpen = $state(false)
  /** The recordings that free play has left, and the times at which it did. */
  let earlier = $state.raw<{ recording: Recording; at: number }[]>([])
  /** Says what the server is running. */
  let running = $state<TextKey>()
  let problem = $state.raw<SourceError>()

  const recording = $derived(player.recording)
  const trace = $derived(recording.trace)
  const isStage = $derived(router.route.query.get('view') !== 'spacetime')
  const Panel = $derived(PANELS[trace.panel])
  const read = $derived(router.route.query.get('read'))
  const reading = $derived(read ? trace.references?.[read === 'source' ? read : preferences.language] : undefined)
  const file = $derived(`${trace.story.replace(/[^\w.-]/g, '-')}.txt`)

  // The address names the step, so that it can be shared.
  $effect(() => {
    if (linkedStep !== untrack(() => player.step)) untrack(() => player.jump(linkedStep))
  })
  $effect(() => {
    const step = player.step
    untrack(() => router.update({ step: step > 0 ? String(step + 1) : '' }))
  })
  onDestroy(player.halt)

  async function run(text: TextKey, work: () => Promise<void>) {
    running = text
    isScriptOpen = true
    problem = undefined
    try {
      await work()
    } catch (error) {
      if (!(error instanceof SourceError)) throw error
      problem = error
    } finally {
      running = undefined
    }
  }

  const addLine = (line: string) =>
    run('play.running', async () => {
      const left = { recording, at: player.now }
      player.seek(left.at, new Recording(await source.branch!(trace, left.at, line)))
      earlier = [...earlier, left]
      player.toggle()
    })

  const open = (chosen: File) =>
    run('frame.running', async () => {
      const opened = await source.open!(chosen.name.replace(/\.txt$/, ''), await chosen.text())
      player.seek(opened.steps[0]?.at ?? 0, new Recording(opened))
      earlier = []
    })

  function undo() {
    const { recording, at } = earlier.at(-1)!
    earlier = earlier.slice(0, -1)
    problem = undefined
    player.seek(at, recording)
  }

  function press(event: KeyboardEvent) {
    const target = event.target as Element
    if (
      reading ||
      event.defaultPrevented ||
      event.ctrlKey ||
      event.metaKey ||
      event.altKey ||
      target.closest('[popover], select, .scrolls')
    )
      return
    const actions: Record<string, (() => void) | undefined> = {
      ArrowRight: player.next,
      ArrowLeft: player.back,
      Home: () => player.jump(0),
      End: () => player.jump(Infinity),
      ' ': target.closest('button') ? undefined : player.toggle,
    }
    const action = actions[event.key]
    if (!action) return
    event.preventDefault()
    action()
  }
</script>

<svelte:head><title>{local(trace.title)} · Trine</title></svelte:head>
<svelte:window onkeydown={press} />

<Controls {player} />
<header>
  {#if up}<a class="up" href={up} aria-label={t('compare.back')}><Icon name="back" /></a>{/if}
  <h1>{local(trace.title)}</h1>
  <span class="grow"></span>
  <div class="tabs">
    <button aria-pressed={isStage} onclick={() => router.update({ view: '' })}>{t('view.stage')}</button>
    <button aria-pressed={!isStage} onclick={() => router.update({ view: 'spacetime' })}>{t('view.spacetime')}</button>
    <button aria-pressed={isScriptOpen} onclick={() => (isScriptOpen = !isScriptOpen)}>{t('view.script')}</button>
    {#if recording.events('message').some(({ routine }) => routine)}
      <label>
        <input
          type="checkbox"
          bind:checked={withRoutine}
          onkeydown={(event) => event.key === ' ' && event.stopPropagation()}
        />{t('view.routine')}
      </label>
    {/if}
  </div>
</header>
<!-- svelte-ignore a11y_no_noninteractive_tabindex (the keyboard must be able to scroll it) -->
<div id="page" tabindex="0">
  {#if trace.failures.length > 0}<Failure
      title={t('error.failures', { n: trace.failures.length })}
      lines={trace.failures}
    />{/if}
  {#if problem}<Failure title={problem.message} lines={problem.details} />{/if}
  {#if trace.references}
    <p class="references">
      {#if reading}<a href={readingLink()}>{t('read.back')}</a>{/if}
      <a href={readingLink('page')} onclick={player.halt}>{t('read.page')}</a>
      <a href={readingLink('source')} onclick={player.halt} title={trace.references.source.path}>
        {t('read.source', { file: trace.references.source.path.split('/').at(-1)! })}
      </a>
      {#if source.branch && !reading}<span>{t('play.hint')}</span>{/if}
    </p>
  {/if}
  {#if reading}<Reading document={reading} {recording} {reach} />{/if}
  <div class={['story', { wide: !isScriptOpen }]} hidden={reading !== undefined} aria-busy={running !== undefined}>
    <Caption {recording} step={player.step} />
    <Drawing
      {player}
      {isStage}
      {withRoutine}
      addLine={source.branch && !running ? addLine : undefined}
      canPlay={source.branch !== undefined}
    />
    <Script
      {player}
      {file}
      isOpen={isScriptOpen}
      open={source.open && open}
      changedAt={earlier.length > 0 ? Math.min(...earlier.map(({ at }) => at)) : undefined}
    >
      {#if earlier.length > 0}{t('play.changed')}
        <button class="undo" disabled={running !== undefined} onclick={undo}>{t('play.undo')}</button>
      {:else}{t(source.branch ? 'play.hint' : 'play.recorded')}{/if}
    </Script>
    <div class="panels">
      {#if recording.events('hash').length > 0}<Hashes {recording} moment={player.state} />{/if}
      <Panel {recording} moment={player.state} />
      {#if trace.panel === 'logs' && recording.events('record').length > 0}<Records
          {recording}
          moment={player.state}
        />{/if}
    </div>
  </div>
</div>
{#if running}<Waiting text={t(running)} />{/if}
<footer class="command">
  <span aria-hidden="true">$</span><code>
    trine lab run {isBuiltIn && trace === original ? original.story : file} --seed {trace.seed}
  </code>
</footer>

<style>
  #page {
    display: block;
  }
  .story {
    display: grid;
    grid-template-columns: minmax(0, 1fr) 228px;
    gap: 0 var(--s5);
  }
  .wide {
    grid-template-columns: minmax(0, 1fr);
  }
  .story[hidden] {
    display: none;
  }
  .panels {
    grid-column: 1 / -1;
    display: grid;
    grid-template-columns: repeat(auto-fit, minmax(min(100%, 480px), 1fr));
    align-items: start;
    gap: 0 var(--s5);
  }
  .references {
    display: flex;
    flex-wrap: wrap;
    gap: 0 var(--s4);
    font: var(--t-small);
    line-height: 24px;
    color: var(--ink-2);
  }
  .references a {
    text-decoration: underline;
  }
  [aria-busy='true'] {
    cursor: progress;
  }
  label {
    display: flex;
    align-items: center;
    gap: 6px;
    padding: 0 var(--s1) 0 10px;
    font: var(--t-row);
    color: var(--ink-2);
    white-space: nowrap;
    cursor: pointer;
  }
  input {
    margin: 0;
    accent-color: var(--ink);
  }
  .undo {
    text-decoration: underline;
    color: var(--ink);
  }
  @media (max-width: 1100px) {
    .story {
      display: flex;
      flex-direction: column;
    }
  }
  @media (max-width: 760px), (max-height: 720px) {
    .command {
      display: none;
    }
  }
</style>
