<!-- A text whose secrets are not in the document until they are clicked. -->
<script lang="ts">
  import { SvelteSet } from 'svelte/reactivity'
  import { type Masked, splitAtSecrets } from '../lib/masked'
  import { t } from '../lib/text'
  import VisibleText from './VisibleText.svelte'

  let { text, secrets }: Masked = $props()

  /** Another secret in the same place is masked again. */
  const revealed = new SvelteSet<string>()
</script>

{#each splitAtSecrets({ text, secrets }) as part, at}
  {#if at % 2 === 0 || part.trim() === '' || revealed.has(part)}
    <VisibleText text={part} />
  {:else}
    <button type="button" title={t('config.reveal')} aria-label={t('config.reveal')} onclick={() => revealed.add(part)}>
      ••••••
    </button>
  {/if}
{/each}

<style>
  button:hover {
    text-decoration: underline;
  }
</style>
