<!-- How two contents differ: first the keys, as the application reads them, then the lines. -->
<script lang="ts">
  import type { ContentDiff, ContentSecrets } from '../api/types'
  import { t } from '../lib/key_text'
  import { changedLines } from '../lib/masked'
  import { t as common } from '../lib/text'
  import DiffLines from './DiffLines.svelte'
  import DiffRemarks from './DiffRemarks.svelte'
  import Fold from './Fold.svelte'
  import KeyTable from './KeyTable.svelte'

  interface Props {
    before: string
    after: string
    diff: ContentDiff
    secrets: ContentSecrets
    /** A password can hold an expression or a host, so nobody should approve one unseen. */
    revealsChanges?: boolean
  }
  let { before, after, diff, secrets, revealsChanges }: Props = $props()

  const lines = $derived(
    changedLines(before, after, secrets).map((line) =>
      revealsChanges && line && line.kind !== 'same' ? { ...line, secrets: [] } : line,
    ),
  )
  const keys = $derived(
    revealsChanges ? diff.keys.map((key) => ({ ...key, before_secrets: [], after_secrets: [] })) : diff.keys,
  )
</script>

<div>
  {#if before === after}<p class="quiet">{common('diff.same')}</p>
  {:else}
    {#if diff.compared_by === 'keys' && keys.length > 0}
      <Fold title={t('keys.changed', { n: keys.length + diff.more_keys })} startsOpen={after !== ''}>
        <KeyTable {keys} />
        {#if diff.more_keys > 0}<p class="warn">{common('plan.more_keys', { n: diff.more_keys })}</p>{/if}
      </Fold>
    {/if}
    <DiffRemarks {diff} />
    {#if lines.length > 0}<DiffLines {lines} />
    {:else if !diff.line_ends}<p class="quiet">{t('keys.same_lines')}</p>{/if}
  {/if}
</div>

<style>
  div {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--s2);
    font: var(--t-row);
  }
</style>
