<!-- Actions on the whole cluster. -->
<script lang="ts">
  import type { Recording, State } from '../recording'
  import { canTimeOut } from './actions'
  import { t } from './texts'

  let { recording, moment, act }: { recording: Recording; moment: State; act: (line: string) => Promise<boolean> } =
    $props()

  let side = $state.raw(['n1'])
  let typed = $state('')
  const followers = $derived(moment.nodes.filter((node) => canTimeOut(recording, node)).map(({ id }) => id))

  async function submit(event: Event) {
    event.preventDefault()
    if (await act(typed.trim())) typed = ''
  }
</script>

<div class="acts">
  <span class="tabs" role="group" aria-label={t('do.side')} title={t('do.side')}>
    {#each moment.nodes as { id }}
      <button
        aria-pressed={side.includes(id)}
        onclick={() => (side = side.includes(id) ? side.filter((other) => other !== id) : [...side, id])}
      >
        {id}
      </button>
    {/each}
  </span>
  <button
    class="button"
    disabled={side.length === 0 || side.length === moment.nodes.length}
    onclick={() => act(`split ${side.join(' ')}`)}
  >
    {t('do.split')}
  </button>
  <button class="button" onclick={() => act('heal')}>{t('do.heal')}</button>
  {#if recording.trace.panel === 'logs'}
    <button class="button" disabled={followers.length === 0} onclick={() => act(`timeout ${followers.join(' ')}`)}>
      {t('do.timeout_all')}
    </button>
  {/if}
  <form class="field" onsubmit={submit}>
    <input
      bind:value={typed}
      required
      aria-label={t('do.type')}
      placeholder={t('do.type')}
      autocapitalize="off"
      spellcheck="false"
    />
  </form>
</div>

<style>
  .tabs {
    border: 1px solid var(--line);
    border-radius: var(--round);
  }
  .tabs button {
    height: 28px;
    padding: 0 6px;
  }
  .field {
    flex: 1 1 220px;
    height: 30px;
  }
</style>
