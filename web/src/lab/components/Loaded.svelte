<!-- Shows that something runs, then its result or its failure. -->
<script lang="ts" generics="T">
  import { type Snippet, untrack } from 'svelte'
  import { t } from '../text'
  import Failure from './Failure.svelte'

  let {
    load,
    waiting = '',
    children,
  }: { load: () => Promise<T>; waiting?: string | Snippet; children: Snippet<[T]> } = $props()
  let loading = $state.raw(untrack(() => load()))
</script>

{#await loading}
  <h1 class="unseen">{t('frame.lab')}</h1>
  <div class="empty">
    {#if typeof waiting === 'string'}<progress aria-labelledby="waiting"></progress>
      <p id="waiting" role="status">{waiting || t('frame.lab')}</p>
    {:else}{@render waiting()}{/if}
  </div>
{:then value}
  {@render children(value)}
{:catch error}
  <h1 class="unseen">{t('frame.lab')}</h1>
  <div class="failed"><Failure title={error.message} lines={error.details} retry={() => (loading = load())} /></div>
{/await}

<style>
  .empty {
    animation: appear 0s 150ms both;
    accent-color: var(--ink);
  }
  .failed {
    width: min(640px, 100%);
    margin: 20vh auto;
    padding: var(--s4);
  }
  @keyframes appear {
    from {
      visibility: hidden;
    }
  }
</style>
