<!-- The fields of the selected node or message, and the actions on it. -->
<script lang="ts">
  import Sentence from '../components/Sentence.svelte'
  import type { NodeState, Recording, State } from '../recording'
  import { messageName } from '../shapes'
  import { seconds } from '../text'
  import type { Field, Message } from '../trace'
  import {
    canTimeOut,
    type Choice,
    linkChoices,
    messageChoices,
    messageKey,
    nodeChoices,
    type Selection,
  } from './actions'
  import { explain, t } from './texts'
  import { isInFlight } from './time'

  interface Details {
    title: string
    choices?: Choice[]
    notes?: string[]
    fields?: Field[]
    peers?: Record<string, Field[]>
  }

  let {
    recording,
    moment,
    selection,
    act,
  }: { recording: Recording; moment: State; selection: Selection; act: (line: string) => void } = $props()

  function ofNode(node: NodeState): Details {
    const details = { title: node.id, choices: nodeChoices(recording, node) }
    if (node.process === 'stopped') return { ...details, notes: [t('inspect.stopped')] }
    const variables = recording
      .events('variables')
      .findLast((event) => event.node === node.id && event.at <= moment.now)
    const left = (node.timer?.until ?? 0) - moment.now
    const time = seconds(Math.max(0, left), 3)
    const notes = []
    if (canTimeOut(recording, node)) notes.push(t('inspect.timer', { time }), t('inspect.timeout'))
    else if (node.role?.role === 'primary' && left > 0) notes.push(t('inspect.lease', { time }))
    return { ...details, notes, fields: variables?.fields, peers: variables?.peers }
  }

  function ofMessage(message?: Message): Details {
    if (!message || message.at > moment.now) return { title: t('inspect.unsent') }
    const fate = isInFlight(message, moment.now) ? 'flying' : message.dropped ? 'dropped' : message.fate
    const notes = [t('inspect.sent', { time: seconds(message.at, 3) }), t(`fate.${fate}`)]
    if (message.reliable) notes.push(t('inspect.reliable'))
    const choices = messageChoices(recording.events('message'), message, moment.now)
    return { title: `${messageName(message)}: ${message.from} → ${message.to}`, choices, notes, fields: message.fields }
  }

  function detailsOf(chosen: Selection): Details {
    if ('node' in chosen) return ofNode(moment.nodes.find(({ id }) => id === chosen.node)!)
    if ('link' in chosen) return { title: chosen.link.join(' – '), choices: linkChoices(moment, chosen.link) }
    return ofMessage(message)
  }

  const message = $derived(
    recording.events('message').find((message) => 'message' in selection && messageKey(message) === selection.message),
  )
  const { title, choices = [], notes = [], fields = [], peers = {} } = $derived(detailsOf(selection))
  const rows = $derived(Object.entries(peers))
</script>

<section aria-label={t('inspect.name')}>
  <h2><Sentence text={title} {recording} /></h2>
  <div class="acts">
    {#each choices as [text, line] (text)}<button class="button" title={line} onclick={() => act(line)}>
        {t(text)}
      </button>{/each}
  </div>
  {#if fields.length > 0}
    <table>
      <tbody>
        {#each fields as [name, value]}
          {const meaning = $derived(explain(name))}
          <tr>
            <th scope="row">{name}</th><td colspan={meaning ? 1 : 2}>
              <Sentence text={value} {recording} />
            </td>{#if meaning}<td class="meaning">{meaning}</td>{/if}
          </tr>
        {/each}
      </tbody>
    </table>
  {/if}
  {#if rows.length > 0}
    <table>
      <thead>
        <tr>
          <th>{t('inspect.peer')}</th>{#each rows[0][1] as [name]}<th title={explain(name)}>{name}</th>{/each}
        </tr>
      </thead>
      <tbody>
        {#each rows as [peer, values]}<tr>
            <th scope="row"><Sentence text={peer} {recording} /></th>{#each values as [, value]}<td>{value}</td>{/each}
          </tr>{/each}
      </tbody>
    </table>
  {/if}
  {#if notes.length > 0}<p>{notes.join(' ')}</p>{/if}
</section>

<style>
  section {
    display: grid;
    gap: var(--s2);
    padding: var(--s3);
    border-radius: var(--round);
    background: var(--paper);
  }
  .acts {
    gap: var(--s1);
  }
  .acts:empty {
    display: none;
  }
  .button {
    padding: 0 var(--s2);
  }
  section table {
    table-layout: auto;
  }
  th,
  td {
    padding: 0 var(--s2) 0 0;
    vertical-align: baseline;
  }
  th {
    font-size: 12px;
    color: var(--ink-2);
    white-space: nowrap;
  }
  td {
    font-weight: 600;
  }
  .meaning,
  p {
    padding: 0;
    font: var(--t-small);
    color: var(--ink-2);
  }
</style>
