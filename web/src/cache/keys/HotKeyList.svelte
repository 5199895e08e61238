<script lang="ts">
  import type { Snippet } from 'svelte'
  import type { Loader } from '../../api/load.svelte'
  import type { HotKeys } from '../../api/types'
  import ProblemView from '../../components/ProblemView.svelte'
  import Table from '../../components/Table.svelte'
  import { curl, showCommand, trine } from '../../lib/command.svelte'
  import { t } from '../cache_text'
  import { cacheOptions, cacheQuery } from '../commands'
  import { share } from '../figures'
  import type { KeyBrowser } from './key_browser.svelte'
  import KeyRow from './KeyRow.svelte'

  const SHOWN = 20

  let { browser, hot, whereabouts }: { browser: KeyBrowser; hot: Loader<HotKeys>; whereabouts: Snippet } = $props()

  let shown = $state.raw<HotKeys>()
  $effect(() => {
    // The list stands still while a key is open, which could otherwise leave it in the middle of an edit.
    if (!browser.open) shown = hot.data
  })

  showCommand(() => ({
    cli: trine('cache hot', [], cacheOptions(browser.cache)),
    curl: curl('v1/cache/hot', cacheQuery(browser.cache)),
  }))
</script>

<p class="quiet">{t('cache.hot_why', { n: shown?.samples ?? 0 })}</p>
{@render whereabouts()}
{#if hot.problem}<ProblemView problem={hot.problem} retry={hot.reload} />{/if}
{#if shown?.keys.length}
  <Table
    kind="cache"
    label={t('cache.hot')}
    columns={[{ text: t('cache.key') }, { text: t('cache.use'), isEnd: true }]}
  >
    {#each shown.keys.slice(0, SHOWN) as { key, db = 0, samples, store_samples }, at (at)}
      <KeyRow {browser} {db} {key} namesDb><span role="cell" class="end">{share(samples, store_samples)}</span></KeyRow>
    {/each}
  </Table>
{/if}
