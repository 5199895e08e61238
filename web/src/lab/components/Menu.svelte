<!-- Each choice shows the line that it adds, so the menu teaches the language of stories. -->
<script lang="ts">
  import { onMount } from 'svelte'
  import { choicesOf, linkLine } from '../choices'
  import { clamp } from '../geometry'
  import { NODES_IN_DETAIL_MAX } from '../layout'
  import { isCut, type Recording, type State } from '../recording'
  import { seconds, t } from '../text'
  import Sentence from './Sentence.svelte'

  interface Props {
    recording: Recording
    moment: State
    /** A node, or both ends of a link. */
    ids: string[]
    target: SVGElement
    addLine: (line: string) => void
    close: () => void
  }
  let { recording, moment, ids, target, addLine, close }: Props = $props()

  let menu: HTMLElement
  const others = $derived(
    ids.length > 1 || moment.nodes.length > NODES_IN_DETAIL_MAX
      ? []
      : moment.nodes.map(({ id }) => id).filter((id) => id !== ids[0]),
  )

  // The menu opens away from the middle of the stage, but never over the story's text.
  onMount(() => {
    menu.showPopover()
    const [box, stage] = [target, target.ownerSVGElement!].map((element) => element.getBoundingClientRect())
    const middle = box.left + box.width / 2
    const isRight = middle > stage.left + stage.width / 2 && middle + 30 + menu.offsetWidth <= stage.right
    menu.style.left = `${clamp(isRight ? middle + 30 : middle - 30 - menu.offsetWidth, 8, innerWidth - menu.offsetWidth - 8)}px`
    menu.style.top = `${clamp(box.top + box.height / 2 - 20, 8, innerHeight - menu.offsetHeight - 8)}px`
    menu.querySelector('button')!.focus()
  })

  function choose(line: string) {
    const add = addLine
    target.focus()
    close()
    add(line)
  }

  function press(event: KeyboardEvent) {
    const step = { ArrowDown: 1, ArrowRight: 1, ArrowUp: -1, ArrowLeft: -1 }[event.key]
    if (step === undefined) return
    event.preventDefault()
    const buttons = [...menu.querySelectorAll('button')]
    buttons.at((buttons.indexOf(event.target as HTMLButtonElement) + step) % buttons.length)!.focus()
  }
</script>

<div
  class="menu"
  bind:this={menu}
  popover
  role="dialog"
  tabindex="-1"
  aria-labelledby="menu-title"
  onkeydown={press}
  ontoggle={({ newState }) => newState === 'closed' && close()}
>
  <h2 id="menu-title"><Sentence text={ids.join(' – ')} {recording} /> <small>{seconds(moment.now, 3)}</small></h2>
  {#each choicesOf(moment, ids, recording.trace.write) as [text, line]}<button onclick={() => choose(line)}>
      {t(text)} <code>{line}</code>
    </button>{/each}
  {#if others.length > 0}
    <p>
      <span class="grow">{t('play.links')}</span>
      {#each others as other}
        {const line = $derived(linkLine(moment, ids[0], other))}
        <button
          class={{ cut: isCut(moment, ids[0], other) }}
          aria-label={line}
          title={line}
          onclick={() => choose(line)}
        >
          {other}
        </button>
      {/each}
    </p>
  {/if}
</div>

<style>
  .menu {
    inset: auto;
    margin: 0;
    width: 300px;
    padding: 6px;
    border: 0;
    border-radius: 8px;
    background: var(--sheet);
    color: var(--ink);
    box-shadow: var(--float);
    font: var(--t-row);
  }
  h2 {
    padding: var(--s1) var(--s2);
  }
  .menu > button,
  p {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    justify-content: space-between;
    gap: 0 var(--s1);
    width: 100%;
    min-height: 30px;
    padding: 0 var(--s2);
    border-radius: 4px;
    outline-offset: -2px;
  }
  button:hover {
    background: var(--hover);
  }
  code {
    color: var(--ink-2);
    font-size: 12px;
  }
  p button {
    width: 32px;
    height: 26px;
    text-align: center;
    border: 1px solid var(--edge);
    border-radius: 4px;
  }
  p .cut {
    border-style: dashed;
    color: var(--warn);
  }
  @media (max-width: 760px) {
    .menu > button,
    p button {
      min-height: 36px;
    }
  }
</style>
