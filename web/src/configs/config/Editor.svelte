<script lang="ts">
  import { untrack } from 'svelte'
  import type { TextEditor } from './editor'
  import ReloadNotice from '../../components/ReloadNotice.svelte'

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
  let editor = $state.raw<TextEditor>()
  let isMissing = $state(false)

  $effect(() => {
    const options = { type, label, isReadOnly }
    let isGone = false
    let created: TextEditor | undefined
    import('./editor').then(
      ({ createEditor }) => {
        if (!isGone) editor = created = createEditor(host, { ...options, text: untrack(() => text), change, save })
      },
      () => (isMissing = true),
    )
    return () => {
      isGone = true
      created?.destroy()
    }
  })
  $effect(() => editor?.show(text))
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
