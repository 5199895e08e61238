<!-- The past of the session, newest first. A click goes to that moment. -->
<script lang="ts">
  import Sentence from '../components/Sentence.svelte'
  import type { Recording, State } from '../recording'
  import { messageName } from '../shapes'
  import { answerText, local, seconds } from '../text'
  import type { Message } from '../trace'
  import { messageKey, type Selection } from './actions'
  import type { Replay } from './replay.svelte'
  import { ACTION_DELAY } from './session'
  import { t } from './texts'

  const REQUESTS_SHOWN = 3
  const MESSAGES_SHOWN = 8

  let {
    replay,
    recording,
    moment,
    select,
  }: { replay: Replay; recording: Recording; moment: State; select: (selection: Selection) => void } = $props()

  const actions = $derived(
    replay.session.actions.map(({ at, line }) => ({ at, goal: at + 2 * ACTION_DELAY, text: `\`${line}\`` })),
  )
  // The last step only marks the end of the replay.
  const events = $derived(
    recording.trace.steps
      .slice(0, -1)
      .filter(({ at }) => at > 0)
      .map(({ at, say }) => ({ at, goal: at, text: local(say) })),
  )
  const entries = $derived([...actions, ...events.filter(({ at }) => at <= moment.now)].sort((a, b) => b.at - a.at))
  const messages = $derived(
    recording
      .events('message')
      .filter(({ at, routine }) => !routine && at <= moment.now)
      .slice(-MESSAGES_SHOWN)
      .reverse(),
  )

  function show(message: Message) {
    select({ message: messageKey(message) })
    replay.seek((message.at + (message.dropped ?? message.end)) / 2)
  }
</script>

<section>
  {#if moment.calls.length > 0}
    <h2>{t('history.requests')}</h2>
    <ol aria-label={t('history.requests')}>
      {#each moment.calls.slice(-REQUESTS_SHOWN).reverse() as { node, text, answer }}
        <li>
          <Sentence text={`${node} \`${text}\``} {recording} />
          <b class={{ doubtful: answer?.outcome !== 'ok' }}>{answerText(answer)}</b>
        </li>
      {/each}
    </ol>
  {/if}
  <h2>{t('history.name')}</h2>
  {#if entries.length === 0}<p>{t('history.empty')}</p>{/if}
  <ol aria-label={t('history.name')}>
    {#each entries as { at, goal, text }}
      <li>
        <button class={{ future: at > moment.now }} onclick={() => replay.seek(goal)}>
          <small>{seconds(at, 3)}</small><span><Sentence {text} {recording} /></span>
        </button>
      </li>
    {/each}
  </ol>
  {#if messages.length > 0}
    <h2>{t('history.messages')}</h2>
    <ol aria-label={t('history.messages')}>
      {#each messages as message}
        <li>
          <button onclick={() => show(message)}>
            <small>{seconds(message.at, 3)}</small><span>
              <Sentence text="{message.from} → {message.to} {messageName(message)}" {recording} />
            </span>
          </button>
        </li>
      {/each}
    </ol>
  {/if}
</section>

<style>
  section {
    order: 1;
    font: var(--t-row);
  }
  h2 {
    margin-top: var(--s3);
  }
  p {
    color: var(--ink-2);
  }
  ol {
    max-height: 192px;
    margin: 0;
    padding: 0;
    overflow-y: auto;
    list-style: none;
    scrollbar-width: thin;
  }
  button {
    display: flex;
    align-items: baseline;
    gap: var(--s2);
    width: 100%;
    padding-block: 2px;
    text-align: start;
    outline-offset: -2px;
  }
  button:hover {
    background: var(--hover);
  }
  small {
    flex: none;
    font-variant-numeric: tabular-nums;
  }
  .future {
    color: var(--ink-2);
    font-style: italic;
  }
  .doubtful {
    color: var(--warn);
  }
</style>
