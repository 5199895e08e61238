<!-- The text of the story, step by step. -->
<script lang="ts">
  import type { Snippet } from 'svelte'
  import type { Player } from '../player.svelte'
  import { saveStory } from '../save'
  import { t } from '../text'

  interface Props {
    player: Player
    file: string
    isOpen: boolean
    /** Time after which the steps come from free play. */
    changedAt?: number
    /** Plays a story file of the user. */
    open?: (file: File) => void
    children: Snippet
  }
  let { player, file, isOpen, changedAt = Infinity, open, children }: Props = $props()

  let list: HTMLElement
  let chooser = $state<HTMLInputElement>()
  const trace = $derived(player.recording.trace)

  // `scrollIntoView` would move the page, too.
  $effect(() => {
    void trace
    if (!isOpen) return
    const current = list.children[player.step] as HTMLElement
    list.scrollTop = current.offsetTop - Math.max(0, list.clientHeight - current.offsetHeight) / 2
  })

  function choose({ currentTarget: input }: { currentTarget: HTMLInputElement }) {
    if (input.files?.[0]) open?.(input.files[0])
    // Lets the user choose the same file again after an edit.
    input.value = ''
  }

  const save = () => saveStory(file, trace.text)
</script>

<section class="script" hidden={!isOpen}>
  <header>
    <h2 title={file}>{file}</h2>
    {#if open}
      <input bind:this={chooser} type="file" accept=".txt,text/plain" hidden onchange={choose} />
      <button onclick={() => chooser?.click()}>{t('play.open')}</button>
    {/if}
    <button onclick={save}>{t('play.save')}</button>
  </header>
  <ol bind:this={list}>
    {#each trace.steps as { at, lines }, step}
      <li class={{ added: at > changedAt }}>
        <button aria-current={step === player.step ? 'step' : undefined} onclick={() => player.jump(step)}>
          <small>{step + 1}</small>
          {#each lines as line}<span class={line.startsWith('> ') ? 'input' : 'output'}>{line}</span>{:else}<span>
              …
            </span>{/each}
        </button>
      </li>
    {/each}
  </ol>
  <p role="status">{@render children()}</p>
</section>

<style>
  .script {
    display: flex;
    flex-direction: column;
    contain: size;
    margin-bottom: var(--s3);
    background: var(--paper);
    border-radius: var(--round);
  }
  .script[hidden] {
    display: none;
  }
  header {
    display: flex;
    gap: var(--s2);
    padding: 6px var(--s3);
  }
  h2 {
    flex: 1;
    font: var(--t-code);
    font-weight: 600;
    line-height: 24px;
    overflow: hidden;
    text-overflow: ellipsis;
    white-space: nowrap;
  }
  header button {
    flex: none;
    font: var(--t-small);
    color: var(--ink-2);
    text-decoration: underline;
  }
  ol {
    position: relative;
    flex: 1;
    overflow: auto;
    scrollbar-width: thin;
    border-block: 1px solid var(--line);
  }
  li button {
    position: relative;
    display: block;
    width: 100%;
    min-height: 24px;
    padding: 3px var(--s1) 3px 30px;
    outline-offset: -2px;
  }
  li button:hover {
    background: var(--hover);
  }
  li button[aria-current] {
    background: var(--pick);
    box-shadow: inset 2px 0 var(--ink);
  }
  small {
    position: absolute;
    top: 3px;
    left: 0;
    width: 22px;
    text-align: end;
    font-size: 11px;
    color: var(--ink-2);
  }
  span {
    display: block;
    padding-left: 2ch;
    text-indent: -2ch;
    font: 12px/18px var(--mono);
    color: var(--ink-2);
    overflow-wrap: anywhere;
  }
  [aria-current] .input {
    color: var(--ink);
    font-weight: 600;
  }
  .output {
    font-style: italic;
  }
  .added {
    background: var(--warn-wash);
    box-shadow: inset 2px 0 var(--warn-fill);
  }
  p {
    padding: var(--s2) var(--s3);
    font: var(--t-small);
    color: var(--ink-2);
  }
  @media (max-width: 1100px) {
    .script {
      order: 1;
      height: 260px;
      margin-top: var(--s4);
    }
  }
</style>
