<!-- Each item of an archive that an import has left out. -->
<script lang="ts">
  import type { ImportResult, UnpublishedConfig } from '../../api/types'
  import { t } from './import_text'
  import { router } from '../../lib/router.svelte'
  import { t as common } from '../../lib/text'
  import Dialog from '../../components/Dialog.svelte'
  import VisibleText from '../../components/VisibleText.svelte'

  let { result, close }: { result: ImportResult; close: () => void } = $props()

  const { published, unchanged = 0, failed, skipped, unrecognized } = $derived(result)
  const done = $derived(t('import.done', { n: published - unchanged, unchanged }))
</script>

{#snippet configs(items: UnpublishedConfig[])}
  <ul>
    {#each items as { group, data_id, reason }}
      <li><code><VisibleText text="{group}/{data_id}" /></code> <small lang="en">{reason}</small></li>
    {/each}
  </ul>
{/snippet}

<Dialog
  namespace={router.namespace}
  title={failed.length > 0 ? t('import.incomplete') : done}
  action={common('act.close')}
  {close}
>
  {#if failed.length > 0}
    <p>{done}</p>
    <section role="alert">
      <h3 class="bad">{t('import.failed', { n: failed.length })}</h3>
      {@render configs(failed)}
    </section>
  {/if}
  {#if skipped.length > 0}
    <section>
      <h3>{t('import.skipped', { n: skipped.length })}</h3>
      {@render configs(skipped)}
    </section>
  {/if}
  {#if unrecognized.length > 0}
    <section>
      <h3>{t('import.unrecognized', { n: unrecognized.length })}</h3>
      <ul>
        {#each unrecognized as file}<li><code><VisibleText text={file} /></code></li>{/each}
      </ul>
    </section>
  {/if}
</Dialog>

<style>
  code {
    margin-right: var(--s2);
  }
</style>
