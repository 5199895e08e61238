<!-- A key in a list, which opens. -->
<script lang="ts">
  import type { Snippet } from 'svelte'
  import Row from '../../components/Row.svelte'
  import { t } from '../cache_text'
  import type { KeyBrowser } from './key_browser.svelte'
  import KeyDetail from './KeyDetail.svelte'
  import KeyText from './KeyText.svelte'

  interface Props {
    browser: KeyBrowser
    db: number
    key: string
    /** Whether the list has the keys of all databases. */
    namesDb?: boolean
    /** Whether `key` is only the beginning of the key. */
    isCut?: boolean
    children: Snippet
  }
  let { browser, db, key, namesDb = false, isCut = false, children }: Props = $props()

  const isOpen = $derived(browser.isOpen(db, key))
</script>

<Row onclick={() => browser.toggle(db, key)} {isOpen}>
  {#snippet name()}<KeyText text={key} db={namesDb ? db : 0} />{/snippet}
  {@render children()}
</Row>
{#if isOpen}
  <div class="detail" role="row">
    <div role="cell">
      {#if isCut}<p class="mono">{key}</p>
        <p>{t('key.cut')}</p>
      {:else}<KeyDetail {browser} {db} {key} />{/if}
    </div>
  </div>
{/if}

<style>
  :global(.cache .line) {
    grid-template-columns: minmax(0, 1fr);
    grid-auto-flow: column;
    grid-auto-columns: min(110px, 17%);
  }
  .detail {
    padding: var(--s3) var(--s2);
    border-bottom: 1px solid var(--line);
    background: var(--paper);
    overflow-wrap: anywhere;
  }
  .detail > div {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--s3);
  }
</style>
