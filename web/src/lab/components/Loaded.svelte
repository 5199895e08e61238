<!-- Shows that something runs, then its result or its failure. -->
<script lang="ts" generics="T">
  import { type Snippet, untrack } from 'svelte'
  import { t } from '../text'
  import Failure from './Failure.svelte'
  import Waiting from './Waiting.svelte'

  let { load, waiting, children }: { load: () => Promise<T>; waiting: string | Snippet; children: Snippet<[T]> } =
    $props()
  let loading = $state.raw(untrack(() => load()))
</script>

{#await loading}
  <h1 class="unseen">{t('frame.lab')}</h1>
  {#if typeof waiting === 'string'}<Waiting text={waiting} />{:else}{@render waiting()}{/if}
{:then value}
  {@render children(value)}
{:catch error}
  <h1 class="unseen">{t('frame.lab')}</h1>
  <div class="failed"><Failure title={error.message} lines={error.details} retry={() => (loading = load())} /></div>
{/await}

<style>
  .failed {
    width: min(640px, 100%);
    margin: 20vh auto;
    padding: var(--s4);
  }
</style>
