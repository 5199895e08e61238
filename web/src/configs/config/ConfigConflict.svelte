<!-- Another version was published while the draft was written. -->
<script lang="ts">
  import type { Config } from '../../api/types'
  import { merge } from '../../lib/diff'
  import type { DraftState } from '../draft.svelte'
  import { t } from '../../lib/text'
  import Diff from '../../components/Diff.svelte'
  import Say from '../../components/Say.svelte'

  let { draft, config, change }: { draft: DraftState; config: Config; change: (draft?: DraftState) => void } = $props()

  const merged = $derived(merge(draft.base.content, draft.text, config.content))

  const rebase = (text: string) => change({ text, base: { md5: config.md5, content: config.content } })
</script>

<section>
  <p class="notice">
    <span>
      <Say
        text="conflict.published"
        values={{ revision: config.revision, by: { bold: config.modified_by || t('conflict.somebody') } }}
      />
      {merged === undefined ? t('conflict.same_lines') : t('conflict.other_lines')}
    </span>
    {#if merged !== undefined}<button onclick={() => rebase(merged)}>{t('conflict.merge')}</button>{/if}
  </p>
  {#if merged === undefined}
    <h2>{t('conflict.difference')}</h2>
    <Diff {config} before={config.content} after={draft.text} />
    <p class="acts">
      <button class="button strong" onclick={() => rebase(draft.text)}>{t('conflict.keep_mine')}</button>
      <button class="button" onclick={() => change()}>{t('conflict.take_theirs')}</button>
    </p>
  {/if}
</section>

<style>
  section {
    display: grid;
    gap: var(--s3);
    max-height: 50%;
    overflow: auto;
  }
</style>
