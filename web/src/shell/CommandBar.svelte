<script lang="ts">
  import { copy } from '../lib/clipboard'
  import { commandLine } from '../lib/command.svelte'
  import { t } from '../lib/text'
  import Icon from '../components/Icon.svelte'

  let code: HTMLElement
  let kind = $state<'cli' | 'curl'>('cli')
  const text = $derived(commandLine.current[kind])
</script>

<footer class="command">
  <span aria-hidden="true">$</span><code bind:this={code} title={text}>{text}</code>
  <button onclick={() => (kind = 'cli')} aria-pressed={kind === 'cli'}>CLI</button>
  <button onclick={() => (kind = 'curl')} aria-pressed={kind === 'curl'}>curl</button>
  <button onclick={() => copy(code)} aria-label={t('command.copy')}><Icon name="copy" /></button>
</footer>
