<script lang="ts">
  import Icon from '../../components/Icon.svelte'
  import { seconds, t as labText } from '../text'
  import type { Replay } from './replay.svelte'
  import { t } from './texts'

  const SPEEDS = [1 / 200, 1 / 100, 1 / 50, 1 / 20, 1 / 10, 1 / 5, 1 / 2, 1, 2]

  let { replay }: { replay: Replay } = $props()

  const speedText = $derived(replay.speed < 1 ? `1/${Math.round(1 / replay.speed)}×` : `${replay.speed}×`)
</script>

<fieldset aria-label={labText('player.name')} disabled={!replay.recording}>
  <span class="acts">
    <button class="button" onclick={replay.back} aria-label={t('clock.back')} title={t('clock.back')}>
      <Icon name="back" />
    </button>
    <button
      class="button strong"
      onclick={replay.toggle}
      aria-label={labText(replay.isPlaying ? 'player.pause' : 'player.play')}
    >
      <Icon name={replay.isPlaying ? 'pause' : 'play'} />
    </button>
    <button class="button" onclick={replay.next}>{t('clock.next')}<Icon name="next" /></button>
  </span>
  <input
    class="time"
    type="range"
    max={replay.recording?.end ?? 0}
    value={replay.recording ? replay.now : 0}
    oninput={(event) => replay.seek(event.currentTarget.valueAsNumber)}
    aria-label={labText('player.time')}
    aria-valuetext={seconds(replay.now, 3)}
  />
  <p class="clock">
    <b>{seconds(replay.now, 3)}</b><span>{replay.loading ? t('clock.loading') : labText('player.virtual')}</span>
  </p>
  <label>
    {t('clock.speed')}
    <input
      class="speed"
      type="range"
      max={SPEEDS.length - 1}
      value={SPEEDS.indexOf(replay.speed)}
      oninput={(event) => (replay.speed = SPEEDS[event.currentTarget.valueAsNumber])}
      aria-valuetext={speedText}
    />
    <span aria-hidden="true">{speedText}</span>
  </label>
  <label><input type="checkbox" bind:checked={replay.skipsWaiting} />{t('clock.skip')}</label>
</fieldset>

<style>
  fieldset {
    display: flex;
    flex: none;
    flex-wrap: wrap;
    align-items: center;
    gap: var(--s1) var(--s3);
    min-width: 0;
    margin: 0;
    padding: var(--s3) var(--s6);
    border: 0;
    border-bottom: 1px solid var(--line);
  }
  .acts {
    gap: var(--s1);
  }
  .button {
    padding: 0 var(--s2);
  }
  .time {
    flex: 1;
    width: 60px;
  }
  .speed {
    width: 90px;
  }
  .clock {
    padding: 0;
    width: 76px;
    white-space: nowrap;
  }
  label {
    display: flex;
    align-items: center;
    gap: 6px;
    font: var(--t-row);
    color: var(--ink-2);
  }
  label span {
    width: 50px;
  }
  input {
    margin: 0;
    accent-color: var(--ink);
  }
  @media (max-width: 760px) {
    fieldset {
      order: 1;
      padding: var(--s1) var(--s4);
      border-top: 1px solid var(--line);
    }
  }
</style>
