<script lang="ts">
  import type { EditorView } from '@codemirror/view'
  import { untrack } from 'svelte'
  import ReloadNotice from './ReloadNotice.svelte'

  interface Props {
    text: string
    type: string
    label: string
    isReadOnly: boolean
    change: (text: string) => void
    save: () => void
  }
  let { text, type, label, isReadOnly, change, save }: Props = $props()

  let host: HTMLElement
  let view = $state.raw<EditorView>()
  let isMissing = $state(false)

  $effect(() => {
    const options = { type, label, isReadOnly }
    let isGone = false
    let created: EditorView | undefined
    import('../lib/editor').then(
      ({ createEditor }) => {
        if (!isGone) view = created = createEditor(host, { ...options, text: untrack(() => text), change, save })
      },
      () => (isMissing = true),
    )
    return () => {
      isGone = true
      created?.destroy()
    }
  })
  $effect(() => {
    const shown = view?.state.doc.toString()
    if (view && text !== shown) view.dispatch({ changes: { from: 0, to: view.state.doc.length, insert: text } })
  })
</script>

<div class="editor" bind:this={host}></div>
{#if isMissing}<ReloadNotice />{/if}

<style>
  .editor {
    border: 1px solid var(--line);
    border-radius: var(--round);
    overflow: hidden;
    min-height: 300px;
    height: 100%;
  }
  .editor:focus-within {
    border-color: var(--edge);
  }
  @media (max-width: 760px) {
    .editor {
      height: 420px;
    }
  }
</style>
