<!-- One key: its facts, what the user can do with it, and its value. -->
<script lang="ts">
  import { Loader } from '../../api/load.svelte'
  import ProblemView from '../../components/ProblemView.svelte'
  import VisibleText from '../../components/VisibleText.svelte'
  import { bytes, count } from '../../lib/format'
  import { rights } from '../../lib/me.svelte'
  import { t } from '../cache_text'
  import { exactTime, timeToLive } from '../figures'
  import type { KeyBrowser } from './key_browser.svelte'
  import KeyActions from './KeyActions.svelte'
  import KeyContents from './KeyContents.svelte'
  import LongValue from './LongValue.svelte'
  import { readKey } from './requests'

  let props: { browser: KeyBrowser; db: number; key: string } = $props()

  // Derived, so that a new row with the same values causes no request.
  const { browser, db, key } = $derived(props)
  const name = $derived({ cache: browser.name, db, key })
  const read = new Loader((signal) => {
    void browser.refreshes
    return readKey(name, {}, signal)
  })
</script>

{#if read.problem}<ProblemView problem={read.problem} retry={read.reload} />
{:else if read.data}
  {const found = $derived(read.data)}
  <dl class="facts">
    <div>
      <dt>{t('cache.key')}</dt>
      <dd class="mono"><VisibleText text={key} /></dd>
    </div>
    <div>
      <dt>{t('cache.type')}</dt>
      <dd>{found.type}</dd>
    </div>
    <div>
      <dt>{t('cache.length')}</dt>
      <dd>{count(found.length)}</dd>
    </div>
    <div>
      <dt>{t('cache.memory')}</dt>
      <dd>{bytes(found.bytes)}</dd>
    </div>
    <div>
      <dt>{t('cache.expires')}</dt>
      <dd>
        {timeToLive(found.ttl_ms)}
        {#if found.expires_at}· <time datetime={found.expires_at}>{exactTime(found.expires_at)}</time>{/if}
      </dd>
    </div>
    <div>
      <dt>{t('cache.slot')}</dt>
      <dd class="mono">{found.slot}</dd>
    </div>
  </dl>
  {#if rights.mayChangeKeys(name.cache)}<KeyActions {browser} {name} {found} />{/if}
  {#key found}
    {#if found.type === 'string'}<LongValue {name} first={found} />{:else}<KeyContents {name} first={found} />{/if}
  {/key}
{/if}

<style>
  .mono {
    white-space: pre-wrap;
  }
</style>
