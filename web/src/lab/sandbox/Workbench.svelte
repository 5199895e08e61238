<script lang="ts">
  import { onDestroy, untrack } from 'svelte'
  import { router } from '../../lib/router.svelte'
  import Failure from '../components/Failure.svelte'
  import { SANDBOX, storyLink } from '../links'
  import Logs from '../panels/Logs.svelte'
  import Members from '../panels/Members.svelte'
  import Records from '../panels/Records.svelte'
  import Shards from '../panels/Shards.svelte'
  import Slots from '../panels/Slots.svelte'
  import Spread from '../panels/Spread.svelte'
  import { saveStory } from '../save'
  import { seconds, t as labText } from '../text'
  import type { Selection } from './actions'
  import Board from './Board.svelte'
  import Clock from './Clock.svelte'
  import Faults from './Faults.svelte'
  import History from './History.svelte'
  import Inspector from './Inspector.svelte'
  import { Replay } from './replay.svelte'
  import { PROTOCOLS, readSession, readTime, setupQuery, SIZES, TIME_MAX } from './session'
  import { t } from './texts'

  const PANELS = {
    raft: Logs,
    paxos: Logs,
    zab: Logs,
    distro: Records,
    gossip: Members,
    slots: Slots,
    auto: Shards,
    linearizable: Shards,
  }

  const replay = untrack(() => new Replay(readSession(router.route.query), readTime(router.route.query.get('t'))))
  let selection = $state.raw<Selection>({ node: 'n1' })
  let isStage = $state(true)
  let withRoutine = $state(true)

  const { session, recording, problem } = $derived(replay)
  const moment = $derived(recording?.stateAt(recording.stepAt(replay.now), replay.now))
  const Panel = $derived(PANELS[session.protocol])
  onDestroy(() => replay.close())

  /** The browser's back button returns to the old session. */
  function startOver(changes: Record<string, string>) {
    location.hash = `${storyLink(SANDBOX)}?${new URLSearchParams({ ...setupQuery({ ...session, seed: session.seed || 1 }), ...changes })}`
  }

  function select(chosen: Selection) {
    selection = chosen
    if ('message' in chosen) replay.pause()
  }

  /** After a mouse click, the space bar must play, and not repeat the action. */
  function releaseFocus({ detail, target }: MouseEvent) {
    if (detail > 0) (target as Element).closest('button')?.blur()
  }

  function press(event: KeyboardEvent) {
    const target = event.target as Element
    if (
      !recording ||
      event.defaultPrevented ||
      event.ctrlKey ||
      event.metaKey ||
      event.altKey ||
      target.closest('input, select, .scrolls')
    )
      return
    const action = {
      ArrowRight: replay.next,
      ArrowLeft: replay.back,
      ' ': target.closest('button') ? undefined : replay.toggle,
    }[event.key]
    if (!action) return
    event.preventDefault()
    action()
  }
</script>

<svelte:window onkeydown={press} onclick={releaseFocus} />

<Clock {replay} />
<header>
  <h1>{labText('frame.sandbox')}</h1>
  <select
    aria-label={t('setup.protocol')}
    value={session.protocol}
    onchange={(event) => startOver({ protocol: event.currentTarget.value })}
  >
    {#each PROTOCOLS as protocol}
      <option value={protocol}>{t(`protocol.${protocol}`)}</option>
    {/each}
  </select>
  <label>
    {t('setup.nodes')}
    <select value={session.nodes} onchange={(event) => startOver({ size: event.currentTarget.value })}>
      {#each SIZES[session.protocol] as size}
        <option value={size}>{size}</option>
      {/each}
    </select>
  </label>
  <div class="tabs">
    <button disabled={session.actions.length === 0} onclick={replay.undo}>{labText('play.undo')}</button>
    <button onclick={() => startOver({})}>{t('setup.restart')}</button>
    <button disabled={!recording} onclick={() => saveStory('sandbox.txt', recording!.trace.text)}>
      {t('setup.save')}
    </button>
  </div>
  <span class="grow"></span>
  <div class="tabs">
    <button aria-pressed={isStage} onclick={() => (isStage = true)}>{labText('view.stage')}</button>
    <button aria-pressed={!isStage} onclick={() => (isStage = false)}>{labText('view.spacetime')}</button>
  </div>
  <label><input type="checkbox" bind:checked={withRoutine} />{labText('view.routine')}</label>
</header>
<div id="page">
  {#if problem}<Failure
      title={problem.message}
      lines={problem.details}
      retry={recording ? undefined : replay.retry}
    />{/if}
  {#if recording && moment}
    {#if recording.trace.failures.length > 0}<Failure
        title={labText('error.failures', { n: recording.trace.failures.length })}
        lines={recording.trace.failures}
      />{/if}
    {#if replay.now >= TIME_MAX}<p role="status">{t('clock.end', { time: seconds(TIME_MAX, 0) })}</p>{/if}
    <div class="sandbox" aria-busy={replay.loading === 'change'}>
      <div>
        <Board {recording} {moment} {isStage} {withRoutine} {selection} {select} />
        <Faults {recording} {moment} act={replay.act} />
      </div>
      <div class="column">
        <Inspector {recording} {moment} {selection} act={replay.act} />
        <History {replay} {recording} {moment} {select} />
      </div>
      <div>
        <Panel {recording} {moment} />
        {#if recording.events('learn').length > 0}<Spread {recording} {moment} />{/if}
        {#if Panel === Logs && recording.events('record').length > 0}<Records {recording} {moment} />{/if}
      </div>
    </div>
  {/if}
</div>

<style>
  #page {
    display: block;
  }
  .sandbox {
    display: grid;
    grid-template: auto 1fr / minmax(0, 1fr) 320px;
    gap: var(--s3) var(--s5);
  }
  .column {
    grid-row: span 2;
    padding-top: var(--s2);
  }
  [aria-busy='true'] {
    cursor: progress;
  }
  [aria-busy='true'] :global(.button) {
    opacity: 0.5;
    pointer-events: none;
  }
  header {
    row-gap: var(--s1);
  }
  label {
    display: flex;
    align-items: center;
    gap: 6px;
    font: var(--t-row);
    color: var(--ink-2);
    white-space: nowrap;
  }
  select {
    appearance: auto;
    border-color: var(--edge);
  }
  input {
    margin: 0;
    accent-color: var(--ink);
  }
  button:disabled {
    opacity: 0.5;
  }
  @media (max-width: 1100px) {
    .sandbox {
      display: flex;
      flex-direction: column;
    }
    .column {
      display: contents;
    }
  }
</style>
