<script lang="ts">
  import { commandLine } from '../lib/command.svelte'
  import { notify } from '../lib/notice.svelte'
  import { t } from '../lib/text'
  import Icon from './Icon.svelte'

  let kind = $state<'cli' | 'curl'>('cli')
  const text = $derived(commandLine.current[kind])

  async function copy() {
    // Browsers offer the clipboard only over HTTPS and to `localhost`.
    try {
      await navigator.clipboard.writeText(text)
      notify(t('command.copied'))
    } catch {
      getSelection()?.selectAllChildren(document.querySelector('.command code')!)
      notify(t('command.selected'))
    }
  }
</script>

<footer class="command">
  <span aria-hidden="true">$</span><code title={text}>{text}</code>
  <button onclick={() => (kind = 'cli')} aria-pressed={kind === 'cli'}>CLI</button>
  <button onclick={() => (kind = 'curl')} aria-pressed={kind === 'curl'}>curl</button>
  <button onclick={copy} aria-label={t('command.copy')}><Icon name="copy" /></button>
</footer>
